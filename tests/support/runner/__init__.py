"""Pytest plugins: servers, tiers, shards and timeouts."""
