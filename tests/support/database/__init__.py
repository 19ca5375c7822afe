"""Test databases, their roles, and ways to make them fail."""
