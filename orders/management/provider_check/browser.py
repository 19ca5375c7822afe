"""The browser stage. The page only relays a token or a return, and the command sends the charge."""

from __future__ import annotations

from dataclasses import asdict, replace
from datetime import timedelta
from typing import Any

from django.conf import settings
from django.utils import timezone

from orders.handlers.base import BUYER, OTHER_PAYMENT, Outcome, Result
from orders.handlers.defaults import implements
from orders.handlers.payment_forms import Browser, CardForm, RedirectForm, Visit
from orders.handlers.vaults import SavedMethod
from orders.management.provider_check import journal, purchase
from orders.management.provider_check.attempts import Attempt, poll
from orders.management.provider_check.probes import NotCheckable, Pending, expect
from orders.management.provider_check.run import Run
from orders.models import ProbeRun

STEP_TIMEOUT = timedelta(minutes=10)
NEEDS_BROWSER = "Needs a person: run again with --resume --browser."


def pay_on_page(run: Run, name: str, instruction: str, **options: bool) -> Attempt:
    """Charge the method that the user enters or approves, and let them finish any challenge.

    `options` are those of `Run.visit`.
    """
    charge = charge_on_page(run, name, instruction, **options)
    authenticate(run, name)
    return charge


def charge_on_page(run: Run, name: str, instruction: str, **options: bool) -> Attempt:
    """Like `pay_on_page`, but leave any challenge open."""
    if name in run.attempts:
        return run.charge(name)
    visit = run.visit(**options)
    if visit.saves_method:
        visit = replace(visit, customer=run.new_customer())
    token, browser = enter(run, visit, instruction)
    method = run.form.check_token(token, visit)
    fields: dict[str, Any] = {"overrides": {"method": method} if method else {}, **options}
    return run.charge(name, token, browser=browser, customer=visit.customer, **fields)


def enter(run: Run, visit: Visit, instruction: str) -> tuple[str, Browser]:
    """Return the token of a card that the user enters, or of a payment that they approve."""
    form, return_url = run.form, run.new_return_url()
    require_browser(run)
    if isinstance(form, CardForm):
        fields = asdict(form.fields(replace(visit, saves_method=False)))
        card = {"fields": fields, "saves": visit.saves_method, "email": purchase.BUYER["email"]}
        reply = _prompt(run, instruction, return_url, shipping=purchase.ADDRESS, **card)
    elif isinstance(form, RedirectForm):
        link = purchase.base_url() + run.row.path
        redirect = form.start(visit, return_url=return_url, cancel_url=link)
        reply = _prompt(run, instruction, return_url, url=redirect.url) | {"token": redirect.token}
    else:
        raise NotCheckable("The handler's form is neither card fields nor a redirect.")
    return reply["token"], Browser(**reply["browser"], wants_challenge=visit.wants_challenge)


def approve_saved(run: Run, name: str, method: SavedMethod) -> Attempt:
    """Charge a saved method as a tap does, after the user has run the handler's module, if any."""
    token, browser = "", purchase.sample_browser({})
    if fields := run.form.saved_fields(replace(run.visit(), customer=method.customer)):
        instruction = "Approve a payment with the saved test card, and pass any challenge."
        card = {"fields": asdict(fields), "email": purchase.BUYER["email"]}
        reply = _prompt(run, instruction, run.new_return_url(), **card)
        token, browser = reply["token"], Browser(**reply["browser"])
    method = replace(method, token=run.form.saved_token(method, token))
    return run.charge_saved(name, method, is_present=True, browser=browser)


def authenticate(run: Run, name: str) -> None:
    """If the charge waits for its buyer, send the user to the bank, and deliver their return."""
    if run.attempts[name].outcome.waiting_for == BUYER:
        deliver_return(run, run.attempts[name], visit_bank(run, name))


def visit_bank(run: Run, name: str) -> dict[str, str]:
    """Return the query with which the user comes back from a charge's challenge."""
    # Unless they return, the cleanup cancels this charge, and `--resume` begins with another.
    charge = run.attempts.pop(name)
    run.attempts[charge.id] = charge
    run.save()
    if not (url := charge.outcome.action_url):  # it is not stored
        raise Pending(NEEDS_BROWSER)
    instruction = "Confirm the payment at the test bank. If it asks for a password, enter: password"
    reply = _prompt(run, instruction, charge.return_url, url=url)
    run.attempts[name] = run.attempts.pop(charge.id)
    run.save()
    return dict(reply["query"])


def in_other_tab(run: Run, charge: Attempt, url: str, instruction: str) -> None:
    """Wait until the user has acted on a page that must stay open."""
    _prompt(run, instruction, charge.return_url, url=url, done_url=charge.return_url)


def deliver_return(run: Run, charge: Attempt, query: dict[str, str]) -> None:
    request = charge.look_up_request(charge.outcome.reference)
    unknown = Outcome(result=Result.UNKNOWN, reference=request.reference)
    charge.was_continued = implements(run.handler, "continue_charge")
    run.record(charge, unknown)
    if charge.was_continued:
        timeout = settings.SARVEX_PROVIDER_TIMEOUT
        outcome = run.handler.continue_charge(request, query, begin_within=timeout)
        expect(outcome.code != OTHER_PAYMENT, "The return from the bank does not match the charge.")
        run.record(charge, unknown if outcome.result is Result.NOT_SENT else outcome)


def require_browser(run: Run) -> None:
    if not run.is_interactive:
        raise Pending(NEEDS_BROWSER)


def _prompt(run: Run, instruction: str, return_url: str, **prompt: Any) -> dict[str, Any]:
    require_browser(run)
    if run.row.link_expires_at is None:
        run.progress(f"Open this link in a browser: {purchase.base_url()}{run.row.path}")
    run.progress(instruction)
    prompt |= {"instruction": instruction, "step": return_url.split("/")[-2]}
    journal.save(run.row, prompt=prompt, reply=None, link_expires_at=timezone.now() + STEP_TIMEOUT)
    replies = ProbeRun.objects.filter(id=run.row.id).values_list("reply", flat=True)
    try:
        reply = poll(replies.first, "", timeout=STEP_TIMEOUT, progress=lambda _: None, max_delay=1)
    finally:
        journal.save(
            run.row, prompt=None, reply=None, link_expires_at=timezone.now() + STEP_TIMEOUT
        )
    if not reply:
        run.is_interactive = False
        raise Pending(NEEDS_BROWSER)
    if reply.get("skipped"):
        raise Pending("The step was skipped in the browser. Repeat it with --resume --browser.")
    return dict(reply)
