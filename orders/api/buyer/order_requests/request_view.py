"""POST /buyer/{link}/requests. The link is the credential, so it needs no CSRF token.

The buyer's session also confirms a new address. Its cookie is `SameSite`, which prevents CSRF.
"""

from __future__ import annotations

from collections.abc import Callable

from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.utils.crypto import salted_hmac
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop
from django.views.decorators.http import require_http_methods

from idempotency.fingerprints import fingerprint
from idempotency.responses import Claim
from orders.api.buyer.account.pages import is_from_other_origin
from orders.api.buyer.account.sessions import signed_in_buyer
from orders.api.buyer.buyer_responses import failure_page, page, redirect, shop_context
from orders.api.buyer.languages import choose_language
from orders.api.buyer.missing_page import missing_page
from orders.api.buyer.order_requests.request_forms import FORM_POLICY, RequestForm
from orders.api.problems import request_id_of
from orders.base.digests import Record, encode
from orders.base.locales import active_formats
from orders.core.audit_entries import Origin
from orders.core.buyers.address_books import buyers_of, keep_default
from orders.core.buyers.buyer_links import BuyerLink, read_link
from orders.errors import Invalid
from orders.models import CheckoutSession, Order, OrderRequest
from orders.order_requests.create_request import NewRequest, TooManyUnits, create_request
from orders.order_requests.records import OrderRequestError
from orders.payments.retries.keys import KeyReused
from orders.purchases.purchases import order_of_checkout

ACTOR, ROUTE = "buyer:page", "create_request"
STALE = gettext_noop(
    "You have already sent a request from this page. Go back to your order to see it."
)


@require_http_methods(["GET", "HEAD", "POST"])
def send_request(request: HttpRequest, link: str) -> HttpResponse:
    if request.method != "POST" and (verified := read_link(link)):
        return redirect(verified.path)
    return serve_order(request, link, _send)


def serve_order(
    request: HttpRequest, link: str, view: Callable[[HttpRequest, Order, BuyerLink], HttpResponse]
) -> HttpResponse:
    """Call the view with the link's own order, in the buyer's language."""
    verified = read_link(link)
    if verified is None:
        return page("not_found", status=404)
    try:
        checkout = CheckoutSession.objects.filter(id=verified.checkout_id).first()
        if checkout is None:
            return missing_page(request, verified)
        order = order_of_checkout(checkout)
        if order is None or not verified.is_for(order.actor):
            return page("not_found", status=404)
        choose_language(request, order.merchant, checkout)
        return view(request, order, verified)
    except Exception as error:  # noqa: BLE001 (logged; a buyer must not get a problem document)
        return failure_page(error, request)


def buyer_origin(request: HttpRequest) -> Origin:
    return Origin(
        actor=ACTOR,
        request_id=request_id_of(request),
        traceparent=getattr(request, "traceparent", ""),
        now=timezone.now(),
    )


def _send(request: HttpRequest, order: Order, link: BuyerLink) -> HttpResponse:
    if request.POST.get("type") not in OrderRequest.Type.values:
        return page("not_found", status=404)
    form = RequestForm(order, str(request.POST["type"]), request.POST)
    if form.is_valid():
        buyer = signed_in_buyer(request, order.merchant_id)
        new = form.new_request(buyer.id if buyer and not is_from_other_origin(request) else "")
        claim = _claim(request, order, form, new)
        try:
            create_request(claim=claim, new=new, now=timezone.now())
            if form.cleaned_data.get("once") and new.buyer_id in buyers_of(order):
                keep_default(order, now=timezone.now())
        except Invalid as error:
            _add_address_errors(form, error)
        except TooManyUnits as error:
            form.add_error(None, _(error.template) % error.values)
        except OrderRequestError as error:
            form.add_error(None, _(error.detail))
        except KeyReused:
            form.add_error(None, _(STALE))
        else:
            return redirect(f"{link.path}#requests")
    context = {**shop_context(order.merchant), "form": form, "order_path": link.path}
    return page("request_error", context, status=422, policies=[FORM_POLICY])


def _add_address_errors(form: RequestForm, error: Invalid) -> None:
    """The API's messages are English, so other languages get a general one."""
    for path, messages in error.extra_fields["errors"].items():
        name = path.removeprefix("shipping_address.")
        general = (
            _("This does not match the rest of the address.")
            if form.data.get(name)
            else _("Fill in this field.")
        )
        form.add_error(
            name if name in form.fields else None, general if active_formats() else messages
        )


def _claim(request: HttpRequest, order: Order, form: RequestForm, new: NewRequest) -> Claim:
    # Repeating a pending request does not move the position, so each later one has its own key.
    fields: dict[str, object] = {
        "type": new.type,
        "quantities": new.quantities,
        "reason": new.reason,
        "address": new.address,
        "buyer_id": new.buyer_id,
        "is_from_assistant": new.is_from_assistant,
    }
    text = encode(Record("NewRequest", fields))
    digest = salted_hmac(ROUTE, text, algorithm="sha256").hexdigest()[:32]
    scope = f":{digest}" if new.address or form.cleaned_data["position"] else ""
    body = {name: value for name, value in form.cleaned_data.items() if value}
    return Claim(
        merchant=order.merchant_id,
        key=f"sarvex:buyer:{order.id}:request:{form.cleaned_data['position']}{scope}",
        actor=ACTOR,
        fingerprint=fingerprint(
            method="POST", route=ROUTE, path={"type": form.type}, actor=ACTOR, body=body
        ),
        route=ROUTE,
        subject=order.id,
        request_id=request_id_of(request),
        traceparent=getattr(request, "traceparent", ""),
    )
