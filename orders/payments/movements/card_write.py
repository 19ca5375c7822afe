"""The `SubjectMovement` for card write operations."""
