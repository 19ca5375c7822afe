"""Upgrades from every release: its data opens whole and its interfaces still work."""
