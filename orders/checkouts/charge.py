"""The charge for a checkout: the rows it locks, the rules it checks and the request it plans."""

from __future__ import annotations

from dataclasses import asdict, dataclass, field
from typing import Any

from django.conf import settings

from idempotency.claims import ClaimedKey, unused_key
from idempotency.guarded import NeedsLocks
from idempotency.responses import Claim
from idempotency.rows import Rows
from orders.checkouts.approved_payment import lock_approved_method
from orders.checkouts.completions import Completion
from orders.checkouts.guest_holds import with_guest_limit
from orders.checkouts.offers import Offer, accept_offer, new_quoter, read_offer, withdraw_quote
from orders.checkouts.quoter import Quoter
from orders.checkouts.repeats import RepeatedPurchase, check_repeat, keep_email
from orders.checkouts.saved_payment import BuyerRequired, code_error, unapproved_reason
from orders.checkouts.sealed_carts import seal
from orders.checkouts.seen_totals import TotalSnapshot, mark_seen
from orders.checkouts.terms import check_expected_total
from orders.checkouts.unlocked_checkout import read_unlocked_checkout
from orders.core import access, locks
from orders.core.charge_details import Payment, describe
from orders.core.checkouts import read_checkout
from orders.core.rules.checkout_rules import (
    PASSED,
    CheckoutSnapshot,
    paid_before_change,
    reject_second_payment,
    require_open,
    require_own_cart,
    require_supported_payment,
)
from orders.core.rules.decline_limits import check_decline_limits
from orders.core.rules.mandate_rules import Spend, check_mandate_present, why_unusable
from orders.core.spending.mandate_requirement import is_enforced
from orders.errors import ServiceError
from orders.handlers.registry import capabilities_of
from orders.models import CheckoutSession, Mandate, Operation
from orders.models.orders import Order, derive_order_id
from orders.payments.effects.merchant_orders import paid_by_another
from orders.payments.orphans import (
    may_be_paid_already,
    no_such_checkout,
)
from orders.payments.outcomes.hand_offs import new_link
from orders.payments.plans import AttemptContext, Plan, UnlockedRead
from orders.payments.retries import keys
from orders.stores.quotes import load_messages


class NothingToCharge(Exception):
    """The checkout's total is zero, so it is completed without its payment."""


class NeedsRecovery(Exception):
    """The provider may already hold this payment; see `orders.checkouts.recover_charge`."""

    def __init__(self, earlier: Operation | None = None) -> None:
        super().__init__()
        self.late_charge = earlier if earlier and earlier.contradicted_by else None


@dataclass(frozen=True, kw_only=True)
class ChargeSnapshot:
    """The state that a charge is decided on.

    `earlier` is the previous attempt under the same key. `paid_by` is another checkout that pays
    for the same order in the merchant's store.
    """

    actor: str
    checkout: CheckoutSnapshot
    planned_order_id: str
    earlier: Operation | None
    paid_by: CheckoutSnapshot | None
    hand_off_url: str = ""
    needs_recovery: bool = False
    mandate: Mandate | None = None
    offer: Offer | None = None
    blocking_error: ServiceError | None = None  # to a payment with a saved method


@dataclass(frozen=True, kw_only=True)
class Charge(Completion):
    """A request to pay for an open checkout."""

    payment: Payment
    agent_wait: float = 0.0  # seconds until the caller's decline limit allows a new attempt
    quoter: Quoter = field(default_factory=new_quoter)

    def read_unlocked(
        self, claim: Claim, operation_id: str
    ) -> UnlockedRead[ChargeSnapshot] | ClaimedKey:
        """Read an ordinary purchase without locks. Raises `NeedsLocks` for any other."""
        if self.agent_wait:
            raise NeedsLocks("declined")
        if self.purchaser.repeat_of or self.payment.is_approved:
            raise NeedsLocks("confirmed")
        found = read_unlocked_checkout(
            claim, handler=self.payment.handler, mandate_id=self.mandate_id
        )
        if isinstance(found, ClaimedKey):
            return found
        key = unused_key(claim, operation_id=operation_id, now=found.read_at)
        context = AttemptContext(
            claim=claim, key=key, operation_id=operation_id, mandate=found.mandate
        )
        checkout = access.visible_checkout(found.checkout, actor=claim.actor)
        offer = self._read_offer(checkout, lock=False)
        snapshot = ChargeSnapshot(
            actor=claim.actor,
            checkout=CheckoutSnapshot(checkout=checkout),
            planned_order_id=_planned_order_id(context),
            earlier=None,
            paid_by=None,
            hand_off_url=self._hand_off_url(claim),
            mandate=found.mandate,
            offer=offer,
            blocking_error=self._saved_method_error(context, checkout, offer),
        )
        return UnlockedRead(
            context=context, snapshot=snapshot, guard=found.guard(snapshot.planned_order_id)
        )

    def read(self, context: AttemptContext) -> ChargeSnapshot:
        """Lock the checkout and read its state.

        Raises:
            NotFound, NothingToCharge, StoreNotReached, CheckoutNotReady, KeyReused
            CheckoutInProgress: the checkout was paid for and then lost in a restore.
        """
        claim, earlier = context.claim, context.earlier
        planned_order_id = earlier.planned_order_id if earlier else _planned_order_id(context)
        blocking_error: ServiceError | None = None
        if self.payment.is_approved:  # a budget is locked before a checkout
            blocking_error = lock_approved_method(
                self._consent_id(context), merchant_id=claim.merchant, actor=claim.actor
            )
        locked = locks.checkout_to_pay(
            merchant_id=claim.merchant,
            checkout_id=claim.subject,
            planned_order_id=planned_order_id,
            handler=self.payment.handler,
        )
        if locked is None:
            raise no_such_checkout(claim)
        checkout = access.visible_checkout(locked.checkout, actor=claim.actor)
        if earlier:
            _require_unchanged_cart(earlier, checkout)
        needs_recovery = may_be_paid_already(context, locked)
        if not checkout.amount_total and not (checkout.pricing and needs_recovery):
            raise NothingToCharge
        if locked.is_order_id_taken:
            planned_order_id = _free_order_id(context)
        is_open = checkout.status == CheckoutSession.Status.OPEN
        paid_by = paid_by_another(checkout) if is_open else None
        offer = None if needs_recovery else self._read_offer(checkout)
        return ChargeSnapshot(
            actor=claim.actor,
            checkout=read_checkout(checkout),
            planned_order_id=planned_order_id,
            earlier=earlier,
            paid_by=read_checkout(paid_by) if paid_by else None,
            hand_off_url=self._hand_off_url(claim),
            needs_recovery=needs_recovery,
            mandate=context.mandate,
            offer=offer,
            blocking_error=blocking_error or self._saved_method_error(context, checkout, offer),
        )

    def _hand_off_url(self, claim: Claim) -> str:
        base_url = self.base_url or settings.SARVEX_URL
        return new_link(claim, base_url=base_url) if self.payment.return_url else ""

    def _saved_method_error(
        self, context: AttemptContext, checkout: CheckoutSession, offer: Offer | None
    ) -> ServiceError | None:
        if not self.payment.is_saved or self.payment.is_approved:
            return None
        actor, mandate = context.claim.actor, context.mandate
        if mandate and (stopped := why_unusable(mandate, now=context.key.snapshot_at)):
            return stopped
        reason = unapproved_reason(
            checkout, self._consent_id(context), actor=actor, mandate=mandate, buyer=self.buyer
        )
        if reason:
            return BuyerRequired(reason)
        # A quote for another email leaves out the codes that were rejected before.
        current = offer.dated.quote.messages if offer else ()
        return code_error([*current, *load_messages(checkout.pricing)])

    def _consent_id(self, context: AttemptContext) -> str:
        """A retry repeats the first attempt's request, and so charges that attempt's method."""
        sent = context.earlier.handler_request if context.earlier else {}
        return str(sent.get("consent", self.payment.consent_id))

    def _read_offer(self, checkout: CheckoutSession, *, lock: bool = True) -> Offer | None:
        offer = read_offer(checkout, self.quoter, buyer=self.buyer, lock=lock, now=self.now)
        if offer is None or self.purchaser.account_id:
            return offer
        return with_guest_limit(offer, checkout, self.payment)

    def decide(self, snapshot: ChargeSnapshot) -> Plan:
        """Check the rules, move the checkout to `completing` and plan the charge.

        Raises:
            NeedsRecovery, CheckoutAlreadyCompleted, CheckoutCanceled, CheckoutExpired,
            CheckoutInProgress, MerchantOrderAlreadyPaid, AmountChanged, Invalid,
            MandateRequired, MandateNotOwned, OutOfStock, CheckoutNotReady, CartNotOwned,
            RateLimited, RepeatedPurchase
        """
        if snapshot.needs_recovery:
            raise NeedsRecovery(snapshot.earlier)
        checkout = snapshot.checkout.checkout
        require_open(snapshot.checkout, actor=snapshot.actor, now=self.now)
        require_own_cart(checkout, actor=snapshot.actor)
        # An earlier attempt under this key was accepted for the same cart, and may have paid.
        last_seen = TotalSnapshot.of(checkout) if snapshot.earlier else self.last_seen
        check_expected_total(
            checkout, actor=snapshot.actor, expected=self.expected_amount_total, seen=last_seen
        )
        if snapshot.blocking_error:
            raise snapshot.blocking_error
        require_supported_payment(checkout, self.payment)
        reject_second_payment(checkout, snapshot.paid_by, actor=snapshot.actor)
        is_required = self.requires_mandate or is_enforced(checkout.merchant, snapshot.actor)
        is_waived = is_required and self._waives_mandate(snapshot.earlier)
        if not is_waived:
            check_mandate_present(self.mandate_id, snapshot.mandate, is_required=is_required)
        if snapshot.earlier is None:
            check_decline_limits(checkout, agent_wait=self.agent_wait, now=self.now)
        try:
            holds = accept_offer(checkout, snapshot.offer) if snapshot.offer else []
        finally:
            # The buyer is locked after the stock, but this error wins: the earlier purchase may be
            # what took the last unit. A late charge has moved its money already.
            if not (snapshot.earlier and snapshot.earlier.contradicted_by):
                checkout.repeat_of = check_repeat(
                    checkout, self.purchaser, actor=snapshot.actor, buyer=self.buyer, now=self.now
                )
        if not self.payment.browser:  # the agent has not seen the buyer's page
            mark_seen(checkout, actor=snapshot.actor)
        checkout.set_mandate(snapshot.actor, self.mandate_id)
        checkout.begin()
        checkout.pays_merchant_order = checkout.exclusive_order_id
        return self._plan(
            snapshot, holds, needs_challenge=is_waived and not self.payment.is_signed_in
        )

    def _waives_mandate(self, earlier: Operation | None) -> bool:
        """A retry repeats the first attempt's request, which may not have asked for a challenge."""
        sent = earlier.handler_request if earlier else {}
        has_proof = self.payment.is_signed_in or not sent or "needs_challenge" in sent
        return self.payment.is_buyer_verified and has_proof

    def _plan(
        self, snapshot: ChargeSnapshot, holds: Rows, *, needs_challenge: bool = False
    ) -> Plan:
        checkout = snapshot.checkout.checkout
        # A lost charge stays with its provider, even if the retry names another one.
        handler = snapshot.earlier.handler if snapshot.earlier else self.payment.handler
        room = capabilities_of(handler).max_sealed_cart_length
        details = {
            "sealed_cart": seal(checkout, self.buyer or {}, max_length=room),
            "buyer": self.buyer and checkout.buyer | self.buyer,
            "method": self.payment.method,
            "return_url": self.payment.return_url,
            "hand_off_url": snapshot.hand_off_url,
            "description": describe(checkout, snapshot.planned_order_id),
            "checkout_version": checkout.version,
            "order_reference": checkout.merchant_order_id or snapshot.planned_order_id,
            "browser": self.payment.browser and asdict(self.payment.browser),
            "needs_challenge": needs_challenge,
            "signed_in": self.payment.approves_address,
            "account": self.purchaser.account_id,
            "consent": self.payment.consent_id,
            "customer": self.payment.customer,
            "saved_method": self.payment.is_saved,
        }
        request: dict[str, Any] = {"token": self.payment.token}
        request |= {name: value for name, value in details.items() if value}
        if self.payment.is_default_address is not None:
            request["default_address"] = self.payment.is_default_address
        if snapshot.earlier and snapshot.earlier.handler_request:
            # A provider rejects a key whose parameters change, also across an upgrade.
            request = snapshot.earlier.handler_request
        return Plan(
            type=Operation.Type.CHARGE,
            amount=checkout.amount_total,
            handler=handler,
            handler_request=request,
            checkout=checkout,
            planned_order_id=snapshot.planned_order_id,
            preconditions=PASSED,
            changed=[checkout, *holds],
            earlier=snapshot.earlier,
            mandate=snapshot.mandate,
            spend=Spend(skus=checkout.skus) if snapshot.mandate else None,
        )

    def note(self, claim: Claim, error: ServiceError) -> None:
        """Record a state conflict in the audit log."""
        withdraw_quote(claim, error, self.quoter)
        email = (self.buyer or {}).get("email")
        if isinstance(error, RepeatedPurchase) and email and not self.purchaser.is_on_page:
            keep_email(claim, email)
        keys.record_checkout_rejection(
            claim,
            error,
            mutation_type="create",
            order_id=error.extra_fields.get("order_id") or "",
            now=self.now,
        )


def _require_unchanged_cart(earlier: Operation, checkout: CheckoutSession) -> None:
    """Keep a key, and any payment made under it, with the cart that it was first used for."""
    if earlier.handler_request.get("checkout_version", checkout.version) == checkout.version:
        return
    if earlier.contradicted_by:
        raise paid_before_change(earlier.contradicted_by)
    raise keys.KeyReused(
        "This idempotency key was used before the checkout was changed. Nothing was charged. Use a"
        " new key to pay for the changed checkout."
    )


def _planned_order_id(context: AttemptContext, *, salt: int = 0) -> str:
    return derive_order_id(
        claimed_at=context.key.first_seen_at,
        merchant=context.claim.merchant,
        key=context.claim.key,
        generation=context.key.generation,
        salt=salt,
    )


def _free_order_id(context: AttemptContext) -> str:
    """Return the first derived id that no order has; found before the provider is asked."""
    salt = 1
    while Order.objects.filter(id=_planned_order_id(context, salt=salt)).exists():
        salt += 1
    return _planned_order_id(context, salt=salt)
