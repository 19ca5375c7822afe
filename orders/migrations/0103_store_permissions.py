"""Give staff groups their permissions for stores."""

from __future__ import annotations

from django.db import migrations


class Migration(migrations.Migration):
    dependencies = [("orders", "0102_catalogue")]
    operations = []
