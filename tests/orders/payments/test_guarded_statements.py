"""Accept and settle without locks: each race is detected, and decided again."""

from __future__ import annotations

from datetime import timedelta
from functools import partial

import pytest
from django.db import OperationalError, connection, transaction
from django.db.models import F
from django.utils import timezone

from idempotency import in_flight
from idempotency.guarded import NeedsLocks
from idempotency.models import IdempotencyRecord
from orders.checkouts.charge import Charge
from orders.models import (
    CheckoutSession,
    Mandate,
    MandateDay,
    Merchant,
    Operation,
    Order,
    OrphanCharge,
    Product,
    ProviderCredential,
    StockHold,
)
from orders.payments import accept, settle, submit
from orders.payments.plans import Submission
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.database.threads import Threads, at_once
from tests.support.runner.timeouts import eventually
from tests.support.shops.queued import submit_accepted
from tests.support.shops.stores import add_product, items, open_cart, stock_of
from tests.support.spending.mandates import change_mandate, new_mandate, spent_and_held

pytestmark = pytest.mark.slow

HAS_WAITER_SQL = """
SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND transactionid = pg_current_xact_id()::xid)
"""


@pytest.fixture
def race(monkeypatch):
    """Run a change on another connection just before a phase's first guarded statement.

    Returns a list that then says whether that statement won or lost.
    """

    def before(phase, change):
        real, results = phase.write_guarded, []

        def write_guarded(rows, *args, **kwargs):
            monkeypatch.setattr(phase, "write_guarded", real)
            monkeypatch.setattr(in_flight, "_flights", {})  # the change is another process's
            at_once(partial(change, rows))
            try:
                real(rows, *args, **kwargs)
            except NeedsLocks:
                results.append("lost")
                raise
            results.append("won")

        monkeypatch.setattr(phase, "write_guarded", write_guarded)
        return results

    return before


def operation_in(rows):
    return next(row for row in rows if isinstance(row, Operation))


def order_id_collision(shop):
    """Return a change that gives the planned order id to another order."""
    order, checkout = Order.objects.get(id=shop.bought()), shop.checkout()

    def take(rows):
        order.id, order.checkout_id = operation_in(rows).planned_order_id, checkout
        order.idempotency_key, order.payment_reference = "other", "pi_other"
        Order.objects.bulk_create([order])

    return take


def has_waiter():
    with connection.cursor() as cursor:
        cursor.execute(HAS_WAITER_SQL)
        return cursor.fetchone()[0]


def charges(shop):
    return shop.provider().summary().charges


def test_both_paths_store_the_same_key(acme, monkeypatch):
    def stored(key):
        assert acme.complete(acme.checkout(), key).status == 200
        record = IdempotencyRecord.objects.filter(merchant=acme.id, key=key).values().get()
        return {name: bool(value) for name, value in record.items()}

    guarded = stored("guarded")
    monkeypatch.delattr(Charge, "read_unlocked")

    assert stored("locked") == guarded


@pytest.mark.parametrize(
    ("change", "code"),
    [
        (lambda assistant: assistant.pay_saved(assistant.new_cart(3)), None),
        (lambda assistant: assistant.pay_saved(assistant.cart()), "repeated_purchase"),
        (lambda assistant: assistant.pay_saved(assistant.new_cart(5)), "mandate_limit_exceeded"),
        (lambda assistant: assistant.grant(), "buyer_required"),
    ],
    ids=["other items", "same items", "limit", "new card"],
)
def test_a_purchase_from_a_budget_detects_changes_after_its_read(acme, race, change, code):
    assistant = Assistant.of(stocked(acme))
    assistant.grant()
    results = race(accept, lambda _: change(assistant))

    error = assistant.pay_saved(assistant.cart()).get("error", {})

    assert (error.get("code"), results) == (code, ["lost" if code else "won"])


class TestAccept:
    def test_notices_a_change_that_keeps_the_status(self, acme, race):
        checkout = acme.checkout()
        rows = CheckoutSession.objects.filter(id=checkout)
        race(accept, lambda _: rows.update(expires_at=F("created_at") + timedelta(microseconds=1)))

        assert acme.complete(checkout, "buy").json()["code"] == "checkout_expired"
        assert charges(acme) == 0

    def test_leaves_the_key_unused_when_the_checkout_was_cancelled(self, acme, race):
        checkout = acme.checkout()
        race(accept, lambda _: acme.call("POST", f"/checkout/{checkout}/cancel", role="merchant"))

        assert acme.complete(checkout, "buy").json()["code"] == "checkout_canceled"
        assert not IdempotencyRecord.objects.filter(merchant=acme.id, key="buy").exists()
        assert acme.complete(acme.checkout(), "buy").status == 200

    @pytest.mark.fast
    def test_sends_nothing_once_a_restore_is_declared(self, acme, race):
        merchant, now = Merchant.objects.filter(id=acme.id), timezone.now()
        checkout = acme.checkout()
        race(accept, lambda _: merchant.update(restored_since=now))

        status = acme.complete(checkout, "buy").status
        merchant.update(restored_since=None)

        assert (status, acme.operations(), charges(acme)) == (503, [], 0)

    def test_notices_changed_credentials(self, acme, race):
        credentials = ProviderCredential.objects.filter(merchant=acme.id)
        results = race(accept, lambda _: credentials.update(updated_at=timezone.now()))

        acme.bought()

        assert (results, charges(acme)) == (["lost"], 1)

    @pytest.mark.fast
    def test_does_not_pay_a_checkout_whose_lost_charge_was_just_found(self, acme, race):
        checkout, now = acme.checkout(), timezone.now()
        orphan = OrphanCharge(
            merchant_id=acme.id,
            handler="stripe",
            reference="pi_lost",
            checkout_session_id=checkout,
            amount=3500,
            currency="usd",
            made_at=now,
        )
        race(accept, lambda _: orphan.save())

        assert acme.complete(checkout, "buy").json()["code"] == "checkout_in_progress"
        assert charges(acme) == 0

    def test_picks_another_order_id_if_the_planned_one_is_taken(self, acme, race):
        results = race(accept, order_id_collision(acme))

        assert acme.complete(acme.checkout(), "buy").status == 200
        assert (results, len(acme.orders())) == (["lost"], 3)

    def test_replays_a_duplicate_that_overtook_it(self, acme, race):
        checkout = acme.checkout()
        race(accept, lambda _: acme.complete(checkout, "buy"))

        response = acme.complete(checkout, "buy")

        assert (response.status, response.replayed, charges(acme)) == (200, True, 1)

    def test_rejects_a_key_that_another_checkout_has_just_used(self, acme, race):
        checkout, other = acme.checkout(), acme.checkout()
        race(accept, lambda _: acme.complete(other, "buy"))

        assert acme.complete(checkout, "buy").json()["code"] == "idempotency_key_reused"
        assert (CheckoutSession.objects.get(id=checkout).status, charges(acme)) == ("open", 1)

    @pytest.mark.fast
    def test_does_not_pay_a_merchant_order_that_was_just_paid(self, acme, race):
        new_checkout = partial(acme.checkout, metadata={"merchant_order_id": "1001"})
        checkout = new_checkout()
        race(accept, lambda _: acme.complete(new_checkout(), "other"))

        assert acme.complete(checkout, "buy").json()["code"] == "merchant_order_already_paid"
        assert charges(acme) == 1

    def test_waits_for_a_locked_checkout_and_sees_its_change(self, acme):
        rows = CheckoutSession.objects.filter(id=acme.checkout())

        with Threads(1) as threads:
            with transaction.atomic():
                checkout = rows.select_for_update(no_key=True).get()
                response = threads.submit(acme.complete, checkout.id, "buy")
                eventually(has_waiter)
                rows.update(status="canceled")

            assert response.result().json()["code"] == "checkout_canceled"


class TestSettle:
    def test_uses_a_setting_that_changed_during_the_provider_call(self, acme, race):
        race(settle, lambda _: Merchant.objects.filter(id=acme.id).update(confirm="manual"))

        assert acme.complete(acme.checkout(), "buy").json()["status"] == "created"

    @pytest.mark.parametrize(
        ("model", "column", "change"),
        [
            (Operation, "id", {"looks": 1}),
            (CheckoutSession, "checkout_id", {"metadata": {"note": "late"}}),
            (IdempotencyRecord, "record_id", {"state": "unresolved"}),
        ],
    )
    def test_notices_a_change_to_each_row(self, acme, race, model, column, change):
        def update(rows):
            model.objects.filter(id=getattr(operation_in(rows), column)).update(**change)

        results = race(settle, update)

        order = acme.order(acme.bought())

        assert (results, order["status"], charges(acme)) == (["lost"], "confirmed", 1)

    @pytest.mark.fast
    def test_returns_the_order_that_another_process_settled_first(self, acme, race):
        def settle_first(rows):
            acme.let_time_pass(120)
            assert acme.complete(operation_in(rows).checkout_id, "buy").status == 200

        results = race(settle, settle_first)

        response = acme.complete(acme.checkout(), "buy")

        assert (results, response.status, response.replayed) == (["lost"], 200, False)
        assert [order["order_id"] for order in acme.orders()] == [response.json()["order_id"]]

    @pytest.mark.fast
    def test_never_ends_a_charge_without_its_order(self, acme, race):
        race(settle, order_id_collision(acme))

        response = acme.complete(acme.checkout(), "buy")

        assert (response.status, response.json()["status"]) == (202, "submitting")
        assert acme.operations(idempotency_key="buy")[0]["status"] == "submitting"


class TestCartUnderMandate:
    """Two of the ten mugs cost 30.00."""

    @pytest.fixture(autouse=True)
    def mugs(self, acme):
        return add_product(acme)

    @pytest.mark.fast
    def test_another_purchase_that_leaves_just_enough_is_no_conflict(self, acme, race):
        mandate = new_mandate(acme, max_per_day=15000, max_total=15000, max_purchases=2)
        cart, other = open_cart(acme), open_cart(acme, items(MUG=8))
        accepted = race(accept, lambda _: acme.complete(other, "other", mandate=mandate))

        assert acme.complete(cart, "buy", mandate=mandate).status == 200
        assert accepted == ["won"]
        assert (stock_of(acme), spent_and_held(acme, mandate)) == ((0, 0), (15000, 0))

    @pytest.mark.parametrize(
        "limit", ["max_per_day", "max_per_week", "max_per_month", "max_total", "max_purchases"]
    )
    def test_counts_a_purchase_that_overtook_it(self, acme, race, limit):
        mandate = new_mandate(acme, **{limit: 1 if limit == "max_purchases" else 5999})
        cart, other = open_cart(acme), open_cart(acme)
        results = race(accept, lambda _: acme.complete(other, "other", mandate=mandate))

        error = acme.complete(cart, "buy", mandate=mandate).json()

        assert (results, error["limit_type"], charges(acme)) == (["lost"], limit, 1)
        assert (stock_of(acme), spent_and_held(acme, mandate)) == ((8, 0), (3000, 0))

    @pytest.mark.fast
    def test_does_not_count_an_earlier_period(self, acme, race):
        mandate = new_mandate(acme, max_per_day=3000)
        yesterday = timezone.now().date() - timedelta(days=1)
        MandateDay.objects.create(
            mandate_id=mandate, day=yesterday, held=0, spent=3000, purchases=1
        )
        results = race(accept, lambda _: None)

        assert (acme.complete(open_cart(acme), "buy", mandate=mandate).status, *results) == (
            200,
            "won",
        )

    @pytest.mark.fast
    def test_notices_a_suspension(self, acme, race):
        mandate, cart = new_mandate(acme, max_total=9000), open_cart(acme)
        results = race(accept, lambda _: change_mandate(acme, mandate, "suspend"))

        code = acme.complete(cart, "buy", mandate=mandate).json()["code"]

        assert (results, code, charges(acme)) == (["lost"], "mandate_suspended", 0)

    @pytest.mark.parametrize(
        ("change", "code"),
        [
            ("spend", "mandate_limit_exceeded"),
            ("revoke", "mandate_revoked"),
            ("hold", "out_of_stock"),
        ],
    )
    def test_sees_changes_committed_by_the_lock_holder(self, acme, mugs, change, code):
        mandate, cart, other = new_mandate(acme, max_total=5999), open_cart(acme), open_cart(acme)
        acme.bought()  # so that the provider's time is known, and the first attempt is guarded
        rows = Mandate.objects.filter(id=mandate)
        locked = Product.objects.filter(id=mugs.id) if change == "hold" else rows

        with Threads(1) as threads:
            with transaction.atomic():
                locked.select_for_update(no_key=True).get()
                response = threads.submit(acme.complete, cart, "buy", mandate=mandate)
                eventually(has_waiter)
                if change == "revoke":
                    rows.update(status="revoked")
                elif change == "hold":
                    StockHold.objects.create(
                        checkout_id=other, merchant_id=acme.id, sku="MUG", quantity=9
                    )
                else:
                    MandateDay.objects.create(
                        mandate_id=mandate, day=timezone.now(), held=3000, spent=0, purchases=1
                    )

            assert (response.result().json()["code"], charges(acme)) == (code, 1)

    @pytest.mark.fast
    def test_settles_during_a_stock_change(self, acme, race):
        products = Product.objects.filter(merchant=acme.id)
        results = race(settle, lambda _: products.update(stock=2))

        order = acme.complete(open_cart(acme), "buy").json()

        assert (results, order["status"], stock_of(acme)) == (["won"], "confirmed", (0, 0))

    def test_deducts_once_and_does_not_confirm_if_the_stock_has_gone(self, acme, race):
        products = Product.objects.filter(merchant=acme.id)
        results = race(settle, lambda _: products.update(stock=1))

        order = acme.complete(open_cart(acme), "buy").json()

        assert (results, order["status"], stock_of(acme)) == (["lost"], "created", (-1, 0))

    def test_settles_by_locking_the_products_before_their_holds(self, acme, mugs):
        """Going live locks them in that order, and must not deadlock with a test payment."""
        cart = open_cart(acme, role="merchant", capture="manual")
        queued = acme.complete(cart, "buy", headers={"Prefer": "respond-async"}).json()
        holds = StockHold.objects.filter(checkout=cart)

        with Threads(1) as threads:
            with transaction.atomic():
                Product.objects.select_for_update(no_key=True).get(id=mugs.id)
                submitted = threads.submit(submit_accepted, queued["id"])
                eventually(has_waiter)
                assert holds.select_for_update(skip_locked=True).exists()

            assert submitted.result()
        assert stock_of(acme) == (8, 0)
        assert [(hold.quantity, bool(hold.taken_at)) for hold in holds] == [(2, True)]

    @pytest.mark.parametrize("sku", ['12" {A,B}', "A\\", "NULL", "Größe"])
    def test_holds_and_deducts_any_sku(self, acme, race, sku):
        add_product(acme, sku)
        results = race(accept, lambda _: None)

        assert acme.complete(open_cart(acme, items(**{sku: 3})), "buy").status == 200
        assert (results, stock_of(acme, sku)) == (["won"], (7, 0))


@pytest.mark.fast
@pytest.mark.parametrize("operation_type", ["charge", "refund"])
def test_a_queued_operation_whose_commit_was_not_acknowledged_is_left_to_the_worker(
    acme, stripe, monkeypatch, operation_type
):
    async_headers = {"Prefer": "respond-async"}
    if operation_type == "charge":
        request = partial(acme.complete, acme.checkout(), "key", headers=async_headers)
    else:
        request = partial(
            acme.order_action, acme.bought(), "refund", key="key", headers=async_headers
        )
    requests_before = len(stripe.requests(account=acme.account))

    def lose_response_while_a_worker_begins(**fields):
        monkeypatch.setattr(accept, "Submission", Submission)
        at_once(partial(submit._begin, Operation.objects.get(id=fields["operation"].id)))
        raise OperationalError

    # `Submission` is built right after the commit.
    monkeypatch.setattr(accept, "Submission", lose_response_while_a_worker_begins)
    response = request()

    assert response.status == 202
    assert len(stripe.requests(account=acme.account)) == requests_before
