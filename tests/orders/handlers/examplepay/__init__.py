"""A third-party handler for each release. Each module must keep running on its own release."""
