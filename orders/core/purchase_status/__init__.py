"""The status of a purchase as users see it: flags, states, labels and warnings."""
