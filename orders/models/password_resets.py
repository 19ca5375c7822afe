"""Recent password reset requests, kept for rate limiting."""

from __future__ import annotations

from django.db import models


class PasswordResetRequest(models.Model):
    """One reset request, whether or not an account has that email."""

    id = models.BigAutoField(primary_key=True)
    email_hash = models.CharField(max_length=64)
    ip_address = models.CharField(max_length=45, blank=True)
    created_at = models.DateTimeField()

    def __str__(self) -> str:
        return f"password reset request {self.id}"
