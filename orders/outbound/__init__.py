"""HTTP requests to URLs that users supply: webhooks, stores and platform profiles."""
