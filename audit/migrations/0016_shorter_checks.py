"""Replace long checks with equivalent ones that PostgreSQL parses faster."""

from django.db import migrations, models
from django.db.models.lookups import Exact

from audit.migrations._checks import AlterChecks


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("audit", "0015_prune_without_delete")]
    operations = [
        AlterChecks(
            "mutationattempt",
            completed_lines_say_when=Exact(
                models.Q(phase="completed"), models.Q(completed_at__isnull=False)
            ),
        ),
    ]
