"""Reword permission labels. Codenames and grants are unchanged, and no table is locked."""

from __future__ import annotations

from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps

APPS = ("audit", "idempotency", "orders")
# The stored and the new label, by codename. Earlier migrations derived most stored labels from
# their codenames, so those differ from the models' previous labels.
LABELS = {
    "cancel_operation": ("Can cancel operation", "Can cancel accepted operations"),
    "capture_order": ("Can capture order", "Can capture orders"),
    "confirm_order": ("Can confirm order", "Can confirm orders"),
    "decide_refundrequest": ("Can decide refundrequest", "Can approve and reject refund requests"),
    "disable_webhookendpoint": (
        "Can disable webhookendpoint",
        "Can disable and enable webhook endpoints",
    ),
    "end_access": ("Can end what people of merchants may do", "Can revoke merchant users' access"),
    "export_lists": ("Can export lists", "Can export lists as CSV"),
    "look_up_operation": ("Can look up operation", "Can look up operations at the provider"),
    "refund_order": ("Can refund order", "Can refund orders up to the support limit"),
    "refund_order_without_limit": (
        "Can refund order without limit",
        "Can refund orders without a limit",
    ),
    "resolve_operation": ("Can resolve operation", "Can resolve operations manually"),
    "set_refund_limit": ("Can set refund limit", "Can set the support refund limit"),
    "ship_order": ("Can ship order", "Can ship orders"),
    "view_apikey": ("Can view apikey", "Can view API key"),
    "view_checkoutsession": ("Can view checkoutsession", "Can view checkout session"),
    "view_externalmovement": ("Can view externalmovement", "Can view external movement"),
    "view_idempotencyrecord": ("Can view idempotencyrecord", "Can view idempotency record"),
    "view_mutationattempt": ("Can view mutationattempt", "Can view mutation attempt"),
    "view_outboxevent": ("Can view outboxevent", "Can view outbox event"),
    "view_providerevent": ("Can view providerevent", "Can view provider event"),
    "view_refundrequest": ("Can view refundrequest", "Can view refund request"),
    "view_webhookdelivery": ("Can view webhookdelivery", "Can view webhook delivery"),
    "view_webhookendpoint": ("Can view webhookendpoint", "Can view webhook endpoint"),
    "void_order": ("Can void order", "Can void orders"),
}


def _rename(apps: StateApps, codename: str, old: str, new: str) -> None:
    """Django never renames a stored permission. A label that an operator has edited is kept."""
    permissions = apps.get_model("auth", "Permission").objects
    permissions.filter(content_type__app_label__in=APPS, codename=codename, name=old).update(
        name=new
    )


def update_labels(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    for codename, (old, new) in LABELS.items():
        _rename(apps, codename, old, new)


def restore_labels(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    for codename, (old, new) in LABELS.items():
        _rename(apps, codename, new, old)


class Migration(migrations.Migration):
    dependencies = [("orders", "0179_lost_spend_modes")]

    operations = [
        migrations.AlterModelOptions(
            name="merchant",
            options={
                "permissions": [
                    ("export_lists", "Can export lists as CSV"),
                    ("redeliver_events", "Can redeliver events"),
                    ("set_refund_limit", "Can set the support refund limit"),
                    ("set_provider", "Can set payment provider credentials"),
                ]
            },
        ),
        migrations.AlterModelOptions(
            name="member",
            options={"permissions": [("end_access", "Can revoke merchant users' access")]},
        ),
        migrations.AlterModelOptions(
            name="operation",
            options={
                "permissions": [
                    ("look_up_operation", "Can look up operations at the provider"),
                    ("cancel_operation", "Can cancel accepted operations"),
                    ("resolve_operation", "Can resolve operations manually"),
                ]
            },
        ),
        migrations.AlterModelOptions(
            name="order",
            options={
                "permissions": [
                    ("refund_order", "Can refund orders up to the support limit"),
                    ("refund_order_without_limit", "Can refund orders without a limit"),
                    ("capture_order", "Can capture orders"),
                    ("void_order", "Can void orders"),
                    ("confirm_order", "Can confirm orders"),
                    ("ship_order", "Can ship orders"),
                ]
            },
        ),
        migrations.AlterModelOptions(
            name="refundrequest",
            options={
                "verbose_name": "refund request",
                "permissions": [("decide_refundrequest", "Can approve and reject refund requests")],
            },
        ),
        migrations.AlterModelOptions(
            name="webhookendpoint",
            options={
                "verbose_name": "webhook endpoint",
                "permissions": [
                    ("disable_webhookendpoint", "Can disable and enable webhook endpoints")
                ],
            },
        ),
        migrations.RunPython(update_labels, restore_labels),
    ]
