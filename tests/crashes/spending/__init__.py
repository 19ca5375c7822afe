"""Crash cells for purchases under a mandate, beneficiaries, payouts and cards."""
