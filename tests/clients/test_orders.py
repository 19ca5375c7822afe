"""The Python client's order actions, lists and general method."""

from __future__ import annotations

import io
import zipfile
from datetime import UTC, datetime, timedelta
from functools import partial
from zoneinfo import ZoneInfo

import pytest

from sarvex_sdk import (
    ConflictError,
    IdempotencyError,
    InvalidRequestError,
    OperationCancelledError,
    OutcomeUnknownError,
    PermissionDeniedError,
    client,
)
from tests.clients.wires import LOST, Wire, buy, card, connect
from tests.support.shops.shop import BASKET, open_shop
from tests.support.shops.vat_shop import ADDRESS
from tests.support.spending.payouts import new_payee

pytestmark = pytest.mark.usefixtures("clock")


class TestARerun:
    def test_captures_ships_and_refunds_once(self, acme):
        for _ in range(2):
            wire = Wire()
            wire.failures = [LOST, None] * 6
            sarvex = connect(acme, wire=wire)
            order_id = buy(sarvex, capture="manual", shipping_address=ADDRESS).order_id
            orders = sarvex.orders
            capture = orders.capture(order_id, reference="order-1")
            orders.ship(order_id, reference="order-1", carrier="UPS", tracking_number="1Z")
            orders.update_shipping(order_id, reference="order-1", tracking_number="2Z")
            refund = orders.refund(order_id, reference="order-1", amount=500)

        books, [parcel] = acme.provider().summary(), orders.retrieve(order_id).shipments
        assert (capture.status, refund.order.amount_refundable) == ("succeeded", 3000)
        assert (books.amount_captured, books.refunds, books.amount_refunded) == (3500, 1, 500)
        assert parcel.tracking_number == "2Z"

    def test_passes_the_payment_that_it_voided(self, acme):
        for _ in range(2):
            order = buy(connect(acme), capture="manual")
            void = connect(acme).orders.void(order.order_id, reference="order-1")

        assert (void.order.status, acme.provider().summary().canceled) == ("cancelled", 1)

    def test_reports_a_capture_that_has_failed_since(self, stripe):
        shop = open_shop("acme", handlers=("paypal",))
        sarvex, payment = connect(shop), {"handler": "paypal", "token": shop.token()}
        pay = partial(buy, sarvex, payment=payment, capture="manual")
        order = pay()
        capture = partial(sarvex.orders.capture, order.order_id, reference="order-1")
        capture()
        shop.provider().act("fail_capture", payment=order.payment.reference)
        shop.catch_up()

        for call in (pay, capture):
            with pytest.raises(OperationCancelledError):
                call()


class TestARefund:
    def test_needs_its_own_reference_on_one_order(self, acme):
        refund, first, second = connect(acme).orders.refund, acme.bought(), acme.bought()
        refund(first, reference="return-1", amount=500)
        refund(first, reference="return-2", amount=500, expected_amount_refunded=500)
        refund(second, reference="return-1", amount=500)

        with pytest.raises(IdempotencyError):
            refund(first, reference="return-1", amount=600)
        assert acme.provider().summary().amount_refunded == 1500

    @pytest.mark.parametrize("params", [{"amount": None}, {"amuont": 500}, {"amount": 5.0}])
    def test_with_a_wrong_amount_is_not_a_full_one(self, acme, params):
        with pytest.raises(InvalidRequestError) as caught:
            connect(acme).orders.refund(acme.bought(), reference="return-1", **params)

        assert caught.value.body.errors.keys() == params.keys()
        assert acme.provider().summary().refunds == 0

    def test_names_every_misspelt_field(self, acme):
        with pytest.raises(InvalidRequestError, match=r"amuont: Unknown.* raeson: Unknown"):
            connect(acme).orders.refund(acme.bought(), reference="a", amuont=500, raeson="Late")

    def test_of_too_much_says_what_is_left(self, acme):
        with pytest.raises(ConflictError) as caught:
            connect(acme).orders.refund(acme.bought(), reference="return-1", amount=9000)

        error = caught.value
        assert (error.code, error.http_status) == ("refund_exceeds_captured", 409)
        assert error.body.amount_refundable == 3500
        assert error.request_id

    @pytest.mark.fast
    def test_that_may_be_a_repeat_says_how_to_confirm_it(self, acme):
        refund = partial(connect(acme).orders.refund, acme.bought(), amount=500)
        refund(reference="return-1")

        with pytest.raises(ConflictError, match="expected_amount_refunded: 500") as caught:
            refund(reference="return-2")

        assert caught.value.confirm_with == {"expected_amount_refunded": 500}
        again = refund(reference="return-2", **caught.value.confirm_with)
        assert again.order.amount_refunded == 1000

    def test_of_items_takes_every_confirmation_from_its_errors(self, acme):
        orders, order_id = connect(acme).orders, acme.bought()
        orders.refund(order_id, reference="goodwill", amount=1600)

        def confirmed(call, **params):
            with pytest.raises(ConflictError) as caught:
                call(order_id, **params)
            call(order_id, **params, **caught.value.confirm_with)
            return caught.value.confirm_with

        holds = {"despite_holds": ["amount_unassigned"]}
        assert confirmed(orders.ship, reference="first") == holds
        assert confirmed(orders.ship, reference="again", replaces=f"shp_{order_id}_1") == holds
        tee = [{"index": 0, "quantity": 1}]
        assert confirmed(orders.refund, reference="tee", line_items=tee) == {
            "despite_unassigned": True,
            "despite_replacement": True,
        }

    def test_is_no_success_while_the_bank_has_it(self, acme, stripe):
        order_id = acme.bought("pm_card_pendingRefund")
        with pytest.raises(OutcomeUnknownError) as caught:
            connect(acme, deadline=0).orders.refund(order_id, reference="return-1")
        acme.catch_up()

        assert caught.value.resume().order.amount_refunded == 3500

    def test_is_no_success_after_the_bank_has_returned_it(self, acme, stripe):
        refund, order_id = connect(acme).orders.refund, acme.bought()
        operation = refund(order_id, reference="return-1", amount=500)
        acme.provider().end_refund(operation.reference, succeeded=False)
        acme.catch_up()

        with pytest.raises(OperationCancelledError, match="reversed"):
            refund(order_id, reference="return-1", amount=500)


class TestACallWithoutAReference:
    def test_adds_stock_once_although_it_retries(self, acme):
        wire = Wire()
        request = connect(acme, wire=wire).request
        request("POST", "products", {"sku": "TEE", "name": "Tee", "unit_amount": 1500, "stock": 0})

        for _ in range(2):
            wire.failures = [LOST, LOST]
            request("POST", "products/TEE", {"stock_change": 5})

        assert request("GET", "products/TEE").stock == 10

    def test_is_never_a_replay_of_another(self, acme):
        request = connect(acme).request
        request("POST", "products", {"sku": "TEE", "name": "Tee", "unit_amount": 1500})

        for stock in (10, 7, 10):
            request("POST", "products/TEE", {"stock": stock})

        assert request("GET", "products/TEE").stock == 10

    def test_keeps_its_key_when_it_retries_and_resumes(self, acme):
        wire = Wire()
        wire.failures = [LOST] * 3
        sarvex = connect(acme, wire=wire, deadline=0.1)

        with pytest.raises(OutcomeUnknownError) as caught:
            sarvex.checkouts.create(**BASKET)
        checkout = caught.value.resume(deadline=60)

        assert len({sent.headers["Idempotency-Key"] for sent in wire.requests[:4]}) == 1
        assert sarvex.checkouts.create(**BASKET).id != checkout.id

    def test_opens_a_checkout_that_a_rerun_cannot_pay_again(self, acme):
        checkouts = connect(acme).checkouts
        checkouts.pay(checkouts.create(**BASKET), reference="order-1", payment=card())

        with pytest.raises(IdempotencyError):
            checkouts.pay(checkouts.create(**BASKET), reference="order-1", payment=card())

        assert acme.provider().summary().charges == 1


class TestAList:
    def test_pages_by_itself_up_to_its_limit(self, acme, monkeypatch):
        monkeypatch.setattr(client, "PAGE_SIZE", 2)
        newest_first = [acme.bought() for _ in range(5)][::-1]
        orders, yesterday = connect(acme).orders, datetime.now(UTC) - timedelta(days=1)

        assert [order.order_id for order in orders.list(created_after=yesterday)] == newest_first
        assert [order.order_id for order in orders.list(limit=3)] == newest_first[:3]
        assert list(orders.list(status="refunded")) == []
        assert len(list(connect(acme).list("operations", status="succeeded"))) == 5

    def test_takes_a_time_in_any_zone_or_from_an_order(self, acme):
        orders, ids = connect(acme).orders, [acme.bought() for _ in range(2)]
        last = orders.retrieve(ids[1]).updated_at
        orders.refund(ids[0], reference="return-1", amount=500)

        for time in (last, datetime.fromisoformat(last).astimezone(ZoneInfo("Asia/Kolkata"))):
            assert [order.order_id for order in orders.list(updated_after=time)] == ids[:1]
        with pytest.raises(InvalidRequestError, match="updated_after"):
            list(orders.list(updated_after=datetime.fromisoformat("2027-01-01T00:00")))


class TestTheGeneralMethod:
    def test_shares_its_keys_with_the_named_methods(self, acme):
        sarvex, order_id = connect(acme), acme.bought()
        sarvex.orders.refund(order_id, reference="return-1", amount=500)

        for path in (
            f"orders/{order_id}/refund/",
            f"/merchants/{acme.id}/orders/{order_id}/refund",
        ):
            sarvex.request("post", path, {"amount": 500}, reference="return-1")

        assert acme.provider().summary().refunds == 1

    def test_pays_out_once(self, acme):
        payee = new_payee(acme)
        acme.provider().fault("drop_after", kind="payout")
        payout = {"beneficiary": payee.beneficiary, "amount": 2500, "reference": "invoice-7"}

        first, second = (
            connect(acme, "agent").request(
                "POST", f"mandates/{payee.mandate}/executions", payout, reference="invoice-7"
            )
            for _ in range(2)
        )

        assert (first.status, first.id) == ("succeeded", second.id)

    def test_does_not_take_a_cancelled_charge_for_a_payment(self, acme):
        sarvex = connect(acme, deadline=0)
        call = ("POST", f"/checkout/{acme.checkout()}/complete", {"payment": card()})
        with pytest.raises(OutcomeUnknownError) as queued:
            sarvex.request(*call, reference="order-1", headers={"Prefer": "respond-async"})

        cancel = f"operations/{queued.value.body.id}/cancel"
        assert sarvex.request("POST", cancel, reference="order-1").status == "cancelled"
        with pytest.raises(OperationCancelledError):
            queued.value.resume()

    def test_returns_a_queued_webhook(self, acme, settings):
        settings.SARVEX_WEBHOOK_ALLOW_PRIVATE = True
        request, url = connect(acme, deadline=0).request, {"url": "http://127.0.0.1:9/hook"}
        path = "webhook-endpoints/" + request("POST", "webhook-endpoints", url, reference="a").id

        assert request("POST", f"{path}/test", reference="a").object == "webhook_delivery"
        assert request("DELETE", path).deleted

    def test_returns_an_archive_as_bytes(self, acme):
        archive = connect(acme).request("GET", f"orders/{acme.bought()}/evidence")

        assert zipfile.ZipFile(io.BytesIO(archive)).namelist()

    def test_names_the_missing_role(self, acme):
        with pytest.raises(PermissionDeniedError, match="merchant"):
            connect(acme, "agent").request("GET", "orders")
