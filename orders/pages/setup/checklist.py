"""The setup checklist, and the test purchase that ends it."""

from __future__ import annotations

from http import HTTPStatus

import orjson
from django.contrib import messages
from django.core.exceptions import BadRequest
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.views.decorators.http import require_POST, require_safe

from orders.errors import Refusal
from orders.handlers.registry import label_of
from orders.merchants.providers import modes_of
from orders.merchants.setup_progress import setup_progress
from orders.merchants.trial_purchase import make_test_purchase, testable_handlers
from orders.models import Member
from orders.pages.permissions import for_managers, for_members, viewer_of
from orders.pages.rendering import page
from orders.pages.setup.store_step import store_choices
from orders.payments.retries.keys import RequestInProgress
from orders.ui.forms.claims import claim_of, is_intent, new_intent

SECTION = "setup"


@require_safe
@for_members
def checklist(request: HttpRequest, member: Member) -> HttpResponse:
    progress, modes = setup_progress(member.merchant), modes_of(member.merchant, only_enabled=True)
    context = {
        "progress": progress,
        "modes": modes,
        "connected": [provider for provider in progress.providers if provider.is_configured],
        "testable": [(name, label_of(name), new_intent()) for name in testable_handlers(modes)],
        "store_choices": store_choices(),
    }
    return page(request, member, "setup.html", context, section=SECTION)


@require_POST
@for_managers
def purchase(request: HttpRequest, member: Member) -> HttpResponse:
    """Make a test purchase and open it. A form that is sent twice makes one."""
    handler, intent = request.POST.get("handler", ""), request.POST.get("intent", "")
    if not (is_intent(intent) and handler.isprintable()):
        raise BadRequest("not a form of the checklist")
    claim = claim_of(
        request,
        viewer_of(member),
        merchant_id=member.merchant_id,
        route="test_purchase",
        subject=handler,
        intent=intent,
    )
    try:
        checkout_id, response = make_test_purchase(
            merchant=member.merchant, handler=handler, claim=claim, now=timezone.now()
        )
    except RequestInProgress:
        messages.info(request, "The test purchase is in progress. Reload this page to see it.")
        return redirect("pages:purchases")
    except Refusal as refusal:
        messages.error(request, f"The test purchase failed. {refusal.detail}")
        return redirect("pages:setup")
    if response.status == HTTPStatus.OK:
        messages.success(request, "The test purchase succeeded. No real money was moved.")
    elif response.status == HTTPStatus.ACCEPTED:
        messages.warning(request, "The test purchase is pending. Reload this page for its result.")
    else:
        detail = orjson.loads(response.body).get("detail", "")
        messages.error(request, f"The test purchase failed. {detail}")
    return redirect("pages:purchase", purchase_id=checkout_id)
