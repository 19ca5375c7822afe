"""Outbox subscribers that recover operations and send emails."""
