"""Idempotency keys, response replay and the transactional outbox."""
