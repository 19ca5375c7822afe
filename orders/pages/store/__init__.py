"""A merchant's Store section: the connection's health and the built-in catalogue."""
