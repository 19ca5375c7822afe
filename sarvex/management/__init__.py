"""Run management commands, and override Django's built-in ones."""
