"""Generate synthetic purchases, to try Sarvex at a real shop's volume."""
