"""Add the spelling by which a discount code is found."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0257_plain_digits_in_search")]
    operations = [migrations.AddField("discountcode", "folded", models.TextField(null=True))]
