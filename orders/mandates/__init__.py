"""Create, change, suspend, resume and revoke mandates, and confirm changes that widen them."""
