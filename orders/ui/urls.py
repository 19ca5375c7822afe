"""Routes shared by the merchant UI and the back office.

Each UI mounts them with `shared_paths`, under its own namespace and with the same URL names.
"""

from __future__ import annotations

from django.urls import URLPattern, path, register_converter
from django.urls.converters import StringConverter

from orders.ui.dashboard.page import dashboard
from orders.ui.exports import exports
from orders.ui.forms.accept_request_action import AcceptRequest
from orders.ui.forms.actions import ActionView
from orders.ui.forms.available_actions import ORDER_ACTIONS
from orders.ui.forms.end_authentication_action import EndAuthentication
from orders.ui.forms.offline_refund_action import RecordOfflineRefund, WaiveRefund
from orders.ui.forms.order_actions import OrderAction
from orders.ui.forms.parcel_actions import PARCEL_ACTIONS, ParcelView
from orders.ui.forms.request_actions import ApproveReturn, DeclineRequest, RequestView
from orders.ui.forms.resend_action import Resend
from orders.ui.forms.resolve_actions import CheckStatus, Resolve
from orders.ui.month_end import month_end
from orders.ui.purchases import download_view, purchase_list, saved_views, ship_many
from orders.ui.purchases.comments import comments, followed_up
from orders.ui.purchases.customer_page import customer
from orders.ui.purchases.documents import packing_slip, packing_slips, print_receipt
from orders.ui.purchases.erase_action import EraseCustomer
from orders.ui.purchases.goods import item_picture
from orders.ui.purchases.held_payments import find_operation
from orders.ui.purchases.purchase_named import get_checkout
from orders.ui.purchases.purchase_page import purchase
from orders.ui.purchases.repeats import confirm
from orders.ui.purchases.restore_page import restore_page
from orders.ui.purchases.search_page import search_page
from orders.ui.snapshots import writes_on_get
from orders.ui.spending.urls import SPENDING
from orders.ui.stores.request_actions import STORE_REQUEST_ACTIONS
from orders.ui.stores.retry_action import RetryStoreOrder, find_store_order
from orders.ui.stores.surcharge_action import SurchargePaid
from orders.ui.totals import totals
from orders.ui.viewer import Guard, SharedView, Viewer


class OrderId(StringConverter):
    regex = "[0-9a-f]{24}"


class PurchaseId(StringConverter):
    """The id of a purchase: its order's, or its checkout's."""

    regex = "[0-9a-f]{24}|cs_[0-9a-f]{32}"


class CheckoutId(StringConverter):
    regex = "cs_[0-9a-f]{32}"


class OperationId(StringConverter):
    regex = "op_[0-9a-f]{32}"


class CommentId(StringConverter):
    regex = "com_[0-9a-f]{32}"


class RequestId(StringConverter):
    regex = "orq_[0-9a-f]{32}"


register_converter(OperationId, "operation-id")
register_converter(RequestId, "request-id")
register_converter(OrderId, "order-id")
register_converter(PurchaseId, "purchase-id")
register_converter(CheckoutId, "checkout-id")
register_converter(CommentId, "comment-id")


ACTIONS: list[type[OrderAction]] = [
    *ORDER_ACTIONS,
    RecordOfflineRefund,
    WaiveRefund,
    *STORE_REQUEST_ACTIONS,
    SurchargePaid,
]
OPERATION = "payments/<operation-id:operation_id>"
PURCHASE = "<checkout-id:checkout_id>"
ORDER = "<order-id:order_id>"
PARCEL = f"{ORDER}/parcels/<int:position>"
REQUEST = f"{ORDER}/requests/<request-id:request_id>"
# The path, URL name and view of each page.
SHARED: list[tuple[str, str, SharedView[...]]] = [
    ("<purchase-id:purchase_id>", "purchase", purchase),
    ("<purchase-id:purchase_id>/customer", "customer", customer),
    (
        "<purchase-id:purchase_id>/erase-customer",
        "erase-customer",
        ActionView(EraseCustomer, get_checkout, writes_on_get=True),  # a dry run, rolled back
    ),
    (f"{PURCHASE}/picture", "item-picture", writes_on_get(item_picture)),  # it asks the store
    (f"{PURCHASE}/comments", "comments", comments),
    (f"{PURCHASE}/comments/<comment-id:comment_id>/done", "follow-up", followed_up),
    ("search", "search", search_page),
    ("restore/<slug:merchant_id>", "restore", restore_page),
    # These three write the journal, and then read their figures from one snapshot.
    ("dashboard", "dashboard", writes_on_get(dashboard)),
    ("totals", "totals", writes_on_get(totals)),
    ("month-end", "month-end", writes_on_get(month_end)),
    ("exports", "exports", writes_on_get(exports)),
    (f"{PURCHASE}/meant/<checkout-id:other_id>", "confirm-repeat", confirm),
    *(
        (f"{ORDER}/{action.slug}", action.slug, ActionView(action, Viewer.order))
        for action in ACTIONS
    ),
    *(
        (f"{PARCEL}/{action.slug}", f"parcel-{action.slug}", ParcelView(action))
        for action in PARCEL_ACTIONS
    ),
    (f"{PARCEL}/resend", "parcel-resend", ParcelView(Resend)),
    (f"{ORDER}/retry-sync", "retry-sync", ActionView(RetryStoreOrder, find_store_order)),
    (
        f"{OPERATION}/end-authentication",
        "cancel-payment",
        ActionView(EndAuthentication, find_operation),
    ),
    (f"{OPERATION}/check", "check-payment", ActionView(CheckStatus, find_operation)),
    (
        f"{OPERATION}/resolve",
        "resolve-payment",
        ActionView(Resolve, find_operation, writes_on_get=True),  # it asks the provider
    ),
    (f"{REQUEST}/accept", AcceptRequest.slug, RequestView(AcceptRequest)),
    (f"{REQUEST}/approve", ApproveReturn.slug, RequestView(ApproveReturn)),
    (f"{REQUEST}/decline", DeclineRequest.slug, RequestView(DeclineRequest)),
    (f"{ORDER}/packing-slip", "packing-slip", packing_slip),
    (f"{ORDER}/print-receipt", "print-receipt", print_receipt),
    ("", "purchases", purchase_list.purchases),
    ("export", "export", writes_on_get(download_view.export)),
    ("views", "purchase-views", saved_views.views),
    ("views/<int:view_id>", "purchase-view", saved_views.change_view),
    ("packing-slips", "packing-slips", packing_slips),
    ("ship", "ship-many", ship_many.ship_many),
    ("ship/<uuid:intent>", "shipment", ship_many.shipment),
]


def shared_paths(guard: Guard, *, base: str = "", end: str = "") -> list[URLPattern]:
    """Return the shared routes under `base`, each wrapped in `guard`.

    `end` is appended to each non-empty path, because back office URLs end with a slash. The
    spending pages are under `spending/`, regardless of `base`.
    """
    purchases = [
        path(f"{base}{pattern}{end if pattern else ''}", guard(view), name=name)
        for pattern, name, view in SHARED
    ]
    return purchases + [
        path(f"spending/{route}{end}", guard(view), name=name) for route, name, view in SPENDING
    ]
