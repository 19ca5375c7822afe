"""The main app: checkouts, payments and orders, with their APIs and UIs."""
