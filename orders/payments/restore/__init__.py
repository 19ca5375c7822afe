"""Find operations that the provider has and that a database restore has lost."""
