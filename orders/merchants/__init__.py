"""Merchants with their settings, API keys, users and secrets."""
