"""A staff user's account page: their permissions and personal settings."""

from __future__ import annotations

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

from orders.admin.lists import admin_page
from orders.admin.site import BackOffice
from orders.ui.sign_in import second_factor

# Permission labels, in display order.
PERMISSION_LABELS = [
    ("orders.refund_order", "Refund orders, up to each merchant's limit for support"),
    ("orders.refund_order_without_limit", "Refund orders without a limit"),
    ("orders.decide_refundrequest", "Approve and reject refund requests"),
    ("orders.capture_order", "Capture orders"),
    ("orders.void_order", "Void orders"),
    ("orders.confirm_order", "Confirm orders"),
    ("orders.ship_order", "Mark orders as shipped"),
    ("orders.send_receipt", "Send receipts to buyers"),
    ("orders.retry_store_order", "Retry writing orders to merchants' stores"),
    ("orders.add_comment", "Comment on purchases"),
    ("orders.look_up_operation", "Check an operation's status at the provider"),
    ("orders.cancel_operation", "Cancel accepted operations and payments awaiting 3-D Secure"),
    ("orders.resolve_operation", "Resolve operations manually"),
    ("orders.stop_mandate", "Suspend and revoke mandates, and disconnect buyers' assistants"),
    ("orders.delete_buyer", "Erase customers' personal data"),
    ("orders.freeze_card", "Freeze and close cards"),
    ("orders.add_intendedrepeat", "Mark orders as not a duplicate"),
    ("orders.close_finding", "Close findings"),
    ("orders.redeliver_events", "Resend events"),
    ("orders.disable_webhookendpoint", "Disable and enable merchants' webhook endpoints"),
    ("orders.set_refund_limit", "Set support refund limits"),
    ("orders.add_merchant", "Create merchants and invite their first manager"),
    ("orders.add_invitation", "Invite a manager to an existing merchant that has none"),
    ("orders.end_access", "Remove merchants' team members"),
    ("orders.export_lists", "Export lists as CSV"),
]


def account_page(site: BackOffice) -> Any:
    @require_safe
    def account(request: HttpRequest) -> HttpResponse:
        user: Any = request.user
        context = {
            "title": "Your account",
            "crumbs": [("Your account", "")],
            "groups": list(user.groups.order_by("name").values_list("name", flat=True)),
            "permissions": [label for name, label in PERMISSION_LABELS if user.has_perm(name)],
            "second_factor": second_factor.is_set_up(user),
        }
        return admin_page(site, request, "admin/account.html", context)

    return account
