"""Register the back office's lists, in menu order, and its other pages."""

from __future__ import annotations

from django.db.models import Model

from audit.models import MutationAttempt
from idempotency.models import Arrival, IdempotencyRecord, OutboxEvent
from orders.admin.account import account_page
from orders.admin.anomalies import anomalies_page
from orders.admin.audit_log import Trail
from orders.admin.checkouts import Checkouts
from orders.admin.documents import document_page
from orders.admin.events import Events
from orders.admin.exports import Rows, export_of
from orders.admin.findings import Findings
from orders.admin.home import front_page
from orders.admin.keys import Arrivals, Keys
from orders.admin.lists import ReadOnlyModelAdmin
from orders.admin.merchants import ApiKeys, Members, Merchants
from orders.admin.operations import OperationAdmin
from orders.admin.orders import OrderAdmin
from orders.admin.orphans import OrphanCharges
from orders.admin.providers import Movements, ProviderEvents
from orders.admin.redirects import charged_twice, search
from orders.admin.requests import RefundRequests
from orders.admin.site import BackOffice
from orders.admin.stores import StoreOrders, Stores
from orders.admin.webhooks import WebhookDeliveries, WebhookEndpoints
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

LISTS = [
    (Order, OrderAdmin),
    (Operation, OperationAdmin),
    (RefundRequest, RefundRequests),
    (MutationAttempt, Trail),
    (CheckoutSession, Checkouts),
    (IdempotencyRecord, Keys),
    (Arrival, Arrivals),
    (OutboxEvent, Events),
    (WebhookEndpoint, WebhookEndpoints),
    (WebhookDelivery, WebhookDeliveries),
    (Store, Stores),
    (StoreOrder, StoreOrders),
    (ProviderEvent, ProviderEvents),
    (ExternalMovement, Movements),
    (OrphanCharge, OrphanCharges),
    (Finding, Findings),
    (Merchant, Merchants),
    (ApiKey, ApiKeys),
    (Member, Members),
]
EXPORTS: list[tuple[str, type[Model], Rows]] = [
    ("orders", Order, short_order_rows),
    ("operations", Operation, operation_rows),
    ("mutations", MutationAttempt, mutation_rows),
]


def put_together() -> BackOffice:
    """Build the admin site."""
    site = BackOffice()
    for model, admin_class in LISTS:
        site.register(model, admin_class)
    site.add_page("", "index", front_page(site))
    site.add_page("anomalies/", "anomalies", anomalies_page(site))
    site.add_page("docs/<path:name>", "document", document_page(site))
    site.add_page("account/", "account", account_page(site))
    site.add_page("search/", "former-search", search)
    for opts in (Order._meta, CheckoutSession._meta, IdempotencyRecord._meta):
        site.add_page(
            f"{opts.app_label}/{opts.model_name}/<str:object_id>/charged-twice/",
            f"{opts.db_table}_verdict",
            charged_twice(site.get_model_admin(opts.model)),
        )
    for name, model, rows in EXPORTS:
        model_admin = site.get_model_admin(model)
        assert isinstance(model_admin, ReadOnlyModelAdmin), "only read-only lists can be exported"
        site.add_page(f"export/{name}/", f"export_{name}", export_of(model_admin, rows, name=name))
    return site


back_office = put_together()
