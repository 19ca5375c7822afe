"""Third-party handlers work with and without the optional members."""

import hmac
import json
from datetime import timedelta
from hashlib import sha256

import pytest
from django.utils import timezone
from django.utils.module_loading import import_string

from orders.handlers.base import NOT_CONFIRMED, Handler, Outcome, Result
from orders.handlers.registry import handler_for
from orders.models import BalanceReading, BalanceTransaction, Merchant, Operation, OrphanCharge
from orders.payments import look_up
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.possible_verdicts import impossible_verdicts
from orders.reconciliation.read_balances import read_balance
from orders.reconciliation.reconcile_provider import reconcile_provider
from orders.reports.money_movements import known_until
from tests.orders.api.intents import make_intent
from tests.orders.api.problems import unknown_reason
from tests.orders.handlers.examplepay import minimal
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

MINIMAL = ["minimal.ExamplePay", "minimal.ExamplePaySubclass"]
COMPLETE = ["complete.ExamplePay", "complete.ExamplePaySubclass"]


class ExampleShop(Shop):
    @property
    def account(self):
        return f"{super().account}examplepay"

    @property
    def merchant(self):
        return Merchant.objects.get(id=self.id)

    def complete(self, checkout_id, key, pm="pm_card_visa"):
        return super().complete(checkout_id, key, payment={"handler": "examplepay", "token": pm})

    def post_event(self, event):
        raw = json.dumps(event).encode()
        headers = {"Example-Signature": hmac.new(b"whsec_test", raw, sha256).hexdigest()}
        return self.call("POST", f"/handlers/examplepay/{self.id}/events", raw=raw, headers=headers)


@pytest.fixture(params=MINIMAL + COMPLETE)
def shop(request, acme, settings):
    path = f"tests.orders.handlers.examplepay.{request.param}"
    settings.PAYMENT_HANDLERS = settings.PAYMENT_HANDLERS | {"examplepay": path}
    return ExampleShop(acme.id, acme.keys)


def prepare(shop, action):
    """Return a function that sends the same request each time it is called."""
    key = new_key()
    if action == "charge":
        checkout = shop.checkout()
        return lambda: shop.complete(checkout, key)
    order = shop.bought(capture="automatic" if action == "refund" else "manual")
    return lambda: shop.order_action(order, action, key=key)


class TestEveryHandler:
    def test_has_every_member_of_the_protocol(self, shop, settings):
        handler = handler_for("examplepay", shop.merchant)
        members = [name for name in (*vars(Handler), *Handler.__annotations__) if name[0] != "_"]

        assert [name for name in members if not hasattr(handler, name)] == []
        assert isinstance(handler, import_string(settings.PAYMENT_HANDLERS["examplepay"]))
        assert handler.check_key().problems == ("The key was not checked.",)
        assert handler.cancel_charge(None).result is Result.UNKNOWN

    @pytest.mark.sample("minimal.ExamplePaySubclass")
    def test_charges_captures_refunds_and_voids(self, shop, stripe):
        order = shop.bought(capture="manual")

        assert shop.order_action(order, "capture", {"amount": 1000}).status == 400
        assert shop.order_action(order, "capture").status == 200
        assert shop.order_action(order, "refund", {"amount": 1000}).status == 200
        assert shop.order_action(shop.bought(capture="manual"), "void").status == 200
        assert shop.complete(shop.checkout(), new_key(), "pm_card_chargeDeclined").status == 402
        assert member_of(shop, "viewer").client.get(f"/orders/{order}").status_code == 200
        summary = stripe.summary(shop.account)
        assert (summary.captured, summary.refunds, summary.canceled) == (1, 1, 1)
        assert not Operation.objects.filter(credentials=shop.account).exists()

    @pytest.mark.sample(
        "complete.ExamplePay-charge",
        "complete.ExamplePaySubclass-capture",
        "complete.ExamplePaySubclass-charge",
        "complete.ExamplePaySubclass-void",
        "minimal.ExamplePaySubclass-charge",
    )
    @pytest.mark.parametrize("action", ["charge", "capture", "void", "refund"])
    def test_looks_up_a_lost_response(self, shop, stripe, action):
        send = prepare(shop, action)
        stripe.fault("drop_after", account=shop.account, method="POST")
        assert send().status == 202
        sent = stripe.requests(account=shop.account, method="POST")

        assert send().status == 200
        assert stripe.requests(account=shop.account, method="POST") == sent

    @pytest.mark.sample("minimal.ExamplePay")
    def test_retries_after_an_outage(self, shop, stripe):
        send = prepare(shop, "charge")
        shop.bought()
        stripe.fault("rate_limited", account=shop.account, times=None)
        assert [send().status, send().status] == [503, 503]
        stripe.clear_faults()

        assert send().status == 200

    @pytest.mark.sample("complete.ExamplePaySubclass")
    def test_applies_events(self, shop, stripe):
        assert shop.complete(shop.checkout(), new_key(), "pm_sandbox_drop_after").status == 202

        shop.post_events(stripe, "payment_intent.succeeded")
        order = shop.orders()[0]["order_id"]
        shop.refund_in_dashboard(stripe, order, 700)
        shop.post_events(stripe, "charge.refunded")

        assert shop.order(order)["amount_refunded"] == 700

    @pytest.mark.sample("minimal.ExamplePay")
    def test_reconciles(self, shop, stripe):
        order, now = shop.bought(), timezone.now()
        shop.refund_in_dashboard(stripe, order, 700)
        orphan = make_intent(stripe, shop, "op_lost")

        discrepancies = reconcile_provider(
            merchant=shop.merchant,
            handler="examplepay",
            begin=now - timedelta(hours=2),
            end=now + timedelta(hours=2),
            actor="system:test",
            counts=ReconciliationCounts(),
        )

        assert sorted(item.kind for item in discrepancies) == ["order_differed", "orphan_charge"]
        assert shop.order(order)["amount_refunded"] == 700
        assert OrphanCharge.objects.get(reference=orphan).is_held


@pytest.mark.parametrize("shop", MINIMAL, indirect=True)
class TestWithoutClockAccountAndBalance:
    def test_an_empty_look_up_is_left_for_staff(self, shop, stripe):
        send = prepare(shop, "charge")
        stripe.fault("drop_before", account=shop.account, method="POST")
        send()

        for _ in range(2):
            shop.let_time_pass(3 * 86_400)
            assert unknown_reason(send()) == "time_unknown"
        operation = Operation.objects.get(merchant=shop.id)
        assert impossible_verdicts(operation, look_up.fetch_outcome(operation)) == {}

    @pytest.mark.fast
    def test_a_half_created_payment_is_held_for_the_key_window(self, shop, stripe, monkeypatch):
        declined = Outcome(result=Result.DECLINED, code=NOT_CONFIRMED, message="Not attempted.")
        monkeypatch.setattr(minimal.ExamplePay, "look_up_charge", lambda *_: declined)
        send = prepare(shop, "charge")
        stripe.fault("drop_before", account=shop.account, method="POST")
        send()

        shop.let_time_pass(3600)
        assert unknown_reason(send()) == "provider_error"
        shop.let_time_pass(86_400)
        assert send().status == 402

    def test_the_balance_is_unread_instead_of_empty(self, shop, acme):
        shop.bought()
        acme.bought()

        read_balance(shop.merchant, time_limit=timedelta(minutes=1))

        reading = BalanceReading.objects.get(merchant=shop.id, handler="examplepay")
        assert reading.error == "The examplepay handler does not report balance transactions."
        assert reading.read_until == reading.begins_at
        assert BalanceTransaction.objects.get(merchant=shop.id).handler == "stripe"

    def test_other_merchants_exports_stay_complete(self, shop, rival):
        now = timezone.now()

        read_balance(Merchant.objects.get(id=rival.id), time_limit=timedelta(minutes=1))

        assert known_until([rival.id]) >= now


@pytest.mark.parametrize("shop", COMPLETE, indirect=True)
class TestWithClockAccountAndBalance:
    def test_a_lost_request_can_be_retried(self, shop, stripe):
        send = prepare(shop, "charge")
        stripe.fault("drop_before", account=shop.account, method="POST")
        send()
        shop.let_time_pass(63)

        assert send().status == 200
        assert stripe.summary(shop.account).charges == 1

    def test_the_balance_is_read(self, shop):
        shop.bought()

        read_balance(shop.merchant, time_limit=timedelta(minutes=1))

        assert BalanceTransaction.objects.get(merchant=shop.id).gross == 3500
