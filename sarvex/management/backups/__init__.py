"""What `backup` and `restore` do with PostgreSQL's own programs."""
