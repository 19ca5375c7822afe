"""The API of the WooCommerce plugin. Installed plugins outlive releases: only add to it."""
