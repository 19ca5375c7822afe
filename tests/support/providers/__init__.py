"""Accounts, card fields and balances at the simulated providers."""
