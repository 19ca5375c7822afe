"""Management commands and their supporting code."""
