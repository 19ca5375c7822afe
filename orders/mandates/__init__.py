"""Create, suspend, resume and revoke mandates, and confirm what widens them."""
