"""Stripe Issuing: cardholders, virtual cards, authorizations and transactions."""
