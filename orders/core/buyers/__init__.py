"""A buyer's addresses, links and earlier purchases."""
