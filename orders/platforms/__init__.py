"""A merchant's public settings, access rules and keys for agent platforms."""
