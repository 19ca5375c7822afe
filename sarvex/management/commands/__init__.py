"""Overrides of Django's built-in management commands."""
