"""Find and list a WooCommerce store's products."""
