"""The effects of a payment on orders, balances, mandates and stock."""
