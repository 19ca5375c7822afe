"""Decide whether a link can pay for its checkout, as which actor, and with which handlers."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime

from django.http import HttpRequest
from django.utils.functional import cached_property

from audit.snapshot import consistent_snapshot
from idempotency.responses import Claim
from orders.api.buyer.payment.tickets import Ticket
from orders.api.protocols.calls import Call
from orders.api.protocols.shops import shop_of
from orders.base.actor_names import connection_id_of
from orders.base.emails import is_same_email
from orders.checkouts.approved_payment import is_approvable
from orders.checkouts.delivery import lacks_recipient
from orders.checkouts.guest_carts import is_movable
from orders.checkouts.saved_payment import Approval, read_saved_payment
from orders.checkouts.terms import default_mandate
from orders.core.access import Principal
from orders.core.buyers.buyer_links import BuyerLink
from orders.core.buyers.connection_buyers import buyer_id_of
from orders.core.buyers.rejected_taps import is_tap_stopped
from orders.core.charge_details import Payment, order_details, shipping_details
from orders.core.live_actors import live_actors
from orders.core.rules.checkout_rules import require_supported_payment
from orders.core.spending.mandate_requirement import is_required
from orders.errors import Invalid
from orders.handlers.payment_forms import CardForm, PaymentForm, Visit
from orders.handlers.registry import default_method_of
from orders.merchants.providers import modes_of
from orders.models import ApiKey, Buyer, CheckoutSession, Connection, Consent, Operation
from orders.platforms.payment_settings import payment_forms_of
from orders.purchases.buyer_status import BuyerStatus, buyer_status

PLATFORM = "Buyer's page"


@dataclass(frozen=True, kw_only=True)
class OpenPurchase:
    """A checkout that its buyer can pay now. The first of `forms` is the default.

    There are none while the total cannot be charged, but the buyer can still change the delivery.
    """

    checkout: CheckoutSession
    status: BuyerStatus
    principal: Principal
    forms: dict[str, PaymentForm]
    signed_in: Buyer | None = None  # in this browser
    buyer: Buyer | None = None  # the same, unless the order's email says that another person pays
    opened_carts: Sequence[str] = ()  # in this browser
    offered: Connection | None = None  # on a guest's link: the signed-in buyer's assistant

    @cached_property
    def is_changeable(self) -> bool:
        checkout = self.checkout
        is_locked = checkout.is_merchant_owned and self.principal.is_agent
        return checkout.pricing is not None and not is_locked and not checkout.orders.exists()

    @property
    def offers_own_cart(self) -> bool:
        """Whether a person other than the assistant's can move the items to a guest cart."""
        checkout, principal = self.checkout, self.principal
        return (
            self.is_changeable
            and principal.is_agent
            and is_movable(checkout, actor=principal.actor)
            and shop_of(checkout.merchant_id).accepts_guests
        )

    @property
    def needs_recipient(self) -> bool:
        return lacks_recipient(self.checkout)

    @cached_property
    def connection(self) -> Connection | None:
        """The connected assistant whose link it is, or that the cart can join."""
        connections = Connection.objects.select_related("buyer")
        connection_id = connection_id_of(self.principal.actor)
        return connections.get(id=connection_id) if connection_id else self.offered

    @cached_property
    def approval(self) -> Approval | None:
        """The consent of the newest budget of the link's assistant, even if it has ended."""
        checkout, actor = self.checkout, self.principal.actor
        can_apply = checkout.amount_total and connection_id_of(actor)
        return read_saved_payment(checkout, actor).approval if can_apply else None

    @cached_property
    def saved_method(self) -> Consent | None:
        """The consent whose method is usable, at one of the page's providers."""
        consent = self.approval.consent if self.approval else None
        if consent is None or consent.handler not in self.forms:
            return None
        return consent if is_approvable(consent, self.checkout.merchant) else None

    @cached_property
    def tap(self) -> Consent | None:
        """The consent whose method its buyer can pay with here, once they are signed in."""
        consent = self.saved_method
        if consent is None or not self.forms[consent.handler].offers_tap:
            return None
        return None if is_tap_stopped(consent, self.checkout.merchant_id) else consent

    @cached_property
    def last_attempt(self) -> Operation | None:
        """The latest payment that began on the page."""
        attempts = self.checkout.operations.filter(handler_request__has_key="browser")
        return attempts.order_by("created_at").last()

    @property
    def account_id(self) -> str:
        """The signed-in buyer's id, unless the link is that of another buyer's assistant."""
        buyer = self.buyer
        return buyer.id if buyer and buyer_id_of(self.principal.actor) in ("", buyer.id) else ""

    @property
    def other_account(self) -> Buyer | None:
        """The signed-in buyer, if another person is paying."""
        return None if self.buyer else self.signed_in

    @property
    def fixed_email(self) -> str:
        """The email that the merchant has set; empty if the buyer can choose it."""
        return "" if self.is_changeable else self.checkout.buyer.get("email", "")

    def has_other_email(self, entered: str = "") -> bool:
        """Whether the cart's email, or the one entered to pay, is not the signed-in buyer's."""
        emails = filter(None, [self.checkout.buyer.get("email"), entered])
        return any(self.buyer and not is_same_email(each, self.buyer.email) for each in emails)

    def visit(self, ticket: Ticket, *, email: str = "", saves_method: bool = False) -> Visit:
        checkout = self.checkout
        buyer = checkout.buyer | ({"email": email} if email else {})
        return Visit(
            id=ticket.id,
            opened_at=ticket.issued_at,
            merchant_name=checkout.merchant.name,
            amount=checkout.amount_total,
            currency=checkout.currency,
            capture=checkout.capture == CheckoutSession.Capture.AUTOMATIC,
            order=order_details(checkout, buyer, checkout.merchant_order_id or checkout.id),
            shipping=shipping_details(checkout, buyer),
            wants_challenge=saves_method or self.principal.requires_mandate,
            saves_method=saves_method,
        )

    def claim(self, request: HttpRequest, route: str, key: str = "") -> Claim:
        return page_claim(request, self.principal, route, key=key, checkout_id=self.checkout.id)


def page_claim(
    request: HttpRequest, principal: Principal, route: str, *, key: str, checkout_id: str = ""
) -> Claim:
    """Return a claim in the principal's name, with a key that no API client can use."""
    call = Call(
        request=request,
        principal=principal,
        protocol="buyer",
        platform=PLATFORM,
        render=lambda _: {},
        sent_key=key,
        key_scope=checkout_id,
    )
    return call.claim(route, checkout_id)


def read_open_purchase(link: BuyerLink, *, now: datetime) -> OpenPurchase | None:
    """Return None if the link can only show the purchase."""
    with consistent_snapshot():
        checkouts = CheckoutSession.objects.select_related("merchant")
        checkout = checkouts.filter(id=link.checkout_id, status=CheckoutSession.Status.OPEN).first()
        if checkout is None or not (status := buyer_status(checkout, link, now=now)).is_open:
            return None
    principal = _principal(checkout, link)
    if principal is None or checkout.belongs_to_other_agent(principal.actor):
        return None
    forms = _forms(checkout, principal)
    awaits_total = not forms and _awaits_total(checkout)
    if principal.requires_mandate:  # the other forms pay under the mandate, so they come last
        verified = {name: form for name, form in forms.items() if form.verifies_entry}
        # An assistant's buyer can sign in, and then pays outside any mandate.
        is_usable = connection_id_of(principal.actor) or default_mandate(
            checkout, principal, now=now
        )
        forms = verified | (forms if is_usable else {})
    if checkout.amount_total and not (forms or awaits_total):
        return None
    return OpenPurchase(checkout=checkout, status=status, principal=principal, forms=forms)


def _awaits_total(checkout: CheckoutSession) -> bool:
    """Whether another address or delivery option may lead to a total that the page can charge."""
    has_error = any(
        message["type"] == "error" and message["field"].startswith(("shipping_", "amount_total"))
        for message in (checkout.pricing or {}).get("messages", ())
    )
    return has_error and shop_of(checkout.merchant_id).accepts_buyer_payments


def _principal(checkout: CheckoutSession, link: BuyerLink) -> Principal | None:
    """Return the link's actor, while that actor can still complete checkouts."""
    merchant = checkout.merchant
    owner = checkout.pricing["agent"] if checkout.pricing else ""
    actor = next(filter(link.is_for, live_actors(merchant.id, including=owner)), None)
    if actor is None:
        return None
    role, _, name = actor.partition(":")
    return Principal(
        merchant_id=merchant.id,
        role=role,
        actor=actor,
        api_key_id=0,
        requires_mandate=role == ApiKey.Role.AGENT and is_required(merchant, name),
    )


def _forms(checkout: CheckoutSession, principal: Principal) -> dict[str, PaymentForm]:
    merchant = checkout.merchant
    is_test_purchase = principal.is_member and checkout.pricing is None  # a link has store prices
    offered = modes_of(merchant).test if is_test_purchase else shop_of(merchant.id).handlers
    usable = []
    for name, form in payment_forms_of(merchant).items():
        with suppress(Invalid):
            payment = Payment(handler=name, token="", method=default_method_of(name))
            require_supported_payment(checkout, payment)
            if name in offered:
                usable.append((name, form))
    usable.sort(key=lambda item: (not isinstance(item[1], CardForm), not item[1].verifies_entry))
    return dict(usable)
