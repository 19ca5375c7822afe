"""Users' saved views of the purchase list."""

from __future__ import annotations

from django.db import models
from django.db.models.functions import Now


class SavedView(models.Model):
    """A named set of filters for the purchase list.

    `owner` is the user's actor name, and `query` is the URL's query string.
    """

    id = models.BigAutoField(primary_key=True)
    owner = models.CharField(max_length=255)
    name = models.CharField(max_length=60)
    query = models.CharField(max_length=2_000, blank=True)
    created_at = models.DateTimeField(db_default=Now())

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["owner", "name"], name="one_view_per_owner_and_name")
        ]

    def __str__(self) -> str:
        return self.name
