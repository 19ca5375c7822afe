"""Outcomes that are pending, unknown, late or different from the request."""
