"""Any store that implements the signed HTTP contract."""
