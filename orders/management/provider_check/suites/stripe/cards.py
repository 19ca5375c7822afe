"""Stripe Issuing. Each probe has its own card, and Stripe's test helpers simulate the seller."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, cast

from django.conf import settings

from orders.currencies import DEFAULT_MAXIMUM
from orders.handlers.base import (
    Outcome,
    Result,
)
from orders.handlers.exchanges import observing
from orders.handlers.issuing import (
    CARD_CANCELED,
    AdjustableLimits,
    CardRequest,
    CardState,
    CardUpdate,
    ProviderAuthorization,
    issuer_for,
)
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.probes import (
    Contradicted,
    Feature,
    NotCheckable,
    NotEnabled,
    Suite,
    expect,
)
from orders.management.provider_check.run import Run, describe
from orders.management.provider_check.suites.stripe.api import call, new_write, reference_of

SELLER = "test_helpers/issuing/authorizations"
OVER_LIMIT = "spending_controls"

suite = Suite()


def _cardholder(run: Run) -> str:
    if found := call(run, "get", "issuing/cardholders", status="active", limit=1)["data"]:
        return str(found[0]["id"])
    raise NotEnabled("The account has no active cardholder.")


@contextmanager
def _new_card(run: Run, limits: dict[str, int], write: Attempt | None = None) -> Iterator[str]:
    """Yield a card. It names no merchant, so reconciliation does not report it as lost."""
    write = write or new_write(run, "create_card")
    request = CardRequest(
        handler_key=write.key,
        cardholder=run.remember("cardholder", lambda: _cardholder(run)),
        currency=run.currency,
        limits=limits,
        metadata={"sarvex_operation": write.id},
        begin_within=settings.SARVEX_PROVIDER_TIMEOUT,
    )
    card = reference_of(issuer_for(run.handler).create_card(request))
    try:
        yield card
    finally:
        with observing():  # keeps it from replacing the probe's request id
            if _set_state(run, card, CardState.CANCELED).result is not Result.SUCCEEDED:
                run.progress(f"Warning: cancel the test card {card} at Stripe.")


def _set_state(run: Run, card: str, state: CardState) -> Outcome:
    write = new_write(run, "update_card")
    update = CardUpdate(
        handler_key=write.key,
        reference=card,
        state=state,
        metadata={"sarvex_operation": write.id},
        begin_within=settings.SARVEX_PROVIDER_TIMEOUT,
    )
    return issuer_for(run.handler).update_card(update)


def _as_seller(run: Run, *path: str, **params: Any) -> ProviderAuthorization:
    if "card" in params:
        reference_of(_set_state(run, params["card"], CardState.ACTIVE))
    reference = call(run, "post", "/".join((SELLER, *path)), **params)["id"]
    authorization = issuer_for(run.handler).read_authorization(reference)
    decision = authorization.decisions[-1]
    if not decision.approved and decision.reason != OVER_LIMIT:
        raise NotCheckable(
            f"Stripe declined the purchase ({decision.reason}). Fund the Issuing balance, and turn"
            " off real-time authorisations during the check: Sarvex declines unknown cards."
        )
    return authorization


@suite.probe(Feature.CARDS, "A new card appears at once in its cardholder's list.")
def card_listed(run: Run) -> str:
    write = new_write(run, "create_card")
    with _new_card(run, {"total": run.amount}, write) as card:
        holder = run.row.notes["cardholder"]
        found = issuer_for(run.handler).look_up_creation(write.look_up_request(), cardholder=holder)
        expect(reference_of(found) == card, "The look-up found another card.")
    return f"Found {card}."


@suite.probe(Feature.CARDS, "A cancelled card cannot be activated again.")
def card_cancelled(run: Run) -> str:
    with _new_card(run, {"total": run.amount}) as card:
        reference_of(_set_state(run, card, CardState.CANCELED))
        if (outcome := _set_state(run, card, CardState.ACTIVE)).code != CARD_CANCELED:
            raise Contradicted(f"{reference_of(outcome)} is active again.")
    return describe(outcome)


@suite.probe(
    Feature.CARDS, "Stripe accepts a limit above its own maximum, and enforces a lowered one."
)
def card_limits(run: Run) -> str:
    with _new_card(run, {"purchase": DEFAULT_MAXIMUM}) as card:
        cast("AdjustableLimits", issuer_for(run.handler)).set_limits(card, {"day": run.amount})
        purchase = _as_seller(run, card=card, amount=2 * run.amount)
        expect(not purchase.approved, "A purchase above the limit was approved.")
    return f"Declined {purchase.reference}."


@suite.probe(Feature.CARDS, "Stripe's limits do not count reversed or expired authorisations.")
def card_released(run: Run) -> str:
    with _new_card(run, {"total": run.amount}) as card:
        for release in ("reverse", "expire", "reverse"):
            purchase = _as_seller(run, card=card, amount=run.amount)
            expect(purchase.approved, "A purchase within the limit was declined.")
            _as_seller(run, purchase.reference, release)
    return "The limit was available again."


@suite.probe(
    Feature.CARDS, "An authorisation lists its increments in order, and a partial capture at once."
)
def card_history(run: Run) -> str:
    with _new_card(run, {"total": 10 * run.amount}) as card:
        purchase = _as_seller(run, card=card, amount=2 * run.amount).reference
        increased = _as_seller(run, purchase, "increment", increment_amount=run.amount)
        amounts = [decision.amount for decision in increased.decisions]
        expect(amounts == [2 * run.amount, run.amount], f"The history has the amounts {amounts}.")
        captured = _as_seller(
            run, purchase, "capture", capture_amount=run.amount, close_authorization=False
        )
        amounts = [transaction.amount for transaction in captured.transactions]
        expect(amounts == [run.amount], f"The authorisation lists the captures {amounts}.")
    return f"{purchase} lists both."


suite.not_checkable(
    "card_real_time",
    Feature.CARDS,
    "Stripe accepts Sarvex's real-time decision, and the length of `request_history` in a request"
    " is the index of its later entry.",
    "It needs a card under a mandate. Create one, and make a test purchase in the Dashboard.",
)
suite.not_checkable(
    "card_dates",
    Feature.CARDS,
    "A card is valid until the end of its expiry month in UTC. Stripe's limits ignore refunds, and"
    " count a capture on its own date.",
    "The check cannot move Stripe's clock.",
)
