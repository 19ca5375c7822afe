"""Management commands for setup, operations and recovery."""
