"""The back office's groups and their permissions."""

from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps

EVERYONE = ("support", "finance", "auditor")
# The model, codename and name of each permission, by the groups that have it.
PERMISSIONS = {
    EVERYONE: [
        ("audit.mutationattempt", "view_mutationattempt", "Can view mutationattempt"),
        ("idempotency.arrival", "view_arrival", "Can view arrival"),
        ("idempotency.idempotencyrecord", "view_idempotencyrecord", "Can view idempotencyrecord"),
        ("idempotency.outboxevent", "view_outboxevent", "Can view outboxevent"),
        ("orders.apikey", "view_apikey", "Can view apikey"),
        ("orders.checkoutsession", "view_checkoutsession", "Can view checkoutsession"),
        ("orders.comment", "view_comment", "Can view comment"),
        ("orders.externalmovement", "view_externalmovement", "Can view externalmovement"),
        ("orders.finding", "view_finding", "Can view finding"),
        ("orders.intendedrepeat", "view_intendedrepeat", "Can view intended repeat"),
        ("orders.mail", "view_mail", "Can view mail"),
        ("orders.member", "view_member", "Can view member"),
        ("orders.merchant", "view_merchant", "Can view merchant"),
        ("orders.operation", "view_operation", "Can view operation"),
        ("orders.order", "view_order", "Can view order"),
        ("orders.orphancharge", "view_orphancharge", "Can view orphan charge"),
        ("orders.providerevent", "view_providerevent", "Can view providerevent"),
        ("orders.refundrequest", "view_refundrequest", "Can view refundrequest"),
        ("orders.store", "view_store", "Can view store"),
        ("orders.storeorder", "view_storeorder", "Can view store order"),
        ("orders.webhookdelivery", "view_webhookdelivery", "Can view webhookdelivery"),
        ("orders.webhookendpoint", "view_webhookendpoint", "Can view webhookendpoint"),
    ],
    ("support", "finance"): [
        ("orders.card", "freeze_card", "Can freeze and close cards"),
        ("orders.comment", "add_comment", "Can add comment"),
        ("orders.mail", "send_receipt", "Can send receipts to buyers"),
        ("orders.mandate", "stop_mandate", "Can suspend and revoke mandates"),
        ("orders.merchant", "add_merchant", "Can add merchant"),
        ("orders.merchant", "redeliver_events", "Can redeliver events"),
        ("orders.operation", "cancel_operation", "Can cancel operation"),
        ("orders.operation", "look_up_operation", "Can look up operation"),
        ("orders.order", "confirm_order", "Can confirm order"),
        ("orders.order", "refund_order", "Can refund order"),
        ("orders.order", "ship_order", "Can ship order"),
        ("orders.storeorder", "retry_store_order", "Can retry writing an order to its store"),
        ("orders.webhookendpoint", "disable_webhookendpoint", "Can disable webhookendpoint"),
    ],
    ("finance", "auditor"): [
        ("orders.merchant", "export_lists", "Can export lists"),
    ],
    ("finance",): [
        ("orders.buyer", "delete_buyer", "Can delete buyer"),
        ("orders.finding", "close_finding", "Can close findings"),
        ("orders.intendedrepeat", "add_intendedrepeat", "Can add intended repeat"),
        ("orders.invitation", "add_invitation", "Can add invitation"),
        ("orders.member", "end_access", "Can end what people of merchants may do"),
        ("orders.merchant", "set_refund_limit", "Can set refund limit"),
        ("orders.operation", "resolve_operation", "Can resolve operation"),
        ("orders.order", "capture_order", "Can capture order"),
        ("orders.order", "refund_order_without_limit", "Can refund order without limit"),
        ("orders.order", "void_order", "Can void order"),
        ("orders.refundrequest", "decide_refundrequest", "Can decide refundrequest"),
    ],
}


def create(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Create the permissions too, because Django does so only after all migrations."""
    content_types = apps.get_model("contenttypes", "ContentType").objects
    permissions = apps.get_model("auth", "Permission").objects
    groups = apps.get_model("auth", "Group").objects
    for group_names, granted in PERMISSIONS.items():
        rows = []
        for label, codename, name in granted:
            app_label, model = label.split(".")
            content_type, _ = content_types.get_or_create(app_label=app_label, model=model)
            permission, _ = permissions.get_or_create(
                content_type=content_type, codename=codename, defaults={"name": name}
            )
            rows.append(permission)
        for group_name in group_names:
            group, _ = groups.get_or_create(name=group_name)
            group.permissions.add(*rows)


def clear_permissions(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    for group in apps.get_model("auth", "Group").objects.filter(name__in=EVERYONE):
        group.permissions.clear()
