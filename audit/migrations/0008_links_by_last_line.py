"""Index links by their last entry, without blocking writes."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("audit", "0007_trees_of_lines")]
    operations = [
        AddIndexConcurrently("link", models.Index(fields=["last_id"], name="links_by_last_line")),
    ]
