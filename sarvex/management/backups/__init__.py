"""Run pg_dump, pg_restore and psql for `backup` and `restore`."""
