"""Create, complete and cancel checkouts."""
