"""The link that `check_provider --browser` prints. It relays replies, and calls no provider."""

from __future__ import annotations

from typing import Any

from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.utils import timezone
from django.views.decorators.http import require_GET, require_POST, require_safe

from orders.api.bodies import read_body
from orders.api.buyer.account.browsers import browser_of
from orders.api.buyer.buyer_responses import HEADERS, page, redirect
from orders.api.buyer.error_messages import EXPECTED_ERRORS, message_for
from orders.api.buyer.payment.attempts import AttemptInput
from orders.api.buyer.payment.card_fields import fields_context
from orders.api.buyer.payment.payment_page import POLICY
from orders.api.validation.checkout_inputs import CompleteInput
from orders.api.validation.inputs import validated
from orders.handlers.payment_forms import CardFields
from orders.handlers.registry import label_of
from orders.models import ProbeRun


@require_safe
def show_step(request: HttpRequest, secret: str) -> HttpResponse:
    run = _open_runs(secret).first()
    if run is None:
        return page("provider_check", status=404)
    prompt = run.prompt if run.prompt and run.reply is None else {}
    fields = CardFields(**prompt["fields"]) if "fields" in prompt else None
    context = {"run": run, "label": label_of(run.handler), "prompt": prompt}
    if fields:
        context |= fields_context(fields, prompt.get("shipping", {}))
    response = page("provider_check", context, policies=(POLICY, fields.policy if fields else {}))
    response.headers["Referrer-Policy"] = "strict-origin"  # as on the payment page
    if not prompt:
        response.headers["Refresh"] = "1"
    return response


@require_POST
def submit_card(request: HttpRequest, secret: str, step: str) -> HttpResponse:
    if not _open_runs(secret).exists():
        return page("provider_check", status=404)
    try:
        attempt = validated(AttemptInput, read_body(request))
        payment = {name: attempt.get(name) for name in ("handler", "token")}
        validated(CompleteInput, {"payment": payment})  # rejects a card number
    except EXPECTED_ERRORS as error:
        return JsonResponse({"url": "", "error": message_for(error)}, headers=HEADERS)
    browser = _browser(request) | {"risk": attempt.get("risk", {})}
    path = _reply(secret, step, "fields", {"token": attempt["token"], "browser": browser})
    return JsonResponse({"url": path, "error": ""}, headers=HEADERS)


@require_GET
def returned(request: HttpRequest, secret: str, step: str) -> HttpResponse:
    query = {key: value for key, value in request.GET.items() if f"{key}{value}".isprintable()}
    return redirect(_reply(secret, step, "url", {"query": query, "browser": _browser(request)}))


@require_POST
def skip(request: HttpRequest, secret: str, step: str) -> HttpResponse:
    return redirect(_reply(secret, step, "step", {"skipped": True}))


def _open_runs(secret: str) -> QuerySet[ProbeRun]:
    return ProbeRun.objects.filter(secret=secret, link_expires_at__gt=timezone.now())


def _reply(secret: str, step: str, prompt_key: str, reply: dict[str, Any]) -> str:
    """Store the first reply to the current step, and return the path of the next one."""
    waiting = _open_runs(secret).filter(prompt__step=step, prompt__has_key=prompt_key)
    waiting.filter(reply__isnull=True).update(reply=reply)
    return ProbeRun(secret=secret).path


def _browser(request: HttpRequest) -> dict[str, Any]:
    browser = browser_of(request)
    return {name: getattr(browser, name) for name in ("origin", "ip_address", "user_agent")}
