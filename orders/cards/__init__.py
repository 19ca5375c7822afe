"""Virtual cards."""
