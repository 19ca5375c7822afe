"""Rebuild the orders that a database restore has lost, and have the merchant check them."""
