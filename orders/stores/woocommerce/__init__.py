"""The WooCommerce connector, over the REST API and the Store API."""
