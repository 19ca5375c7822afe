"""The `SubjectMovement` for payout operations."""
