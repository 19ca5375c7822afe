import django.contrib.postgres.indexes
import django.contrib.postgres.search
from django.db import migrations, models

# No table, index or function depends on the extension, so a backup restores without it.
ADD_TRIGRAMS = """
DO $$ BEGIN
    CREATE EXTENSION IF NOT EXISTS pg_trgm;
EXCEPTION WHEN OTHERS THEN
    RAISE NOTICE 'Product search will work without pg_trgm: %', SQLERRM;
END $$
"""
DROP_TRIGRAMS = """
DO $$ BEGIN
    DROP EXTENSION IF EXISTS pg_trgm;
EXCEPTION WHEN insufficient_privilege OR dependent_objects_still_exist THEN NULL;
END $$
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0187_feed_ids")]
    operations = [
        migrations.CreateModel(
            name="ProductWord",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("merchant_id", models.TextField(db_collation="C")),
                ("word", models.TextField(db_collation="C")),
                ("trigrams", django.contrib.postgres.search.SearchVectorField()),
            ],
            options={
                "default_permissions": (),
                "indexes": [
                    models.Index(fields=["word", "merchant_id"], name="product_words_by_word"),
                    django.contrib.postgres.indexes.GinIndex(
                        fields=["trigrams"],
                        gin_pending_list_limit=128,
                        name="product_words_by_trigrams",
                    ),
                ],
            },
        ),
        migrations.RunSQL([ADD_TRIGRAMS], [DROP_TRIGRAMS]),
    ]
