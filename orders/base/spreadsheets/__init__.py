"""Read CSV files and .xlsx workbooks."""
