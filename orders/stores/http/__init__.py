"""The connector for any store that implements the signed HTTP contract."""
