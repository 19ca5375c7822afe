"""Prometheus metrics at `/metrics`: this host's counters and installation-wide gauges."""
