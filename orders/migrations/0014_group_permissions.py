"""Grant permissions to the back office's groups."""

from __future__ import annotations

from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps

# The models that all staff can view: (app, model).
SEEN = [
    ("orders", "order"),
    ("orders", "operation"),
    ("orders", "refundrequest"),
    ("orders", "checkoutsession"),
    ("orders", "merchant"),
    ("orders", "apikey"),
    ("orders", "member"),
    ("orders", "providerevent"),
    ("orders", "externalmovement"),
    ("idempotency", "idempotencyrecord"),
    ("idempotency", "arrival"),
    ("idempotency", "outboxevent"),
    ("audit", "mutationattempt"),
]
# Routine customer service actions, which are reversible or have a limit.
SUPPORT = [
    ("order", "refund_order"),
    ("order", "confirm_order"),
    ("order", "ship_order"),
    ("operation", "look_up_operation"),
    ("operation", "cancel_operation"),
    ("merchant", "redeliver_events"),
]
# Actions that need financial authority.
FINANCE = [
    *SUPPORT,
    ("order", "refund_order_without_limit"),
    ("order", "capture_order"),
    ("order", "void_order"),
    ("operation", "resolve_operation"),
    ("refundrequest", "decide_refundrequest"),
    ("merchant", "set_refund_limit"),
    ("merchant", "export_lists"),
]
AUDITOR = [("merchant", "export_lists")]
GROUPS = {"support": SUPPORT, "finance": FINANCE, "auditor": AUDITOR}


def grant(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Create the permissions here, because Django does so only after all migrations."""
    content_type = apps.get_model("contenttypes", "ContentType")
    permission = apps.get_model("auth", "Permission")
    group = apps.get_model("auth", "Group")
    for name, actions in GROUPS.items():
        wanted = [(app, model, f"view_{model}") for app, model in SEEN]
        wanted += [("orders", model, codename) for model, codename in actions]
        for app, model, codename in wanted:
            model_type, _ = content_type.objects.get_or_create(app_label=app, model=model)
            granted, _ = permission.objects.get_or_create(
                content_type=model_type,
                codename=codename,
                defaults={"name": f"Can {codename.replace('_', ' ')}"},
            )
            group.objects.get(name=name).permissions.add(granted)


def revoke(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    for staff_group in apps.get_model("auth", "Group").objects.filter(name__in=GROUPS):
        staff_group.permissions.clear()


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0013_refund_requests"),
        ("audit", "0001_initial"),
        ("idempotency", "0001_initial"),
        ("auth", "0012_alter_user_first_name_max_length"),
        ("contenttypes", "0002_remove_content_type_name"),
    ]
    operations = [migrations.RunPython(grant, revoke)]
