"""The layouts of Shopify's and WooCommerce's product exports."""
