"""Purchase search by ID, amount, date and buyer, scoped to a merchant."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest

from idempotency.models import OutboxEvent
from orders.models import CheckoutSession, ExternalMovement, Operation, Order
from orders.sandbox.client import SandboxControl
from orders.search.search import search
from orders.search.text_matches import matching
from tests.orders.models.rows import a_provider_event
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow

BUYER = {"email": "Zoe.100%_Sure@Example.com", "name": "Zoë van O'Hara"}


def matches_in(result):
    return result.purchases or result.merchants or result.named or result.spending


def found(text: str, shop: Shop | None) -> list[str]:
    """Return the checkout IDs of the search results."""
    result = search(text, merchants=[shop.id] if shop else None)
    return [purchase.id for purchase in result.purchases]


@pytest.fixture
def order(acme: Shop, stripe: SandboxControl) -> Order:
    """Create the order to search for, and an unrelated one."""
    response = acme.complete(acme.checkout(buyer=BUYER), new_key())
    acme.complete(acme.checkout(buyer={"email": "b@example.org"}, shipping_amount=0), new_key())
    return Order.objects.get(id=response.json()["order_id"])


class TestAnId:
    def test_of_any_kind_finds_its_order(
        self, acme: Shop, rival: Shop, order: Order, stripe: SandboxControl
    ) -> None:
        refund = acme.call(
            "POST",
            f"/merchants/{acme.id}/orders/{order.id}/refund",
            {"amount": 500},
            role="merchant",
            key="refund-" + new_key(),
        ).json()
        Order.objects.filter(id=order.id).update(merchant_order_id="NR. 2026/17")
        external = ExternalMovement.objects.create(
            merchant_id=acme.id,
            order=order,
            kind="dispute",
            handler="stripe",
            reference="dp_1234567890",
            amount=100,
            currency="usd",
            status="open",
        )
        event = a_provider_event(
            merchant=order.merchant,
            event_id="evt_1234567890" + acme.id[-8:],
            reference="ch_1234567890" + acme.id[-8:],
            payment=order.payment_reference,
        )
        charge = Operation.objects.get(order=order, type="charge")
        outbox_event = OutboxEvent.objects.filter(subject=order.id)[0]
        for text in (
            order.id,
            order.id.upper(),
            f"  {order.id}\n",
            order.idempotency_key,
            order.checkout_id,
            order.payment_reference,
            charge.id,
            charge.request_id,
            refund["id"],
            refund["reference"],
            refund["idempotency_key"],
            external.reference,
            event.event_id,
            event.reference,
            "NR. 2026/17",
            "nr. 2026/17",
            f'"{order.idempotency_key}"',
            charge.handler_key,
            charge.mutation_id,
            outbox_event.event_id,
            order.id[:20],
        ):
            result = search(text, merchants=[acme.id])
            assert [purchase.id for purchase in result.purchases] == [order.checkout_id], text
            assert result.is_exact == (text != order.id[:20]), text
            assert order.checkout_id in found(text, None), text
            assert found(text, rival) == [], text
        assert search(external.reference, merchants=[acme.id]).named.movements == [external]

    @pytest.mark.extended
    def test_finds_a_declined_checkout(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(buyer=BUYER), new_key()
        response = acme.complete(checkout, key, "pm_card_chargeDeclined")
        assert response.status == 402
        request_id = response.headers["Request-Id"]
        [operation] = Operation.objects.filter(checkout_id=checkout)

        for text in (key, operation.id, request_id):
            result = search(text, merchants=[acme.id])
            assert [purchase.id for purchase in result.purchases] == [checkout], text
            assert [record.key for record in result.named.keys if record.key] == [key], text
            assert not matches_in(search(text, merchants=[rival.id]))
        assert found(checkout, acme) == [checkout]
        assert found(BUYER["email"].upper(), acme) == [checkout]
        assert not matches_in(search(BUYER["email"], merchants=[rival.id]))

    def test_merchant_order_number_finds_a_charge_without_an_order(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_number, email = new_key("A"), f"{new_key()}@example.com"
        checkout = acme.checkout(metadata={"merchant_order_id": order_number})
        acme.complete(checkout, new_key(), "pm_sandbox_drop_after", buyer={"email": email})

        for text in (order_number, email):
            assert found(text, None) == [checkout], text

    @pytest.mark.extended
    def test_replayed_request_id_finds_the_original_purchase(
        self, acme: Shop, order: Order, stripe: SandboxControl
    ) -> None:
        retry = acme.complete(order.checkout_id, order.idempotency_key)
        acme.get(f"{{m}}/idempotency-keys/{order.idempotency_key}")  # flushes the request log

        result = search(retry.headers["Request-Id"], merchants=[acme.id])

        assert retry.replayed
        assert [purchase.id for purchase in result.purchases] == [order.checkout_id]
        assert [record.key for record in result.named.keys] == [order.idempotency_key]

    @pytest.mark.parametrize("text", ["pi_doesnotexist", "0" * 24, f"op_{'0' * 32}"])
    def test_unknown_id_finds_nothing(self, acme: Shop, text: str) -> None:
        assert not matches_in(search(text, merchants=[acme.id]))

    @pytest.mark.extended
    def test_is_found_by_its_last_characters(self, acme: Shop, stripe: SandboxControl) -> None:
        order = Order.objects.get(id=acme.bought(metadata={"merchant_order_id": "W-2026/1047"}))
        declined = acme.checkout(metadata={"merchant_order_id": "W-2026/1048"})
        acme.complete(declined, new_key(), "pm_card_chargeDeclined")

        for text in (
            "1047",
            "w2026/1047",
            "W 2026 1047",
            order.id[-6:],
            order.id[-20:],
            order.checkout_id[-6:],
            order.payment_reference[-6:],
            order.idempotency_key[-8:],
        ):
            assert found(text, acme) == [order.checkout_id], text
        for text in ("1048", "2026/1048", declined[-6:]):
            assert found(text, acme) == [declined], text


class TestAnAmount:
    @pytest.mark.sample("35")
    @pytest.mark.parametrize(
        "text", ["35", "35.00", "35,00", "35.0", "$35", "35 USD", "usd 35.00", "$35.00"]
    )
    def test_matches_in_any_common_format(self, acme: Shop, order: Order, text: str) -> None:
        assert found(text, acme) == [order.checkout_id]

    @pytest.mark.sample("-35")
    @pytest.mark.parametrize(
        "text", ["3500", "3,500", "35.000", "35 EUR", "350", "35.01", "-35", "35 USD EUR"]
    )
    def test_that_differs_is_not_found(self, acme: Shop, order: Order, text: str) -> None:
        assert found(text, acme) == []

    @pytest.mark.extended
    def test_has_as_many_decimals_as_its_currency(self, acme: Shop, stripe: SandboxControl) -> None:
        def buy(currency: str, unit_amount: int) -> str:
            line = {"quantity": 1, "unit_amount": unit_amount}
            checkout = acme.checkout(currency=currency, line_items=[line], shipping_amount=0)
            assert acme.complete(checkout, new_key()).status == 200
            return checkout

        yen, dinar, dollar = buy("jpy", 12345), buy("kwd", 12340), buy("usd", 1234500)

        assert set(found("12345", acme)) == {yen, dollar}
        assert set(found("12,345", acme)) == {yen, dollar}
        assert found("12.34", acme) == found("12.340", acme) == [dinar]
        assert found("12,345.00", acme) == [dollar]
        assert found("12,345 JPY", acme) == [yen]

    def test_finds_declined_and_unpaid_checkouts(self, acme: Shop, stripe: SandboxControl) -> None:
        declined, unpaid = acme.checkout(), acme.checkout()
        acme.complete(declined, new_key(), "pm_card_chargeDeclined")

        assert found("35.00", acme) == [unpaid, declined]

    def test_can_be_combined_with_a_date(self, acme: Shop, order: Order) -> None:
        at = datetime(2025, 12, 10, 23, 30, tzinfo=UTC)
        Order.objects.filter(id=order.id).update(created_at=at)
        purchase = [order.checkout_id]

        def search_ids(text: str, time_zone: str = "UTC") -> list[str]:
            result = search(text, merchants=[acme.id], time_zone=time_zone)
            return [purchase.id for purchase in result.purchases]

        for text in ("35.00 10 Dec 2025", "10.12.2025 $35", "35 2025-12-10", "zoë 10 Dec 2025"):
            assert search_ids(text) == purchase, text
        for text in ("35.00 11 Dec 2025", "35.01 10 Dec 2025", "35 yesterday", "zoe last week"):
            assert search_ids(text) == [], text
        # It was half past eight in the morning in Tokyo.
        assert (
            search_ids("35.00 11 Dec 2025", "Asia/Tokyo")
            == search_ids("2025-12-11", "Asia/Tokyo")
            == purchase
        )
        assert search_ids("35.00 10 Dec 2025", "Asia/Tokyo") == []


class TestABuyer:
    @pytest.mark.sample("Zo\\xeb van")
    @pytest.mark.parametrize(
        "text",
        [
            "zoe.100%_sure@example.com",
            "ZOE.100%_SURE@EXAMPLE.COM",
            "zoe.100",
            "100%_sure",
            "zoë",
            "Zoë van",
            "van zoë",
            "o'hara",
            "hara",
            "sure@example",
        ],
    )
    def test_is_found_by_word_prefixes(
        self, acme: Shop, rival: Shop, order: Order, text: str
    ) -> None:
        assert found(text, acme) == [order.checkout_id]
        assert order.checkout_id in found(text, None)
        assert found(text, rival) == []

    @pytest.mark.sample("oe.100")
    @pytest.mark.parametrize(
        "text",
        ["oe.100", "zoe 101", "ara", "%", "_", "\\", "'", "& |", "<", "z:*"],
    )
    def test_is_not_matched_by_substrings_or_wildcards(
        self, acme: Shop, order: Order, text: str
    ) -> None:
        assert not matches_in(search(text, merchants=[acme.id]))

    @pytest.mark.parametrize(
        "text", ["", " ", "\0", "x" * 10_000, "漢字", "\ud800".encode("utf-8", "replace").decode()]
    )
    def test_unusual_queries_return_no_results(self, acme: Shop, text: str) -> None:
        assert not matches_in(search(text, merchants=[acme.id]))

    def test_is_found_with_a_maximum_length_name_and_email(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        buyer = {"name": "漢" * 200, "email": f"{'e' * 64}@{'d' * 60}.{'d' * 60}.example"}
        checkout = acme.checkout(buyer=buyer)
        response = acme.complete(checkout, new_key())
        assert response.status == 200, response.content

        assert found(buyer["name"], acme) == [checkout]
        assert found(buyer["email"], acme) == [checkout]

    def test_without_name_or_email_can_buy(self, acme: Shop, stripe: SandboxControl) -> None:
        assert acme.complete(acme.checkout(), new_key()).status == 200


class TestAResult:
    def test_includes_every_interpretation_of_the_query(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        by_amount, by_key = acme.checkout(), acme.checkout(shipping_amount=100)
        for checkout, key in ((by_amount, new_key()), (by_key, "35")):
            assert acme.complete(checkout, key).status == 200

        result = search("35", merchants=[acme.id])

        assert [purchase.id for purchase in result.purchases] == [by_key, by_amount]
        assert not result.is_exact

    def test_includes_the_total_count(self, acme: Shop, stripe: SandboxControl) -> None:
        checkouts = [acme.checkout() for _ in range(4)]
        for checkout in checkouts[:3]:
            acme.complete(checkout, new_key())

        result = search("35.00", merchants=[acme.id], limit=2)

        assert [purchase.id for purchase in result.purchases] == [checkouts[2], checkouts[1]]
        assert str(result.count) == "4"

    @pytest.mark.extended
    def test_lists_unknown_outcomes_first(self, acme: Shop, stripe: SandboxControl) -> None:
        unknown, later = acme.checkout(buyer=BUYER), acme.checkout(buyer=BUYER)
        assert acme.complete(unknown, new_key(), "pm_sandbox_drop_after").status == 202
        assert acme.complete(later, new_key()).status == 200

        for text in ("zoe", "35.00", BUYER["email"]):
            assert found(text, acme) == [unknown, later], text

    def test_filters_a_queryset(
        self, acme: Shop, rival: Shop, order: Order, stripe: SandboxControl
    ) -> None:
        declined = acme.checkout(buyer=BUYER)
        acme.complete(declined, new_key(), "pm_card_chargeDeclined")
        orders, checkouts = Order.objects.all(), CheckoutSession.objects.all()

        for text in ("zoe", BUYER["email"], "35.00"):
            assert set(matching(orders, text, merchants=[acme.id])) == {order}, text
            purchases = matching(checkouts, text, merchants=[acme.id])
            assert {purchase.id for purchase in purchases} == {declined, order.checkout_id}, text
            assert not matching(checkouts, text, merchants=[rival.id]), text
