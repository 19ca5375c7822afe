"""The append-only journal of orders' money, from which the reports take their sums."""
