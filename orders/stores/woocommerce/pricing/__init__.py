"""Price a cart through WooCommerce's Store API."""
