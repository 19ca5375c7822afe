"""Turn a product query into PostgreSQL text search queries, for every kind of store."""
