"""A buyer's requests to cancel, return or change an address, and the merchant's decisions."""
