"""Turn a product query into PostgreSQL text search queries, for every kind of store.

The index does not depend on a shop's language. A query looks up each word's inflections, compounds
and respellings in the merchant's vocabulary, `ProductWord`, and asks the index for those.
"""
