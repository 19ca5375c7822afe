"""CSV exports, totals and dispute evidence."""
