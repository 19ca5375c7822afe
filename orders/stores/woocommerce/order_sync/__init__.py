"""Create, read and update WooCommerce's copy of an order."""
