"""Adyen's refusals, late failures, 3-D Secure and saved cards."""

from __future__ import annotations

from http import HTTPStatus
from typing import cast

import orjson

from orders.handlers.adyen import movements, references
from orders.handlers.adyen.client import Client
from orders.handlers.adyen.handler import AdyenHandler
from orders.handlers.adyen.tokens import TEST_CARD
from orders.handlers.adyen.vault import GONE
from orders.handlers.base import (
    PAYMENT_METHOD_UNKNOWN,
    PAYMENT_METHOD_UNUSABLE,
    Result,
)
from orders.management.provider_check import browser
from orders.management.provider_check.attempts import Attempt, wait_for_outcome
from orders.management.provider_check.probes import (
    Feature,
    NotCheckable,
    Pending,
    Stage,
    Suite,
    expect,
)
from orders.management.provider_check.run import Run, describe
from orders.management.provider_check.suites import card_checks, generic

ENROLLED = "4917610000000000"
ENROLLED_CARD = "4917 6100 0000 0000, with the date 03/30 and the code 737"

suite = Suite()


def card(holder: str = "Zoe Tester", number: str = "4111111111111111") -> str:
    """Return a token. In a test account, some holders' names select an outcome."""
    fields = {"holderName": holder, "encryptedCardNumber": f"test_{number}"}
    return orjson.dumps(orjson.loads(TEST_CARD) | fields).decode()


@suite.probe(Feature.PAYMENTS, "A refusal is final, and has the bank's reason.")
def decline(run: Run) -> str:
    outcome = run.declined(run.charge("decline", card("NOT_ENOUGH_BALANCE"), browser=None))
    if outcome.decline_code == "fraudulent":
        raise NotCheckable("A risk rule refused the test name, which has underscores.")
    expect(outcome.decline_code == "insufficient_funds", describe(outcome))
    return describe(outcome)


@suite.probe(Feature.PAYMENTS, "An invalid card gets a validation error with a known code.")
def invalid_card(run: Run) -> str:
    outcome = run.declined(run.charge("invalid_card", card(number="4111111111111112")))
    expect(outcome.code in (PAYMENT_METHOD_UNKNOWN, PAYMENT_METHOD_UNUSABLE), describe(outcome))
    return describe(outcome)


@suite.probe(Feature.PAYMENTS, "`captureDelayHours: 0` captures, whatever the account's delay.")
def automatic_capture(run: Run) -> str:
    generic.refund(run)
    return "Adyen refunded the payment, which it does only after a capture."


@suite.probe(Feature.RECOVERY, "An authorisation can be cancelled by Sarvex's own reference.")
def cancel_by_reference(run: Run) -> str:
    charge = run.given(run.charge("lost", capture=False))
    handler = cast("AdyenHandler", run.handler)
    reference = references.build(references.AUTHORISE, charge.metadata, run.merchant.id)
    if not charge.cancel_requested:
        # `cancel_charge` sends nothing once the authorisation's webhook has arrived.
        movements.cancel_by_reference(Client(handler.address, handler.secrets), reference)
        charge.cancel_requested = run.exchanges[-1].status == HTTPStatus.CREATED
        run.save()
    if not charge.cancel_requested:
        raise Pending("Adyen did not accept the cancellation.")
    found = wait_for_outcome(charge, "", timeout=run.timeout, progress=run.progress)
    if found.result is Result.UNKNOWN:
        raise Pending("Still waiting for the TECHNICAL_CANCEL webhook.")
    expect(found.result is Result.DECLINED, "Adyen reports that the cancellation failed.")
    return describe(found)


@suite.probe(Feature.REFUNDS, "`REFUND_FAILED` names the refund that failed.", Stage.LATE)
def failed_refund(run: Run) -> str:
    return card_checks.failed_refund(run, card("refund failed"))


@suite.probe(Feature.MANUAL_CAPTURE, "`CAPTURE_FAILED` undoes a capture.", Stage.LATE)
def failed_capture(run: Run) -> str:
    charge = run.given(run.charge("capture_fails", card("capture failed"), capture=False))
    run.outcome(run.modify("failing_capture", "capture", charge))
    run.wait_for("the CAPTURE_FAILED webhook", lambda: run.read(charge).capture_failed)
    return f"The capture of {charge.outcome.reference} shows as failed."


@suite.probe(Feature.DISPUTES, "A chargeback's webhook names its payment and amount.", Stage.LATE)
def dispute(run: Run) -> str:
    return card_checks.dispute(run, card("Chargeback"))


@suite.probe(Feature.THREE_D_SECURE, "A requested challenge is a `GET` redirect.")
def redirect(run: Run) -> str:
    _challenge(run, "abandoned")
    return "Adyen returned a link to the bank."


@suite.probe(Feature.THREE_D_SECURE, "A webhook ends a cancelled challenge.", Stage.LATE)
def cancelled_challenge(run: Run) -> str:
    charge = _challenge(run, "abandoned")
    run.cancel(charge)
    run.declined(charge)
    last = run.events(operation_id=charge.id)[-1]
    return f"{last.type} arrived {(last.received_at - charge.sent_at).total_seconds():.0f} s later."


@suite.probe(
    Feature.THREE_D_SECURE,
    "The buyer returns by `GET`, and `/payments/details` completes the payment.",
    Stage.BROWSER,
)
def passed_challenge(run: Run) -> str:
    if "challenged" not in run.attempts:
        browser.require_browser(run)
    charge = _challenge(run, "challenged")
    browser.authenticate(run, "challenged")
    return f"Charged as {run.succeeded(charge).outcome.reference}."


@suite.probe(
    Feature.THREE_D_SECURE,
    "A webhook ends a passed challenge whose buyer never returns.",
    Stage.BROWSER,
)
def withheld_details(run: Run) -> str:
    if "withheld" not in run.attempts:
        browser.require_browser(run)
    charge = _challenge(run, "withheld")
    if not charge.cancel_requested:
        browser.visit_bank(run, "withheld")
    run.cancel(charge)
    is_paid = run.outcome(charge).result is Result.SUCCEEDED
    return f"Without /payments/details, the payment was {'authorised' if is_paid else 'cancelled'}."


@suite.probe(
    Feature.BUYER_PAGE,
    "The Card component works with the client key, under the page's content security policy.",
    Stage.BROWSER,
)
def card_fields(run: Run) -> str:
    instruction = "Enter the card 4111 1111 1111 1111, with the date 03/30 and the code 737."
    charge = run.succeeded(browser.pay_on_page(run, "page", instruction))
    return f"Charged as {charge.outcome.reference}."


@suite.probe(Feature.SAVED_METHODS, "A stored card is listed, and pays with `ContAuth`.")
def saved_card(run: Run) -> str:
    return card_checks.reuse(run, "reuse", card_checks.save(run, "save", card()))


@suite.probe(Feature.ONE_TAP, "A stored card pays as `CardOnFile` without its security code.")
def one_tap(run: Run) -> str:
    return card_checks.one_tap(run, card_checks.save(run, "save", card()))


@suite.probe(Feature.SAVED_METHODS, "Deleting or charging a deleted card returns error 800 or 803.")
def removed_card(run: Run) -> str:
    outcome = card_checks.remove_twice(run, card_checks.save(run, "save_to_remove", card()))
    expect(outcome.decline_code == GONE.decline_code, describe(outcome))
    return describe(outcome)


@suite.probe(
    Feature.SAVED_METHODS, "A card that is saved with a challenge needs none later.", Stage.BROWSER
)
def saved_on_page(run: Run) -> str:
    return card_checks.challenged_save(run, ENROLLED_CARD)


def _challenge(run: Run, name: str) -> Attempt:
    return card_checks.handed_off(run, run.charge(name, card(number=ENROLLED), challenge=True))


suite.not_checkable(
    "errors_without_effect",
    Feature.RECOVERY,
    "Error 905, and a 400 or 422 validation error other than 704, mean that no money moved."
    " Error 107 means that the account cannot save cards.",
    "Adyen has no request that shows a payment's absence.",
)
suite.not_checkable(
    "wallets",
    Feature.WALLETS,
    "Google Pay and Apple Pay tokens are charged as documented.",
    "Only a wallet issues them.",
)
