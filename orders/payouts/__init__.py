"""Beneficiaries and payouts."""
