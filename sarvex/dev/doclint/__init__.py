"""Check that everything the documentation refers to exists. Part of `make lint`."""
