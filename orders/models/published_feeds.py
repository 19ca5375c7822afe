"""Product feeds that platforms fetch from a secret URL."""

from __future__ import annotations

from django.db import models
from django.db.models.functions import Now

from orders.models.merchants import merchant_foreign_key


class PublishedFeed(models.Model):
    """`options` are those of `seller_of`. `secret` is not encrypted: it guards only the `parts`."""

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("feeds")
    platform = models.TextField()
    secret = models.TextField()
    options = models.JSONField(default=dict)
    created_at = models.DateTimeField(db_default=Now())
    due_at = models.DateTimeField(db_default=Now())
    error = models.TextField(blank=True)
    # These describe the last complete file.
    built_at = models.DateTimeField(null=True)
    digest = models.TextField(blank=True)
    exported = models.IntegerField(default=0)

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["merchant", "platform"], name="one_feed_per_platform")
        ]

    def __str__(self) -> str:
        return f"{self.merchant_id} {self.platform}"


class FeedPart(models.Model):
    """A piece of a feed's gzip file, in the order of `id`. A whole file could fill the memory."""

    id = models.BigAutoField(primary_key=True)
    feed = models.ForeignKey(PublishedFeed, on_delete=models.CASCADE, related_name="parts")
    content = models.BinaryField()

    def __str__(self) -> str:
        return str(self.id)
