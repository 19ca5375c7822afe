"""Register the back office's lists and its other pages."""

from __future__ import annotations

from django.db.models import Model

from audit.models import MutationAttempt
from idempotency.models import Arrival, IdempotencyRecord, OutboxEvent
from orders.admin.account import account_page
from orders.admin.anomalies import anomalies_page
from orders.admin.audit_log import MutationAttemptAdmin
from orders.admin.checkouts import CheckoutSessionAdmin
from orders.admin.documents import document_page
from orders.admin.events import OutboxEventAdmin
from orders.admin.exports import Rows, export_view
from orders.admin.findings import FindingAdmin
from orders.admin.home import home_page
from orders.admin.keys import IdempotencyRecordAdmin, RequestLogAdmin
from orders.admin.lists import ReadOnlyModelAdmin
from orders.admin.merchants import ApiKeyAdmin, MemberAdmin, MerchantAdmin
from orders.admin.operations import OperationAdmin
from orders.admin.orders import OrderAdmin
from orders.admin.orphans import OrphanChargeAdmin
from orders.admin.providers import ExternalMovementAdmin, ProviderEventAdmin
from orders.admin.requests import RefundRequestAdmin
from orders.admin.site import BackOffice
from orders.admin.stores import StoreAdmin, StoreOrderAdmin
from orders.admin.webhooks import WebhookDeliveryAdmin, WebhookEndpointAdmin
from orders.models import (
    ApiKey,
    CheckoutSession,
    ExternalMovement,
    Finding,
    Member,
    Merchant,
    Operation,
    Order,
    OrphanCharge,
    ProviderEvent,
    RefundRequest,
    Store,
    StoreOrder,
    WebhookDelivery,
    WebhookEndpoint,
)
from orders.reports.exports import mutation_rows, operation_rows, short_order_rows

MODEL_ADMINS = [
    (Order, OrderAdmin),
    (Operation, OperationAdmin),
    (RefundRequest, RefundRequestAdmin),
    (MutationAttempt, MutationAttemptAdmin),
    (CheckoutSession, CheckoutSessionAdmin),
    (IdempotencyRecord, IdempotencyRecordAdmin),
    (Arrival, RequestLogAdmin),
    (OutboxEvent, OutboxEventAdmin),
    (WebhookEndpoint, WebhookEndpointAdmin),
    (WebhookDelivery, WebhookDeliveryAdmin),
    (Store, StoreAdmin),
    (StoreOrder, StoreOrderAdmin),
    (ProviderEvent, ProviderEventAdmin),
    (ExternalMovement, ExternalMovementAdmin),
    (OrphanCharge, OrphanChargeAdmin),
    (Finding, FindingAdmin),
    (Merchant, MerchantAdmin),
    (ApiKey, ApiKeyAdmin),
    (Member, MemberAdmin),
]
EXPORTS: list[tuple[str, type[Model], Rows]] = [
    ("orders", Order, short_order_rows),
    ("operations", Operation, operation_rows),
    ("mutations", MutationAttempt, mutation_rows),
]


def build_site() -> BackOffice:
    """Build the admin site."""
    site = BackOffice()
    for model, admin_class in MODEL_ADMINS:
        site.register(model, admin_class)
    site.add_page("", "index", home_page(site))
    site.add_page("anomalies/", "anomalies", anomalies_page(site))
    site.add_page("docs/<path:name>", "document", document_page(site))
    site.add_page("account/", "account", account_page(site))
    for name, model, rows in EXPORTS:
        model_admin = site.get_model_admin(model)
        assert isinstance(model_admin, ReadOnlyModelAdmin), "only read-only lists can be exported"
        site.add_page(
            f"export/{name}/", f"export_{name}", export_view(model_admin, rows, name=name)
        )
    return site


back_office = build_site()
