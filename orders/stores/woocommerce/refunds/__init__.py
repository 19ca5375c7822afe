"""Write Sarvex's refunds to WooCommerce, and read those of its staff."""
