"""The forms to cancel, return or withdraw, and to change an address."""
