"""Idempotency keys: replay a response, wait for the original request, or look it up."""
