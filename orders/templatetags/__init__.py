"""Template tags and filters for the merchant UI and the back office."""
