"""Apply changes that were made at the provider, such as refunds and disputes."""
