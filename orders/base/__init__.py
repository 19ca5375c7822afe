"""Building blocks that import no model."""
