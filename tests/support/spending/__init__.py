"""Mandates, confirmations, cards and payouts."""
