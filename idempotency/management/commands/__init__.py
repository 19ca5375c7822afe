"""Management commands for the outbox."""
