"""The `SubjectMovement` for onboarding operations."""
