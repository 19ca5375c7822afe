"""Payouts through PayPal, which are pending at first and cannot be searched for."""

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.errors import Invalid
from orders.handlers import transport
from orders.handlers.payouts import PayoutState
from orders.handlers.paypal import batches as paypal_batches
from orders.merchants.credentials import save_credentials
from orders.models import Merchant
from orders.payouts.reconcile import reconcile_payouts
from orders.payouts.repeat_payout import NotRepeatable, repeat_payout
from orders.reconciliation.possible_verdicts import VerdictConflict
from tests.orders.payouts.steps import look_up, reconcile, resolve, run_recovery, staff_claim
from tests.support.shops.shop import new_key, open_shop
from tests.support.spending.mandates import change_mandate
from tests.support.spending.payouts import connect, new_payee

pytestmark = pytest.mark.slow

SEND = {"method": "POST", "path": "/v1/payments/payouts"}


@pytest.fixture
def payee(paypal_payee):
    return paypal_payee


@pytest.fixture
def shop(payee):
    return payee.shop


def batches(shop):
    return shop.provider().act("list_payouts")["payouts"]


def set_status(shop, status):
    shop.provider().act("set_payout_status", payout=batches(shop)[0]["id"], status=status)


def unknown(payee, fault, reference="INV-1"):
    """Return the id of an operation whose response was lost two minutes ago."""
    payee.shop.provider().fault(fault, **SEND)
    operation_id = payee.pay(reference).json()["id"]
    payee.shop.let_time_pass(120)
    return operation_id


def repeat(shop, operation_id, *, key="", reason="No batch in the dashboard", **options):
    claim = staff_claim(shop, operation_id, key)
    return repeat_payout(
        operation_id=operation_id, claim=claim, reason=reason, now=timezone.now(), **options
    )


class TestPayout:
    @pytest.mark.extended
    def test_is_pending_until_its_item_succeeds(self, shop, payee):
        key = new_key()
        first = payee.pay(key=key)
        assert (first.status, first.json()["waiting_for"]) == (202, "provider")
        assert (payee.statuses(), payee.spent_and_held()) == (["pending"], (0, 2500))

        shop.catch_up()

        assert (payee.statuses(), payee.spent_and_held()) == (["paid"], (2500, 0))
        assert payee.pay(key=key).status == 200
        assert [batch["sender_batch_id"] for batch in batches(shop)] == [first.json()["id"]]

    @pytest.mark.sample("RETURNED-failed-returned-0-202")
    @pytest.mark.parametrize(
        ("item", "status", "reason", "held", "second"),
        [
            ("UNCLAIMED", "pending", "unclaimed", 2500, 409),
            ("ONHOLD", "pending", "onhold", 2500, 409),
            ("FAILED", "failed", "receiver_account_locked", 0, 202),
            ("BLOCKED", "failed", "blocked", 0, 202),
            ("RETURNED", "failed", "returned", 0, 202),
        ],
    )
    def test_follows_its_item(self, shop, payee, item, status, reason, held, second):
        shop.provider().configure(payout_status=item)
        payee.pay()

        shop.catch_up()

        (payout,) = payee.payouts()
        assert (payout["status"], payout["status_reason"]) == (status, reason)
        assert (payee.spent_and_held(), payee.pay().status) == ((0, held), second)

    def test_that_was_never_claimed_is_released_when_it_returns(self, shop, payee):
        shop.provider().configure(payout_status="UNCLAIMED")
        key = new_key()
        payee.pay(key=key)
        shop.catch_up()

        set_status(shop, "RETURNED")
        shop.catch_up()

        assert (payee.spent_and_held(), payee.pay(key=key).status) == ((0, 0), 402)

    @pytest.mark.fast
    @pytest.mark.parametrize("item", ["REFUNDED", "REVERSED", "RETURNED"])
    def test_that_is_returned_after_it_was_paid_counts_as_a_refund(self, shop, payee, item):
        restoring = payee.under_another_mandate(refunds_restore=True)
        restoring.pay()
        shop.catch_up()

        set_status(shop, item)

        assert reconcile(shop) == ["payout_synced"]
        assert (restoring.payouts()[0]["amount_returned"], restoring.spent_and_held()) == (
            2500,
            (0, 0),
        )

    def test_accepts_whole_yen_and_rejects_dinars(self, shop, payee):
        assert payee.under_another_mandate(currency="jpy").pay(amount=501).status == 202
        assert payee.under_another_mandate(currency="kwd").pay("INV-2", amount=1230).status == 400
        shop.catch_up()

        assert [(batch["amount"], batch["currency"].lower()) for batch in batches(shop)] == [
            (501, "jpy")
        ]

    def test_is_declined_without_funds(self, shop, payee):
        shop.provider().configure(payout_balance=0)

        assert (payee.pay().status, payee.statuses()) == (402, ["failed"])


class TestLostResponse:
    def test_is_never_treated_as_not_sent(self, shop, payee):
        operation_id = unknown(payee, "drop_before")

        assert look_up(shop, operation_id, after=40 * 86400)["status"] == "indeterminate"
        assert (payee.spent_and_held(), len(shop.provider().requests(**SEND))) == ((0, 2500), 1)

    def test_is_resolved_by_its_webhook(self, shop, payee):
        unknown(payee, "drop_after")

        shop.catch_up()

        assert (payee.statuses(), len(shop.provider().requests(**SEND))) == (["paid"], 1)

    def test_without_a_webhook_is_resolved_by_reconciliation(self, shop, payee):
        unknown(payee, "drop_after")

        assert (reconcile(shop), payee.statuses()) == (["payout_synced"], ["paid"])

    def test_is_resolved_by_staff_with_the_batch_id(self, shop, payee):
        operation_id = unknown(payee, "drop_after")

        resolve(shop, operation_id, "succeeded", batches(shop)[0]["id"])

        assert (payee.statuses(), payee.spent_and_held()) == (["paid"], (2500, 0))

    @pytest.mark.extended
    def test_that_staff_marked_as_failed_is_held_again_by_an_unclaimed_item(self, shop, payee):
        shop.provider().configure(payout_status="UNCLAIMED")
        resolve(shop, unknown(payee, "drop_after"), "failed")
        assert payee.spent_and_held() == (0, 0)

        shop.catch_up()
        run_recovery(shop)

        assert (payee.statuses(), payee.spent_and_held()) == (["pending"], (0, 2500))
        assert payee.pay().status == 409
        set_status(shop, "RETURNED")
        shop.catch_up()
        run_recovery(shop)
        assert (payee.statuses(), payee.spent_and_held()) == (["failed"], (0, 0))


class TestMarkingAsFailed:
    def test_a_lost_response_needs_confirmation(self, shop, payee):
        with pytest.raises(Invalid, match="may still complete"):
            resolve(shop, unknown(payee, "drop_after"), "failed", accept=False)

    @pytest.mark.fast
    def test_a_known_batch_is_refused_while_it_is_unreadable(self, shop, payee):
        shop.provider().configure(payout_status="UNCLAIMED")
        operation_id = payee.pay().json()["id"]
        shop.provider().fault("error_before", kind="read", status=503, times=None)

        with pytest.raises(VerdictConflict, match="cannot be read"):
            resolve(shop, operation_id, "failed")

        assert payee.spent_and_held() == (0, 2500)

    @pytest.mark.fast
    @pytest.mark.parametrize(
        ("item", "counted"), [("UNCLAIMED", (0, 2500)), ("SUCCESS", (2500, 0))]
    )
    def test_is_undone_by_reconciliation_if_the_batch_reappears(
        self, shop, payee, monkeypatch, item, counted
    ):
        shop.provider().configure(payout_status=item)
        operation_id = payee.pay().json()["id"]
        merchant = Merchant.objects.get(id=shop.id)
        later = timezone.now() + timedelta(days=7)  # its webhooks are in another period
        with monkeypatch.context() as other_account:
            other_account.setattr(paypal_batches, "PATH", f"{paypal_batches.PATH}/gone")
            resolve(shop, operation_id, "failed")
            assert reconcile_payouts(merchant, "paypal", later, later, "system:tests") == []

        reconcile_payouts(merchant, "paypal", later, later, "system:tests")
        run_recovery(shop)

        assert payee.spent_and_held() == counted


class TestBatch:
    def test_that_is_cancelled_has_failed(self):
        header = {"batch_status": "CANCELED", "amount": {"currency": "USD", "value": "1.00"}}

        assert paypal_batches.parse({"batch_header": header}, "acme").state is PayoutState.FAILED

    @pytest.mark.fast
    def test_is_sent_under_the_idempotency_key(self, shop, payee, settings, monkeypatch):
        sent, session = [], transport.session_at(settings.PAYPAL_API_BASE)
        hook = lambda response, **_: sent.append(response.request.headers)  # noqa: E731
        monkeypatch.setitem(session.hooks, "response", [hook])

        operation = payee.pay().json()

        assert sent[-1]["PayPal-Request-Id"] == operation["handler_key"]
        lost = unknown(payee, "drop_before", "INV-2")
        sent.clear()
        repeat(shop, lost)
        assert len(batches(shop)) == 2
        assert [headers for headers in sent if "PayPal-Request-Id" in headers] == []


class TestRepeat:
    @pytest.mark.sample("drop_after")
    @pytest.mark.parametrize("fault", ["drop_before", "drop_after"])
    def test_pays_exactly_once_and_is_audited(self, shop, payee, fault):
        repeat(shop, unknown(payee, fault))

        (entry,) = shop.mutations(mutation_type="repeat_payout")
        assert entry["actor"] == "staff:sam"
        assert payee.payouts()[0]["provider_reference"] == batches(shop)[0]["id"]
        shop.catch_up()
        assert (payee.statuses(), len(batches(shop))) == (["paid"], 1)

    @pytest.mark.fast
    def test_is_sent_once_per_idempotency_key(self, shop, payee):
        operation_id, key = unknown(payee, "drop_before"), new_key()
        shop.provider().fault("drop_before", **SEND)

        for _ in range(2):
            repeat(shop, operation_id, key=key)

        assert (batches(shop), len(shop.provider().requests(**SEND))) == ([], 2)

    def test_that_is_rejected_proves_nothing_about_the_first_request(self, shop, payee):
        operation_id = unknown(payee, "drop_before")
        shop.provider().configure(payout_balance=0)

        repeat(shop, operation_id)

        assert (payee.statuses(), payee.spent_and_held()) == (["indeterminate"], (0, 2500))

    @pytest.mark.fast
    def test_under_a_stopped_mandate_needs_confirmation(self, shop, payee):
        operation_id = unknown(payee, "drop_before")
        change_mandate(shop, payee.mandate, "revoke")

        with pytest.raises(Invalid, match="revoked"):
            repeat(shop, operation_id)

        assert batches(shop) == []
        repeat(shop, operation_id, accept_stopped_mandate=True)
        assert len(batches(shop)) == 1

    @pytest.mark.fast
    def test_is_refused_after_29_days(self, shop, payee):
        operation_id = unknown(payee, "drop_before")
        shop.let_time_pass(timedelta(days=29).total_seconds())

        with pytest.raises(NotRepeatable, match="After 29 days"):
            repeat(shop, operation_id)

    @pytest.mark.fast
    def test_is_refused_at_another_account(self, shop, payee):
        operation_id = unknown(payee, "drop_after")
        other = open_shop("other", handlers=("paypal",)).provider().credentials()
        save_credentials(merchant_id=shop.id, handler="paypal", values=other)

        with pytest.raises(NotRepeatable, match="different account"):
            repeat(shop, operation_id)

    @pytest.mark.fast
    def test_is_refused_once_a_late_payout_holds_its_reference(self, shop, payee):
        first = unknown(payee, "drop_after")
        resolve(shop, first, "failed")
        second = unknown(payee, "drop_before", "inv 1")
        shop.catch_up()

        with pytest.raises(NotRepeatable, match="same reference"):
            repeat(shop, second)

    def test_is_refused_for_a_payout_that_is_pending(self, shop, payee):
        with pytest.raises(NotRepeatable, match="already reported"):
            repeat(shop, payee.pay().json()["id"])

    @pytest.mark.fast
    def test_is_refused_at_stripe(self, acme):
        payee = new_payee(acme)
        connect(acme).fault("drop_before", kind="payout")

        with pytest.raises(NotRepeatable, match="no safe way"):
            repeat(acme, payee.pay().json()["id"])
