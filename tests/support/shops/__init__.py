"""Merchants with their catalogues, stores and users."""
