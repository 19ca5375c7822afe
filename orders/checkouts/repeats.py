"""Apply the repeat rule to a cart: warn about a repeat, and refuse one that is not confirmed.

A buyer is an account, proved by a connected assistant or a session; a browser on the payment page;
or an email that one API client gives, or else its name, phone number or street. A typed email
proves nothing.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from typing import Any, NamedTuple

from django.db import transaction

from idempotency.responses import Claim
from idempotency.rows import write
from orders.accounting.line_items import line_name
from orders.base.actor_names import CONNECTIONS, GUESTS, USER_SUFFIX, connection_id_of
from orders.base.geography.places import Street
from orders.checkouts.repeat_search import Candidate, Search
from orders.checkouts.saved_payment import REPEAT_LIMIT, BuyerRequired
from orders.core import access, locks
from orders.core.buyers.compared_purchases import read_compared
from orders.core.buyers.connection_buyers import buyer_id_of
from orders.core.rules.repeat_rules import (
    WINDOW,
    ComparedPurchase,
    item_id,
    items_of,
    repeated_items,
)
from orders.errors import ServiceError
from orders.models import CheckoutSession
from orders.stores.quotes import Message

RECENT = timedelta(minutes=15)  # for a cart without any detail, which may be any buyer's
ORDERED = "These items were already ordered on {time}: {names}."
PENDING = "A payment for these items began on {time}, and may succeed: {names}."
MOVED = "These items were moved to another cart on {time}, and may have been paid there: {names}."
ANY_BUYER = "That may have been for another buyer, because one of the checkouts has no email."
OTHER_ITEMS = "Unless the buyer wants those again, remove them and buy only the other items."


@dataclass(frozen=True, slots=True, kw_only=True)
class Purchaser:
    """Who is paying, besides the request's actor, and the purchase that they mean to repeat."""

    repeat_of: str = ""
    is_on_page: bool = False  # any shared item is then a repeat
    account_id: str = ""  # of the signed-in buyer, if the order will be theirs
    signed_in_id: str = ""  # the same, whoever the order is for
    checkout_ids: Sequence[str] = ()  # the page's browser has opened these, or its buyer can
    has_budget: bool = False  # any shared item is a repeat here too


AGENT = Purchaser()


class Repeat(NamedTuple):
    """The names of a cart's repeated items, by the last purchase of each. The latest is first."""

    names: dict[Candidate, list[str]]
    note: str
    is_own: bool  # the caller may know the latest purchase's ids
    is_over_limit: bool  # a budget has repeated one of the items already

    @property
    def earlier(self) -> Candidate:
        return next(iter(self.names))

    @property
    def reference(self) -> str:
        """The value for `repeat_of`."""
        return self.earlier.checkout_id if self.is_own else self._alias

    @property
    def _alias(self) -> str:
        return f"rep_{sha256(self.earlier.checkout_id.encode()).hexdigest()[:24]}"

    @property
    def description(self) -> str:
        sentences = [
            (ORDERED if earlier.order_id else MOVED if earlier.is_moved else PENDING).format(
                time=f"{earlier.placed_at.astimezone(UTC):%Y-%m-%d at %H:%M} UTC",
                names=", ".join(names),
            )
            for earlier, names in self.names.items()
        ]
        return " ".join([*sentences, self.note]).rstrip()

    def warning(self, advice: str) -> Message:
        text = f"{self.description} {advice.format(repeat_of=self.reference)}"
        return Message(type="warning", code=RepeatedPurchase.code, field="line_items", message=text)

    def is_named_by(self, repeat_of: str) -> bool:
        names = self._alias, self.earlier.checkout_id, self.earlier.order_id
        return bool(repeat_of) and repeat_of in names


class RepeatedPurchase(ServiceError):
    """The buyer would pay for the same items again, and the request does not say so."""

    code = "repeated_purchase"

    def __init__(self, repeat: Repeat) -> None:
        super().__init__(
            f"{repeat.description} This request charged nothing.",
            repeat_of=repeat.reference,
            earlier_checkout_id=repeat.reference,  # released clients send this as `repeat_of`
        )


def find_repeat(
    checkout: CheckoutSession, purchaser: Purchaser, *, actor: str, now: datetime
) -> Repeat | None:
    """Return what an open cart would repeat, without a lock."""
    search = _search(checkout, purchaser, actor=actor, buyer=None, now=now)
    return _repeat(search, purchaser, lock=False) if search else None


def with_repeat_warning(
    document: dict[str, Any], checkout: CheckoutSession, *, actor: str, now: datetime
) -> dict[str, Any]:
    """Add `repeat_of` and a message to the API object of an open checkout that is a repeat."""
    is_open = document["status"] == CheckoutSession.Status.OPEN
    if not (repeat := is_open and find_repeat(checkout, AGENT, actor=actor, now=now)):
        return document
    warning = repeat.warning("Only if the buyer wants them again, complete with `repeat_of`.")
    messages = [*document.get("messages", ()), asdict(warning)]
    return document | {"repeat_of": repeat.reference, "messages": messages}


def check_repeat(
    checkout: CheckoutSession,
    purchaser: Purchaser,
    *,
    actor: str,
    buyer: dict[str, Any] | None,
    now: datetime,
) -> str:
    """Lock the buyer, and return the id of the checkout that this payment repeats on purpose.

    Only the latest match can be named, so a reorder that is replayed in a new cart pays once.

    Raises:
        RepeatedPurchase, BuyerRequired
    """
    search = _search(checkout, purchaser, actor=actor, buyer=buyer or {}, now=now)
    if search is None:
        return ""
    if len(set(purchaser.checkout_ids)) > 1:  # the search locks only an equal basket
        locks.named(f"browser:{min(purchaser.checkout_ids)}")  # its tabs know the same carts
    must_confirm = search.rejects_repeats or search.account_id or purchaser.is_on_page
    if not (must_confirm or purchaser.repeat_of) or search.require_none():
        return ""
    repeat = _repeat(search, purchaser, lock=True)
    if repeat and repeat.is_named_by(purchaser.repeat_of):
        if repeat.is_over_limit:
            raise BuyerRequired(REPEAT_LIMIT)
        return repeat.earlier.checkout_id
    if repeat and must_confirm:
        raise RepeatedPurchase(repeat)
    return ""


@transaction.atomic(durable=True)
def keep_email(claim: Claim, email: str) -> None:
    """Save a refused completion's email in its cart, so that the buyer's page finds the repeat."""
    checkout = access.locked_checkout(claim)
    is_own = checkout.pricing is not None and checkout.pricing["agent"] == claim.actor
    if is_own and checkout.status == CheckoutSession.Status.OPEN and "email" not in checkout.buyer:
        checkout.buyer = checkout.buyer | {"email": email}
        write([checkout])


def record_page_changes(
    checkout: CheckoutSession, *, email: str, address: dict[str, str] | None, is_typed: bool
) -> None:
    """Compare a changed cart with its previous email and address.

    Mark an email from the page, and keep the agent's address, which a repeated call sends again.
    """
    pricing = checkout.pricing
    assert pricing is not None
    if is_new_email := checkout.buyer.get("email", "").lower() != email.lower():
        pricing.pop("typed_email", None)
        pricing |= {"typed_email": True} if is_typed else {}
    if is_typed and checkout.shipping_address != address:
        pricing.setdefault("before_page", {"shipping_address": address})
    if email and is_new_email and not connection_id_of(pricing["agent"]):
        pricing.pop("before_page", None)  # an erasure for the old email no longer finds this cart


def _search(
    checkout: CheckoutSession,
    purchaser: Purchaser,
    *,
    actor: str,
    buyer: dict[str, Any] | None,
    now: datetime,
) -> Search | None:
    """Identify the buyer. `buyer` has a completion's details, and is None for a warning."""
    account_id = buyer_id_of(actor) or purchaser.account_id or purchaser.signed_in_id
    is_api = not purchaser.is_on_page
    is_named = is_api and bool(purchaser.repeat_of)
    # A merchant's server tells its own orders apart by their numbers.
    is_numbered = not actor.startswith("agent:") and checkout.merchant_order_id
    is_by_key = not actor.endswith((CONNECTIONS, GUESTS, USER_SUFFIX)) and (
        is_named or not is_numbered
    )
    email = _agents_email(checkout, buyer if is_api else None) if is_by_key else ""
    is_new_intention = is_numbered or (is_api and not checkout.is_agents_cart)
    lacks_email = is_by_key and is_api and not (email or checkout.buyer.get("email"))
    is_anonymous = lacks_email and (checkout.pricing is not None or is_named)
    may_infer = is_api and not is_new_intention and bool(email or is_anonymous)
    is_by_street = may_infer and bool((checkout.shipping_address or {}).get("line1"))
    has_details = is_by_street or (may_infer and bool(checkout.buyer))
    may_reject = bool(email or has_details) and (buyer is not None or purchaser.is_on_page)
    if not (account_id or email or is_anonymous or purchaser.checkout_ids):
        return None
    return Search(
        checkout=checkout,
        actor=actor,
        since=now - (RECENT if is_anonymous and not (has_details or is_named) else WINDOW),
        account_id=account_id,
        checkout_ids=purchaser.checkout_ids,
        email=email,
        is_anonymous=is_anonymous,
        buyer_at_street=checkout.buyer | (buyer or {}) if is_by_street else None,
        any_item=purchaser.has_budget or purchaser.is_on_page,
        rejects_repeats=may_reject and not is_new_intention and checkout.merchant.refuses_repeats,
    )


def _agents_email(checkout: CheckoutSession, completion: dict[str, Any] | None) -> str:
    """An agent vouches for an email from the page only by paying for its cart."""
    if completion is None and "typed_email" in (checkout.pricing or {}):
        return ""
    return str((checkout.buyer | (completion or {})).get("email", ""))


def _repeat(search: Search, purchaser: Purchaser, *, lock: bool) -> Repeat | None:
    checkout, found = search.checkout, search.read(lock=lock)
    if not found:
        return None
    cart = ComparedPurchase(
        checkout_id=checkout.id,
        items=items_of(checkout.line_items),
        streets=[Street.of(checkout.shipping_address)],
        opened_at=checkout.created_at,
    )
    candidates = {each.order_id or each.checkout_id: each for each in reversed(found)}
    purchases, is_over_limit = read_compared(candidates), False
    is_budget = purchaser.has_budget and not purchaser.is_on_page
    last: dict[str, Candidate] = {}  # by item
    last_moved: dict[str, Candidate] = {}  # apart, so that they hide no real purchase
    for key, candidate in candidates.items():
        items = repeated_items(cart, purchases[key], any_item=search.any_item)
        if items and is_budget and candidate.is_from_budget and (first := purchases[key].repeat_of):
            named = (item for each in read_compared([first]).values() for item in each.items)
            is_over_limit |= bool(items & {*last, *named})  # that order may no longer count itself
        (last_moved if candidate.is_moved else last).update(dict.fromkeys(items, candidate))
    labels = {item_id(line): line_name(line) for line in checkout.line_items}
    names = {
        candidate: [labels[item] for item in labels if by_item.get(item) == candidate]
        for candidate in found
        for by_item in (last, last_moved)
        if candidate in by_item.values()
    }
    if not names:
        return None
    latest = next(iter(names))
    is_same_buyer = _is_same_buyer(search, latest)
    has_other_items = len(last | last_moved) < len(labels)
    is_readable = latest.actor == search.actor and not latest.is_moved
    return Repeat(
        names,
        note=ANY_BUYER if not is_same_buyer else OTHER_ITEMS if has_other_items else "",
        is_own=is_same_buyer and is_readable and not purchaser.is_on_page,
        is_over_limit=is_over_limit,
    )


def _is_same_buyer(search: Search, earlier: Candidate) -> bool:
    """Whether more than a street, name or phone number matches: buyers can share those."""
    if search.is_anonymous or search.buyer_at_street is None:
        return not search.is_anonymous
    found = replace(search, buyer_at_street=None).read(lock=False)
    return any(each.checkout_id == earlier.checkout_id for each in found)
