"""Rules for checkouts, orders and mandates, and the errors that they raise."""
