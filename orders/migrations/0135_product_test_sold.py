"""Count the stock that test orders have taken."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0134_modes_in_reports")]
    operations = [
        migrations.AddField(
            model_name="product",
            name="test_sold",
            field=models.BigIntegerField(db_default=0, default=0, editable=False),
        ),
    ]
