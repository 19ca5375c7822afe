"""Reads and validates configuration for `sarvex.settings`. Nothing here needs Django set up."""
