"""`make bench`: throughput, latency and memory, compared with a view without idempotency."""
