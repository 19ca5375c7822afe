"""Stripe Connect: connected accounts, their onboarding, and transfers to them."""
