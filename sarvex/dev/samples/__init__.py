"""Sample data that `make run` adds once it serves: a month of history and a gallery of failures."""
