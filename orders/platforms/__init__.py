"""What a merchant supplies to agent platforms: public settings, access rules and keys."""
