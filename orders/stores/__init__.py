"""Store integrations: read products and prices, and sync orders for fulfilment."""
