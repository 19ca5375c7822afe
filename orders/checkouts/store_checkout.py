"""Create and change checkouts that the merchant's store prices."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import asdict, replace
from datetime import datetime, timedelta
from typing import Any

from django.conf import settings

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows
from idempotency.statements import fetch_row
from orders.base.actor_names import USER_SUFFIX, is_guest
from orders.base.locales import requested_locale
from orders.checkouts import pricing
from orders.checkouts.chargeable_totals import total_message
from orders.checkouts.contact_details import check_contact
from orders.checkouts.create_checkout import (
    DEFAULT_LIFETIME,
    KEY_IS_USED,
    insert_unlocked,
    open_checkout,
    require_chargeable,
)
from orders.checkouts.delivery import equal_option, store_cart
from orders.checkouts.limited_codes import quote_cart
from orders.checkouts.quoter import Quoter
from orders.checkouts.repeats import record_page_changes, with_repeat_warning
from orders.checkouts.seen_totals import mark_seen, seen_totals
from orders.core import access, audit_entries
from orders.core.checkouts import current_checkout_document, read_checkout, with_buyer_url
from orders.core.responses import CheckoutResponder, success_response
from orders.core.rules.checkout_rules import CartNotOwned, require_open
from orders.core.rules.restore_rules import reject_if_may_be_paid
from orders.errors import Invalid, NotFound, ServiceError
from orders.models import CheckoutSession, Merchant
from orders.models.compiled import column_list, next_object
from orders.payments.retries import keys
from orders.payments.retries.keys import Change
from orders.stores.base import UnknownProducts
from orders.stores.catalogue.snapshots import SNAPSHOT, Snapshot, load_snapshot, parameters_for
from orders.stores.feeds.short_ids import with_full_skus
from orders.stores.quotes import Cart, Quote, dump_codes

# The protocols' own copies of the buyer and address, in `client_data`.
CLIENT_CONTACTS = ("buyer", "fulfillment_details", "shipping")
# A change to one of these makes a new version of the checkout.
VERSIONED = (
    "line_items",
    "amount_total",
    "shipping_amount",
    "tax_amount",
    "discount_amount",
    "shipping_address",
    "buyer",
)

_MERCHANT_DEFERRED = tuple(
    field.attname
    for field in Merchant._meta.concrete_fields
    if field.attname not in ("id", "currency", "store_id")
)
_READ = f"""
SELECT {column_list(Merchant, "m", defer=_MERCHANT_DEFERRED)}, {SNAPSHOT} FROM orders_merchant AS m
WHERE m.id = $4 AND m.store_id IS NULL AND NOT {KEY_IS_USED.format(merchant="m.id", key="$5")}
"""  # noqa: S608 (only constants are inserted)


def create_store_checkout(
    *,
    claim: Claim,
    fields: Mapping[str, Any],
    respond: CheckoutResponder | None = None,
    base_url: str = "",
    by_agent: bool = False,
    now: datetime,
) -> ActionResponse:
    """Open a checkout at the store's prices; 201 with the session. `fields` are the API's.

    A retry under the same key gets the first response without another call to the store.
    With `by_agent`, it is an agent's cart even if the agent uses a merchant's key.

    Raises:
        Invalid: an unknown SKU, another currency than the store's, or an unchargeable total.
        StoreNotReached, KeyReused
    """
    fields = with_full_skus(claim.merchant, fields)
    cart = pricing.changed_cart(Cart(items=()), fields)

    def create(merchant: Merchant, quoter: Quoter) -> Change:
        checkout = CheckoutSession(
            merchant=merchant,
            currency=fields.get("currency", ""),
            capture=fields.get("capture", CheckoutSession.Capture.AUTOMATIC),
            metadata=fields.get("metadata", {}),
            note=fields.get("note") or "",
            provider_customers=fields.get("provider_customers", {}),
            expires_at=now + timedelta(seconds=fields.get("expires_in", DEFAULT_LIFETIME)),
            client_data=fields.get("client_data"),
            locale=requested_locale(fields.get("locale") or ""),
            success_url=fields.get("success_url", ""),
            version=1,
        )
        if merchant.store_id and checkout.merchant_order_id:
            message = "The store assigns the order number, so merchant_order_id cannot be set."
            raise Invalid(message, errors={"metadata": [message]})
        _price(checkout, cart, fields, actor=claim.actor, quoter=quoter)
        _assign(checkout, claim.actor)
        if checkout.pricing and by_agent and not checkout.pricing["agent"]:
            checkout.pricing["by_agent"] = True
        if checkout.pricing and is_guest(claim.actor):
            checkout.pricing["is_prunable"] = True  # see `orders.erasure.abandoned_carts`
        if checkout.pricing and claim.actor.endswith(USER_SUFFIX):
            checkout.pricing["link_creator"] = claim.actor
        mark_seen(checkout, actor=claim.actor)
        return open_checkout(claim, checkout, respond=respond, base_url=base_url, now=now)

    # Without a row, the key has been used or a remote store sets the prices.
    if row := fetch_row(_READ, [*parameters_for(store_cart(cart)), claim.merchant, claim.key]):
        merchant = next_object(Merchant, iter(row), defer=_MERCHANT_DEFERRED)
        quoter = _quoter(load_snapshot(row[-1], currency=merchant.currency))
        with suppress(
            ServiceError
        ):  # a duplicate may have succeeded, so decide again under the key
            if response := insert_unlocked(claim, create(merchant, quoter), now=now):
                return response
    quoter = _quoter()
    return keys.respond_once(
        claim, lambda _: create(Merchant.objects.get(id=claim.merchant), quoter), now=now
    )


def update_checkout(
    *,
    claim: Claim,
    changes: Mapping[str, Any] | Callable[[CheckoutSession], Mapping[str, Any]],
    respond: CheckoutResponder | None = None,
    base_url: str = "",
    by_buyer: bool = False,
    is_seen: bool = True,
    now: datetime,
) -> ActionResponse:
    """Replace the given fields of an open checkout and price it again; 200 with the session.

    Without changes it only applies the store's current prices. Nothing else changes a price.
    A note alone keeps the price. A merchant can change it even if it has set the prices.
    After a change `by_buyer`, the claim's actor must read the checkout before it can pay.
    Pass changes that depend on the checkout as a function, which gets it under its lock.
    Without `is_seen`, the response does not count as giving the actor the new total.

    Raises:
        NotFound: also for another agent's checkout.
        Invalid: the merchant set the prices, or as for `create_store_checkout`.
        CheckoutAlreadyCompleted, CheckoutInProgress, CheckoutCanceled, CheckoutExpired,
        ClosedAfterRestore, CartNotOwned, StoreNotReached, KeyReused
    """
    requested, quoter = changes, _quoter()
    is_merchant = not (by_buyer or claim.actor.startswith("agent:"))
    is_merchants_note = is_merchant and not callable(changes) and changes.keys() == {"note"}

    def update(key: ClaimedKey | None) -> Change:
        checkout = _lock_changeable(claim, needs_pricing=not is_merchants_note, now=now)
        changes = with_full_skus(
            claim.merchant, requested(checkout) if callable(requested) else requested
        )
        before = _terms(checkout, claim.actor)
        checkout.note = changes.get("note", checkout.note) or ""
        if changes.keys() != {"note"}:
            _change_cart(checkout, changes, actor=claim.actor, quoter=quoter, by_buyer=by_buyer)
        rows: Rows = [checkout]
        if checkout.pricing and _terms(checkout, claim.actor) != before:
            checkout.version += 1
            if by_buyer and changes:
                typed = {"buyer_version": checkout.version, "is_shared": False}
                checkout.pricing = checkout.pricing | typed
            elif not checkout.pricing["agent"]:  # the merchant's, so all its agents can read it
                checkout.pricing = checkout.pricing | {"is_shared": True}
            _assign(checkout, claim.actor)
            checkout.queue_for_indexing()
            entry = audit_entries.of_checkout(
                claim, mutation_type="update_checkout", to_status="open", now=now
            )
            entry.handler_response = {
                "version": checkout.version,
                "amount_total": checkout.amount_total,
                "currency": checkout.currency,
            }
            rows.append(entry)
        if is_seen and not by_buyer:
            mark_seen(checkout, actor=claim.actor)
        if respond:
            response = respond(checkout)
        else:
            document = current_checkout_document(checkout, actor=claim.actor, now=now)
            document = with_repeat_warning(document, checkout, actor=claim.actor, now=now)
            response = success_response(
                with_buyer_url(document, actor=claim.actor, base_url=base_url)
            )
        return Change(rows=rows, response=response, result_id=checkout.id)

    try:
        response = keys.change_once(claim, update, now=now)
    except ServiceError as error:
        keys.record_checkout_rejection(claim, error, mutation_type="update_checkout", now=now)
        raise
    return keys.finish(claim, response, now=now)


def _quoter(snapshot: Snapshot | None = None) -> Quoter:
    return Quoter(timeout=settings.SARVEX_PROVIDER_TIMEOUT.total_seconds(), snapshot=snapshot)


def _lock_changeable(claim: Claim, *, needs_pricing: bool, now: datetime) -> CheckoutSession:
    """Return the locked checkout, if the claim's actor may change it now."""
    checkout = access.locked_checkout(claim)
    if needs_pricing and checkout.pricing is None:
        raise Invalid(
            "The merchant set this checkout's prices, so it cannot be changed. Create a new one."
        )
    if checkout.belongs_to_other_agent(claim.actor):
        raise NotFound("No such checkout.")
    if checkout.is_merchant_owned and claim.actor.startswith("agent:"):
        raise CartNotOwned(
            "This checkout is for the merchant's own order or customer, so only an API key with"
            " the merchant role can change it."
        )
    require_open(read_checkout(checkout), actor=claim.actor, now=now)
    reject_if_may_be_paid(checkout)
    if checkout.orders.exists():  # whose amounts and quote are read from it
        raise Invalid("This checkout has had an order, so it cannot be changed. Create a new one.")
    return checkout


def _change_cart(
    checkout: CheckoutSession,
    changes: Mapping[str, Any],
    *,
    actor: str,
    quoter: Quoter,
    by_buyer: bool,
) -> None:
    previous = pricing.cart_of(checkout)
    cart = pricing.changed_cart(previous, changes)
    _price(checkout, cart, changes, actor=actor, quoter=quoter, by_buyer=by_buyer)
    record_page_changes(checkout, email=previous.email, address=previous.address, is_typed=by_buyer)
    checkout.locale = requested_locale(changes.get("locale", checkout.locale) or "")
    if by_buyer:
        _forget_replaced_contacts(checkout, changes)
    elif changes.keys() - {"locale", "note"}:  # earlier data may describe what was just replaced
        checkout.client_data = changes.get("client_data")


def _forget_replaced_contacts(checkout: CheckoutSession, changes: Mapping[str, Any]) -> None:
    if checkout.client_data and changes.keys() & {"buyer", "shipping_address"}:
        checkout.client_data = {
            protocol: {name: value for name, value in kept.items() if name not in CLIENT_CONTACTS}
            for protocol, kept in checkout.client_data.items()
        }


def _assign(checkout: CheckoutSession, actor: str) -> None:
    """Give the cart to the agent that has just chosen its contents."""
    if checkout.pricing is not None and actor.startswith("agent:"):
        checkout.pricing = checkout.pricing | {"agent": actor}


def _terms(checkout: CheckoutSession, actor: str) -> list[Any]:
    """A note counts only on a cart that agents share, so that none pays with another's note."""
    if (cart := checkout.pricing) is None:
        return []
    is_shared = actor.startswith("agent:") and (cart.get("is_shared") or not cart["agent"])
    choices = cart["quote"]["shipping_option"], cart["discount_codes"]
    return [
        *choices,
        checkout.note if is_shared else "",
        *(getattr(checkout, name) for name in VERSIONED),
    ]


def _price(
    checkout: CheckoutSession,
    cart: Cart,
    changes: Mapping[str, Any],
    *,
    actor: str,
    quoter: Quoter,
    by_buyer: bool = False,
) -> None:
    """Set the checkout's cart and amounts from the store's quote for the changed `cart`.

    `by_buyer` keeps an equal delivery option. An agent names its option by id, and gets an error.
    """
    merchant, previous = checkout.merchant, checkout.pricing or {}
    try:
        dated = quote_cart(quoter, merchant, cart, lock=False)
        before = Quote.load(previous["quote"]) if by_buyer else None
        if before and (option := equal_option(cart.shipping_option, before, dated.quote)):
            cart = replace(cart, shipping_option=option)
            dated = quote_cart(quoter, merchant, cart, lock=False)
    except UnknownProducts as error:
        raise _unknown_products(error, changes.get("line_items") or checkout.line_items) from error
    quote = dated.quote
    if checkout.currency not in ("", quote.currency):
        message = f"The store's prices are in {quote.currency}, not in {checkout.currency}."
        raise Invalid(message, errors={"currency": [message]})
    require_chargeable(merchant.id, quote.total, quote.currency)
    totals = seen_totals(checkout)  # before the amounts change
    counts = pricing.stock_counts(quote)
    for name, value in pricing.priced_fields(quote).items():
        setattr(checkout, name, value)
    checkout.currency, checkout.shipping_address = quote.currency, cart.address
    checkout.buyer = changes.get("buyer", checkout.buyer)
    agent = previous.get("agent", "")
    dated = check_contact(dated, checkout, buyer=checkout.buyer, agent=agent or actor)
    current = pricing.pricing_of(
        cart,
        dated,
        store_id=merchant.store_id,
        agent=agent,
        available=dated.available(merchant, counts),
    )
    # Not a part of the quote: a payment is checked against its own provider's limits.
    if unchargeable := total_message(merchant.id, quote):
        current["messages"].append(asdict(unchargeable))
        current["message_codes"] += dump_codes([unchargeable])
    checkout.pricing = previous | current | {"seen_totals": totals}


def _unknown_products(error: UnknownProducts, line_items: list[dict[str, Any]]) -> Invalid:
    errors = {
        f"line_items.{index}.sku": ["The store has no product for sale with this SKU."]
        for index, item in enumerate(line_items)
        if item["sku"] in error.skus
    }
    return Invalid(f"The store does not sell {error}.", errors=errors)
