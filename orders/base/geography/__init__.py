"""Postal addresses, countries and regions."""
