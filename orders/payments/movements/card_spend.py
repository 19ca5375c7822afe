"""The `SubjectMovement` for card spend operations."""
