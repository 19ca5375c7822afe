"""Refunds, refund limits and approval by a second person."""
