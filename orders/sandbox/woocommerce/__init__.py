"""A simulated WooCommerce 11: its REST API (`wc/v3`) and the cart of its Store API."""
