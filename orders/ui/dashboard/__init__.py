"""The dashboard: a merchant's figures and charts for a range of days."""
