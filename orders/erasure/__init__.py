"""Erase one buyer's personal data, and keep the records of money."""
