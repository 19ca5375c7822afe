"""Rules, locks, events and API objects that every capability shares."""
