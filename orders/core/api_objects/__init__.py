"""The objects that the API and webhooks return, with their fields."""
