"""Keep Sarvex's records in line with the payment provider's."""
