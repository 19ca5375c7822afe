"""Command-line tools for the outbox."""
