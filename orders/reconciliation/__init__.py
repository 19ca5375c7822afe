"""Reconcile Sarvex's records with those of payment providers and stores."""
