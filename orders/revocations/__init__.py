"""Reapply the revocations that a database restore has lost, or may have lost."""
