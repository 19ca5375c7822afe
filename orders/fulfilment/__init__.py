"""Confirm, capture, void and ship orders."""
