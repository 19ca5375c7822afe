"""Create the schema of release 0.4.0 in an empty database."""

from importlib import import_module

from django.conf import settings
from django.db import migrations

from audit.migrations._operations import (
    CreateModels,
    create_functions,
    migrations_through,
    read_sql,
)
from orders.migrations._baseline import (
    buyers,
    checkouts,
    lifecycles,
    mandates,
    merchants,
    notifications,
    payments,
    platforms,
    reports,
    spending,
    staff_groups,
    stores,
    support,
)

product_search = import_module("orders.migrations.0141_product_search")
order_numbers = import_module("orders.migrations.0150_number_orders")
before_erasure = import_module("idempotency.migrations.0007_keys_keep_their_subjects")


class Migration(migrations.Migration):
    initial = True
    replaces = migrations_through("orders", "0153")
    # The same as those of the replaced migrations, so that every history stays consistent.
    dependencies = [
        migrations.swappable_dependency(settings.AUTH_USER_MODEL),
        ("audit", "0005_seals_stand"),
        ("auth", "0012_alter_user_first_name_max_length"),
        ("contenttypes", "0002_remove_content_type_name"),
        ("idempotency", "0011_index_sent_keys"),
    ]
    operations = [
        migrations.RunPython(staff_groups.create, staff_groups.clear_permissions),
        CreateModels(
            [
                *merchants.MODELS,
                *checkouts.MODELS,
                *payments.MODELS,
                *support.MODELS,
                *reports.MODELS,
                *notifications.MODELS,
                *mandates.MODELS,
                *spending.MODELS,
                *stores.MODELS,
                *platforms.MODELS,
                *buyers.MODELS,
            ]
        ),
        # Upgraded databases keep this column of release 0.1.0.
        migrations.SeparateDatabaseAndState(
            state_operations=[migrations.RemoveField("merchant", "support_refund_limit")]
        ),
        migrations.RunSQL([read_sql("orders", "unique_indexes.sql")], migrations.RunSQL.noop),
        *lifecycles.TRIGGERS,
        create_functions("orders", "erasure.sql"),
        create_functions("orders", "events.sql"),
        create_functions("orders", "immutable_rows.sql"),
        create_functions("orders", "mandate_usage.sql"),
        create_functions("orders", "order_numbers.sql"),
        create_functions("orders", "stock.sql"),
        create_functions("orders", "stripe_keys.sql"),
        migrations.RunSQL([product_search.FUNCTIONS], [product_search.DROP_FUNCTIONS]),
        # These act only in reverse.
        migrations.RunSQL(migrations.RunSQL.noop, [before_erasure.FORWARD]),
        migrations.RunPython(migrations.RunPython.noop, order_numbers.drop_sequences),
    ]
