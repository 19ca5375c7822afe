"""A budget buys what its buyer expects: delivery, codes, refunds, higher limits and withdrawals."""

import pytest

from idempotency.models import OutboxEvent
from orders.api.protocols import caches
from orders.buyers.automatic_pauses import pause_after_decline
from orders.models import AgentSettings, Mandate, Operation, ShippingOption
from orders.reports.consent_evidence import consent_evidence
from tests.orders.api.buyer.account.test_overview import account_of, double_click
from tests.orders.checkouts.test_repeats import outcome
from tests.orders.refunds.test_refunds_by_people import pay_another_way
from tests.support.buyers.budgets import PAY_ON_PAGE, Assistant, stocked, sync_consents
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import items

pytestmark = pytest.mark.slow


@pytest.fixture
def assistant(acme):
    return Assistant.of(stocked(acme))


def left(assistant):
    return assistant.call("get_mandate")["data"][0]["left"]


@pytest.mark.fast
def test_one_express_order_does_not_choose_express_for_the_next(acme, assistant):
    _, express = (
        ShippingOption.objects.create(
            merchant_id=acme.id, name=name, amount=amount, countries=["US"]
        )
        for name, amount in (("Standard", 0), ("Express", 1500))
    )
    first = assistant.cart(1, shipping_option=express.id)
    assistant.buyer_pays(first, budget="100.00", default_address=True)

    cart = assistant.call("create_checkout", line_items=items(MUG=2))

    assert (bool(cart["shipping_address"]), cart["shipping_amount"]) == (True, 0)


@pytest.mark.extended
def test_an_invalid_code_is_a_question_for_the_buyer(assistant):
    assistant.grant()
    checkout_id = assistant.cart(discount_codes=["SPRING"])

    advice = assistant.call("get_checkout", checkout_id=checkout_id)["next_step"]
    removed = assistant.call("update_checkout", checkout_id=checkout_id, remove=["discount_codes"])

    assert ("Ask the buyer" in advice, "complete_checkout" in advice) == (True, False)
    assert "complete_checkout" in removed["next_step"]


@pytest.mark.sample("cancelled")
@pytest.mark.fast("cancelled")
@pytest.mark.parametrize(
    ("is_shipped", "refund", "expected"),
    [(False, {}, 5000), (True, {}, 2000), (False, {"amount": 500}, 2000)],
    ids=["cancelled", "returned", "goodwill"],
)
def test_only_an_order_cancelled_unshipped_is_freed(acme, assistant, is_shipped, refund, expected):
    assistant.grant("50.00")
    order_id = assistant.pay_saved(assistant.cart())["order_id"]
    if is_shipped:
        acme.order_action(order_id, "ship")

    acme.order_action(order_id, "refund", refund)

    assert left(assistant) == expected


def test_a_refund_that_bounces_counts_until_it_is_paid_another_way(acme, assistant, stripe):
    assistant.grant("50.00")
    order_id = assistant.pay_saved(assistant.cart())["order_id"]
    refund = acme.order_action(order_id, "refund").json()
    assert left(assistant) == 5000

    stripe.end_refund(refund["reference"], "failed")
    acme.post_events(stripe, "refund.failed")

    assert left(assistant) == 2000
    pay_another_way(acme, order_id, 3000)
    assert left(assistant) == 5000


class TestRaising:
    @pytest.mark.sample("stripe")
    @pytest.mark.fast("stripe")
    @pytest.mark.parametrize("handler", PAY_ON_PAGE)
    def test_needs_a_new_consent_but_no_card(self, handler, stripe):
        assistant = Assistant.of(stocked(open_shop("acme", handlers=(handler,))))
        first, account = assistant.grant("20.00"), account_of(assistant)
        assert account.home in assistant.call("get_mandate")["next_step"]

        double_click(account, "Raise limit", limit="80", agreed="on")
        sync_consents()

        result = assistant.pay_saved(assistant.cart())
        assert (outcome(result), left(assistant)) == ("completed", 5000)
        assert (account.status, assistant.connection.consents.count()) == (200, 2)
        evidence = consent_evidence(Operation.objects.get(order=result["order_id"]))
        assert "80.00 USD" in evidence["wording"]
        assert evidence["ip_address"] == "192.0.2.1"
        assert evidence["first_payment"]["order_id"] == first.checkout.orders.get().id

    def test_refuses_a_missing_tick_and_bad_values(self, assistant):
        assistant.grant("20.00")
        account = account_of(assistant)
        wrong = [
            {"agreed": ""},
            {"terms": "x"},
            *({"limit": text} for text in ("10", "x", "9" * 14)),
        ]

        for fields in wrong:
            account.submit("Raise limit", **{"limit": "80", "agreed": "on"} | fields)
            assert (account.status, left(assistant)) == (400, 2000), fields

    @pytest.mark.extended
    def test_lifts_no_pause(self, assistant):
        consent, account = assistant.grant("20.00"), account_of(assistant)
        account.submit("Pause budget")

        account.submit("Raise limit", limit="80", agreed="on")

        budget = Mandate.objects.get(id=consent.mandate_id)
        assert (budget.max_per_month, budget.status) == (8000, "suspended")

    def test_does_not_hide_a_final_decline_that_is_processed_later(self, assistant):
        consent = assistant.grant()
        account_of(assistant).submit("Raise limit", limit="200", agreed="on")

        pause_after_decline(OutboxEvent(payload={"consent_id": consent.id, "is_final": True}))

        assert outcome(assistant.pay_saved(assistant.cart())) == "mandate_suspended"

    @pytest.mark.extended
    def test_keeps_the_method_for_an_earlier_charge_without_an_outcome(self, assistant, stripe):
        assistant.grant()
        stripe.fault("drop_after", account=assistant.shop.account, method="POST")
        assert outcome(assistant.pay_saved(assistant.cart())) == "pending"
        account = account_of(assistant)

        account.submit("Raise limit", limit="200", agreed="on")
        account.submit("Remove")
        sync_consents()

        assert assistant.connection.consents.get(max_per_month=20000).removed_at is None


@pytest.mark.extended("True")
@pytest.mark.parametrize("sells_to_eu", [True, False])
def test_an_assistant_gets_the_withdrawal_form(acme, assistant, sells_to_eu):
    AgentSettings.objects.filter(merchant=acme.id).update(sells_to_eu=sells_to_eu)
    caches.clear_all()
    assistant.grant()
    order_id = assistant.pay_saved(assistant.cart())["order_id"]
    acme.order_action(order_id, "ship")
    returned = {"line_items": [{"index": 0, "quantity": 2}], "reason": "I withdraw"}

    for tool, arguments in (
        ("get_order", {}),
        ("request_cancellation", {}),
        ("request_return", returned),
    ):
        result = assistant.call(tool, order_id=order_id, **arguments)

        assert ("`withdrawal_url`" in result["next_step"]) == sells_to_eu
        if sells_to_eu:
            result = result.get("error", result)
            assert "Confirm withdrawal" in account_of(assistant).go(result["withdrawal_url"])
