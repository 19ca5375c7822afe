"""Pages for the buyer's browser."""
