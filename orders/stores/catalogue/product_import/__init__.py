"""Read a product file, preview its changes and apply them."""
