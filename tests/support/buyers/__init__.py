"""Buyers with their pages, accounts and assistants."""
