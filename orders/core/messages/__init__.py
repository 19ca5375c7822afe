"""Display text that the API, the pages and the emails share."""
