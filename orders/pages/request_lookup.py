"""The page that looks up a request by idempotency key or id."""

from __future__ import annotations

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.views.decorators.http import require_safe

from orders.base.id_formats import MAX_TERM_LENGTH, without_link_secret
from orders.models import Member
from orders.pages.permissions import for_members, viewer_of
from orders.pages.rendering import page
from orders.purchases.purchases import purchases_of
from orders.purchases.request_status import get_request_status
from orders.ui.purchases.customer_page import rows_of


@require_safe
@for_members
def look_up_request(request: HttpRequest, member: Member) -> HttpResponse:
    """Redirect to the matching purchase, or to a list if several match."""
    text = without_link_secret(request.GET.get("q", "")).strip()[:MAX_TERM_LENGTH]
    context: dict[str, object] = {"text": text}
    if text:
        status = get_request_status(text, merchant_id=member.merchant_id)
        checkouts = [*([status.checkout] if status.checkout else []), *status.others]
        viewer = viewer_of(member)
        purchases = purchases_of(checkouts, zone=viewer.clock.zone)
        if len(purchases) == 1:
            return redirect("pages:purchase", purchase_id=purchases[0].id)
        context |= {"status": status, "rows": rows_of(purchases, viewer)}
    return page(request, member, "what_happened.html", context, section="what-happened")
