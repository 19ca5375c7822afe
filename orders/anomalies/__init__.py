"""Detect anomalies and likely duplicates, and record them as findings."""
