"""Actions check their own preconditions, whatever their entry point has checked."""

from types import SimpleNamespace

import pytest
from django.db import transaction
from django.utils import timezone

from orders.buyers.consents import VaultUnavailable, vault_of
from orders.checkouts.quoter import MAX_QUOTES, CheckoutInProgress, Quoter
from orders.errors import Invalid, NotFound
from orders.models import Merchant, OrphanCharge, Store
from orders.payments.modify import order_of
from orders.payments.orphans import OrphanNotHeld, get_held_orphan, release_orphan
from orders.payments.submit import SubmittedInsideTransaction, submit
from orders.refunds.assign_amount import InvalidTransition, ItemChoice, assign_amount
from orders.refunds.refund_from_store import _check_limit
from orders.refunds.reject_refund import reject_refund
from orders.refunds.set_refund_limit import set_refund_limit
from orders.refunds.store_questions import AnswersNeeded, Question, require_answers
from tests.idempotency.rows import a_claim
from tests.orders.admin.conftest import refund_request_by
from tests.orders.models.orphan_charges import an_orphan_charge
from tests.orders.models.rows import a_merchant, an_operation, an_order
from tests.orders.stores.test_sync import connect
from tests.orders.stores.woocommerce.samples import cart
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import stop_calling
from tests.support.shops.users import staff_of


def claim_of(merchant_id, subject=""):
    return a_claim(
        merchant=merchant_id, subject=subject, actor="staff:finance", route="refund_order"
    )


def test_another_merchants_order_is_not_found():
    order = an_order()

    with transaction.atomic():
        assert order_of(claim_of(order.merchant_id, order.id)) == order
        with pytest.raises(NotFound):
            order_of(claim_of(a_merchant().id, order.id))


def test_another_merchants_refund_request_cannot_be_rejected(acme):
    request = refund_request_by(staff_of("support"), acme.bought())

    with pytest.raises(NotFound):
        reject_refund(request_id=request.id, claim=claim_of("rival"), note="", now=timezone.now())


def test_nothing_is_sent_inside_a_transaction():
    intent = SimpleNamespace(operation=an_operation(), handler=None)

    with transaction.atomic(), pytest.raises(SubmittedInsideTransaction):
        submit(intent, actor="system:tests")


def test_an_unknown_merchant_gets_no_refund_limit():
    with pytest.raises(NotFound):
        set_refund_limit(
            merchant_id="gone", currency="usd", amount=1, claim=claim_of("gone"), now=timezone.now()
        )


def test_an_outdated_assignment_is_refused(acme):
    with pytest.raises(InvalidTransition, match="has changed"):
        assign_amount(
            claim=claim_of(acme.id, acme.bought()),
            refund="",
            items=ItemChoice(quantities={0: 1}),
            despite_shortfall=False,
            expected_unassigned=500,
            now=timezone.now(),
        )


def test_a_handler_without_a_vault_saves_no_method(stripe):
    merchant = Merchant.objects.get(id=open_shop("acme", handlers=("shop_pay",)).id)

    with pytest.raises(VaultUnavailable):
        vault_of("shop_pay", merchant)


def test_a_request_stops_quoting_a_cart_that_keeps_changing(acme, woo):
    connect(acme, woo)
    merchant, quoter = Merchant.objects.get(id=acme.id), Quoter(timeout=60)
    for quantity in range(1, MAX_QUOTES + 1):
        quoter.fetch(merchant.store, cart({"MUG": quantity}), timezone.now())
    stop_calling(Store.objects.all())

    with pytest.raises(CheckoutInProgress):
        quoter.quote(merchant, cart({"MUG": MAX_QUOTES + 1}))


class TestAStoresRefund:
    @pytest.mark.parametrize("answers", [[], ["other"], ["kept", "returned"]])
    def test_needs_exactly_one_answer(self, answers):
        order, questions = an_order(), [Question("The mug?", {"kept": "", "returned": ""})]
        require_answers(order, questions, ["kept"])

        with pytest.raises(AnswersNeeded):
            require_answers(order, questions, answers)

    def test_cannot_exceed_the_rest_of_a_line(self):
        order = an_order()
        _check_limit(order, "Mug", 500, 500)

        with pytest.raises(Invalid, match="of Mug is left to refund"):
            _check_limit(order, "Mug", 600, 500)


class TestAReleasedCharge:
    @pytest.fixture
    def orphan(self):
        orphan = an_orphan_charge()
        OrphanCharge.objects.filter(id=orphan.id).update(released_at=timezone.now())
        return orphan

    def test_gets_no_order(self, orphan):
        with pytest.raises(OrphanNotHeld):
            get_held_orphan(merchant_id=orphan.merchant_id, orphan_id=orphan.id)

    @pytest.mark.parametrize(("reason", "error"), [(" ", Invalid), ("Refunded", OrphanNotHeld)])
    def test_is_not_released_again(self, orphan, reason, error):
        claim = claim_of(orphan.merchant_id)

        with pytest.raises(error):
            release_orphan(orphan_id=orphan.id, claim=claim, reason=reason, now=timezone.now())
