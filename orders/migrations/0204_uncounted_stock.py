"""Remember the answer to an import's question about missing stock counts."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0203_cheaper_triggers"),
    ]

    operations = [
        migrations.AddField(
            model_name="merchant",
            name="uncounted_stock",
            field=models.CharField(blank=True, db_default="", default="", max_length=10),
        ),
    ]
