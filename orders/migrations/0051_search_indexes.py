"""Replace the buyer search index with indexes on purchases' search vectors."""

from __future__ import annotations

from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.operations import AddIndexConcurrently, RemoveIndexConcurrently
from django.db import migrations, models
from django.db.models import Q


class Migration(migrations.Migration):
    """Built concurrently, so writes continue."""

    atomic = False

    dependencies = [("orders", "0050_search_words")]
    operations = [
        AddIndexConcurrently(
            model_name="order", index=GinIndex(fields=["search"], name="orders_by_words")
        ),
        AddIndexConcurrently(
            model_name="order",
            index=models.Index(
                fields=["-created_at"],
                condition=Q(search__isnull=True),
                name="orders_without_words",
            ),
        ),
        AddIndexConcurrently(
            model_name="checkoutsession",
            index=GinIndex(
                fields=["search"], condition=Q(search__isnull=False), name="checkouts_by_words"
            ),
        ),
        RemoveIndexConcurrently(model_name="order", name="orders_by_buyers_words"),
    ]
