"""Index the checkouts that await search terms, and leave such orders out of the text index."""

from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.operations import AddIndexConcurrently, RemoveIndexConcurrently
from django.db import migrations, models

AWAITS_INDEXING = models.Func(
    models.F("search"),
    template="%(expressions)s = ''::tsvector",
    output_field=models.BooleanField(),
)


class Migration(migrations.Migration):
    """The previous release's text queries imply the new index's condition, so they use it too."""

    atomic = False
    dependencies = [("orders", "0123_checkout_declines")]
    operations = [
        AddIndexConcurrently(
            model_name="checkoutsession",
            index=models.Index(
                fields=["-created_at"],
                condition=models.Q(AWAITS_INDEXING),
                name="checkouts_without_words",
            ),
        ),
        AddIndexConcurrently(
            model_name="order",
            index=GinIndex(
                fields=["search"], condition=models.Q(search__isnull=False), name="orders_by_terms"
            ),
        ),
        RemoveIndexConcurrently(model_name="order", name="orders_by_words"),
    ]
