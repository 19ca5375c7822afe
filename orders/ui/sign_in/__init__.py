"""Sign-in: passwords, two-factor authentication and lockout."""
