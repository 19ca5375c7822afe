"""Tell a buyer on the payment page that they have already ordered the same items."""

from __future__ import annotations

from typing import Any

from django.utils import timezone

from orders.api.buyer.open_purchases import OpenPurchase
from orders.checkouts.repeats import Purchaser, Repeat, RepeatedPurchase, find_repeat
from orders.core.buyer_links import buyer_url
from orders.core.connection_buyers import buyer_id_of
from orders.models import Operation


def repeat_context(purchase: OpenPurchase) -> dict[str, Any]:
    """Link to the earlier purchase only for its signed-in buyer: the agent can open this page."""
    account_id = purchase.account_id
    repeat = _find(purchase)
    if repeat is None:
        return {}
    charge = repeat.charge
    charges = Operation.objects.filter(checkout=charge.checkout_id)
    is_own = account_id and (
        buyer_id_of(charge.actor) == account_id
        or charges.filter(handler_request__account=account_id).exists()
    )
    path = buyer_url(charge.checkout_id, actor=charge.actor, base_url="") if is_own else ""
    return {"repeat": repeat, "repeat_path": path}


def confirm_repeat(purchase: OpenPurchase, attempt: dict[str, Any]) -> None:
    """Fail before calling a provider. The completion checks again, under the buyer's lock."""
    repeat = _find(purchase)
    if repeat and not repeat.is_named_by(attempt.get("repeat_of", "")):
        raise RepeatedPurchase(repeat)


def _find(purchase: OpenPurchase) -> Repeat | None:
    purchaser = Purchaser(is_on_page=True, account_id=purchase.account_id)
    actor = purchase.principal.actor
    return find_repeat(purchase.checkout, purchaser, actor=actor, now=timezone.now())
