"""Remove what only 0.5.0 kept in rollups. The nullable `tax` stays, because 0.6.0 inserts it."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0246_address_books_from_orders")]

    operations = [
        migrations.SeparateDatabaseAndState(
            state_operations=[
                migrations.RemoveField("dailyrollup", "tax"),
                migrations.AlterField(
                    "dailyrollup",
                    "source",
                    models.CharField(
                        choices=[("journal", "Journal"), ("provider", "Balance")], max_length=10
                    ),
                ),
            ]
        ),
    ]
