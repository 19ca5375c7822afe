"""Signing in: name and password, a second factor, and how wrong tries are counted."""
