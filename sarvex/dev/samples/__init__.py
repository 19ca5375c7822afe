"""Sample purchases for the demo merchant, made through the HTTP API."""
