"""Virtual cards. A card is inactive by default, and cancellation is final."""

from __future__ import annotations

import secrets
from datetime import UTC, datetime

from ...identifiers import new_id
from .. import lists
from ..calls import Call
from ..currencies import check_currency
from ..errors import invalid, state_error
from ..forms import (
    Form,
    merged_metadata,
    metadata,
    names,
    one_of,
    only,
    positive,
    qualified,
    required,
    string,
)
from ..rendering import Document
from . import spending_controls
from .records import IssuedCard

CREATE = names("cardholder currency lifecycle_controls metadata spending_controls status type")
UPDATE = names("cancellation_reason metadata spending_controls status")
VALID_YEARS = 3
KEY_LIFETIME = 900  # seconds


def create(call: Call) -> Document:
    form, today = call.form, datetime.fromtimestamp(call.now, UTC)
    only(form, CREATE)
    if required(form, "type") != "virtual":
        raise invalid("The sandbox issues only virtual cards.", param="type")
    currency = check_currency(required(form, "currency"))
    card = IssuedCard(
        id=new_id("ic"),
        created=call.now,
        cardholder=required(form, "cardholder"),
        currency=currency,
        exp_month=today.month,
        exp_year=today.year + VALID_YEARS,
        last4=f"{secrets.randbelow(10_000):04}",
        spending_controls=spending_controls.parse(form, currency),
        status=one_of(form, "status", ("active", "inactive")) or "inactive",
        lifecycle_controls=_lifecycle_controls(form),
        metadata=metadata(form),
    )
    call.account.cardholders.require("cardholder", card.cardholder, param="cardholder", status=400)
    call.save(card)
    call.emit("issuing_card.created", card)
    return call.account.render(card)


def _lifecycle_controls(form: Form) -> Document | None:
    controls = qualified(form, "lifecycle_controls", ("cancel_after",))
    if not controls:
        return None
    name = "lifecycle_controls[cancel_after]"
    count = positive(qualified(controls, name, ("payment_count",)), f"{name}[payment_count]")
    return {"cancel_after": {"payment_count": count}}


def update(call: Call) -> Document:
    form = call.form
    only(form, UPDATE)
    card = call.account.cards.require("issuing card", call.id)
    status = one_of(form, "status", ("active", "canceled", "inactive")) or card.status
    reason = one_of(form, "cancellation_reason", ("lost", "stolen"))
    controls = spending_controls.parse(form, card.currency, card.spending_controls)
    card_metadata = merged_metadata(form, card.metadata)
    if card.status == "canceled" and form.keys() - {"metadata", "expand"}:
        raise state_error("A canceled card cannot be updated.", param="status")
    card.status, card.spending_controls, card.metadata = status, controls, card_metadata
    if status == "canceled" and reason:
        card.cancellation_reason = reason
    call.save(card)
    call.emit("issuing_card.updated", card)
    return call.account.render(card)


def list_all(call: Call) -> Document:
    filters = ("cardholder", "last4", "status", "type")
    return lists.filtered(
        call.account.cards, call.form, *filters, url="/v1/issuing/cards", show=call.account.render
    )


def create_ephemeral_key(call: Call) -> Document:
    """Return a key for Issuing Elements. The sandbox has no Elements, so it is not stored."""
    only(call.form, ("issuing_card", "nonce"))
    string(call.form, "nonce")
    named_card(call, "issuing_card")
    return {
        "id": new_id("ephkey"),
        "object": "ephemeral_key",
        "created": call.now,
        "expires": call.now + KEY_LIFETIME,
        "livemode": False,
        "secret": new_id("ek_test"),
    }


def named_card(call: Call, param: str = "card") -> IssuedCard:
    """Return the card that a required parameter names, or raise Refused 400."""
    card_id = required(call.form, param)
    return call.account.cards.require("issuing card", card_id, param=param, status=400)
