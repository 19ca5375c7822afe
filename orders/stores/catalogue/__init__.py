"""The built-in catalogue: the store of a merchant that has not connected another."""
