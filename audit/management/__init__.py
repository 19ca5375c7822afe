"""Command-line tools for the audit log."""
