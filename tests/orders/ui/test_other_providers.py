"""A merchant without Stripe gets set-up, pages, search, exports, reconciliation and alerts."""

from __future__ import annotations

from datetime import timedelta
from io import StringIO

import pytest
from django.conf import settings
from django.core.management import CommandError, call_command
from django.utils import timezone

from orders.handlers.base import Handler
from orders.handlers.registry import configured_handlers, label_of
from orders.merchants.credentials import schemas
from orders.models import Merchant, ProviderComparison, ProviderEvent
from orders.reconciliation.provider_schedule import reconcile_due_providers
from orders.search.search import search
from sarvex.metrics.installation import _reconciliations
from tests.orders.admin.test_provider_credentials import form_path, provider_admin
from tests.orders.merchants.test_set_provider import row, run, shop_without_provider
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.database.restores import after_restore, lose_purchase
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.usefixtures("alone", "stripe")
HANDLERS = sorted(settings.PAYMENT_HANDLERS.keys() - {"stripe"})


@pytest.fixture(params=HANDLERS)
def shop(request):
    return open_shop("acme", handlers=(request.param,))


def buy_hours_ago(shop, sandbox):
    """Buy early enough for the provider's lists to show it."""
    sandbox.shift_clock(-5 * 3600)
    order = shop.order(shop.buy())
    sandbox.reset_clock()
    shop.provider().settle()
    return order


@pytest.mark.sample("braintree")
@pytest.mark.parametrize("handler", HANDLERS)
def test_credentials_are_checked_stored_and_never_shown(handler):
    shop, staff = shop_without_provider(), provider_admin()
    values = shop.provider(handler).credentials()
    secrets = [field.name for field in schemas()[handler].fields if field.secret]
    wrong = {name: values[name][:-4] + "abcd" for name in secrets if name in values}

    rejection = run(shop, values | wrong, "--yes", handler=handler)
    assert rejection.startswith("error: ")
    assert configured_handlers(shop.id) == []
    output = run(shop, values, handler=handler)
    assert f"{label_of(handler)} credentials of {shop.id} stored" in output
    assert "warning" not in output

    stored, form = row(shop, handler).sealed, staff.opens(form_path(shop, handler))
    form.fields |= {
        name: value for name, value in row(shop, handler).values().items() if name not in secrets
    }
    page = form.send().text
    assert "credentials are saved" in page
    assert row(shop, handler).sealed == stored
    shown = rejection + output + page + staff.see(form_path(shop, handler))
    assert [name for name in wrong if values[name][:-4] in shown] == []


@pytest.mark.extended
def test_pages_and_search_name_the_provider(shop):
    order_id, label = shop.buy(), label_of(shop.handler)
    shop.catch_up()
    shop.order_action(order_id, "refund", {"amount": 1000})
    shop.catch_up()
    member, staff = member_of(shop, "manager"), staff_of("finance")
    refund, charge = shop.operations()

    pages = [
        member.see(f"/orders/{order_id}"),
        member.see("/orders/settings"),
        staff.see(f"/admin/purchases/{order_id}/"),
        staff.see(f"/admin/orders/operation/{charge['id']}/"),
    ]
    for page in pages:
        assert label in page
        assert "Stripe" not in page
    for reference in (charge["reference"], refund["reference"]):
        result = search(reference, merchants=[shop.id])
        assert [checkout.id for checkout in result.purchases] == [charge["checkout_session_id"]]
        assert result.is_exact
    assert csv_rows(download_export("viewer", shop))[0]["payment_handler"] == shop.handler


def without_balance_report(monkeypatch, handler):
    default = Handler.balance_transactions
    monkeypatch.setattr(f"{settings.PAYMENT_HANDLERS[handler]}.balance_transactions", default)


def test_money_movements_name_a_provider_that_reports_none(monkeypatch):
    shop = open_shop("acme", handlers=("paypal",))
    without_balance_report(monkeypatch, shop.handler)
    note = f"cannot read money movements from {label_of(shop.handler)}"
    shop.buy()

    [note_row] = csv_rows(download_export("viewer", shop, file="money-movements"))

    assert note in note_row["date"]
    page = member_of(shop, "viewer").see("/orders/exports")
    assert note in page
    assert "could not be read" not in page


def test_money_movements_of_one_provider_do_not_wait_for_another(monkeypatch):
    without_balance_report(monkeypatch, "paypal")
    shop = open_shop("acme", handlers=("stripe", "paypal"))
    shop.buy()
    shop.buy(handler="paypal")

    charge, note = csv_rows(download_export("viewer", shop, file="money-movements"))

    assert (charge["provider"], charge["gross"]) == ("Stripe", "35.00")
    assert "from PayPal" in note["date"]


@pytest.mark.sample("adyen")
def test_reconciliation_is_scheduled_and_its_lag_is_reported(shop, stripe):
    shop.buy()
    shop.catch_up()
    now, label = timezone.now(), label_of(shop.handler)
    reconcile_due_providers(actor="system:test", now=now, time_limit=timedelta(minutes=1))
    cursor = ProviderComparison.objects.filter(merchant=shop.id)
    assert cursor.get().handler == shop.handler

    behind = now - timedelta(days=3)
    cursor.update(compared_until=behind, due_at=behind)
    lags = {
        sample.labels["handler"]: sample.value for sample in next(_reconciliations(now)).samples
    }
    assert [name for name, lag in lags.items() if lag > 2 * 86400] == [shop.handler]
    assert f"{shop.id} at {label}" in staff_of("support").see(f"/admin/?merchant={shop.id}")

    reconcile_due_providers(actor="system:test", now=now, time_limit=timedelta(minutes=1))
    assert cursor.get().compared_until > now - timedelta(days=2)

    output = StringIO()
    call_command("reconcile_provider", shop.id, date=f"{now:%F}", stdout=output, stderr=output)
    assert "0 to review" in output.getvalue()


@pytest.mark.extended
def test_after_restore_waits_for_the_lists_and_finds_a_lost_charge(shop, stripe):
    order, now = buy_hours_ago(shop, stripe), timezone.now()
    lose_purchase(order["checkout_session_id"])
    merchant, since = Merchant.objects.filter(id=shop.id), now - timedelta(hours=6)
    merchant.update(restored_since=since, compared_until=since, closed_at=now)
    assert f"{shop.id}:{shop.handler} is paused. {label_of(shop.handler)}" in after_restore()[0]

    shop.catch_up()
    merchant.get().unread_periods.update(closed_at=now - timedelta(hours=4))

    assert f"{shop.id}:{shop.handler}: resumed" in after_restore()[0]
    retry = shop.complete(order["checkout_session_id"], new_key(), shop.token())
    assert retry.json()["code"] == "checkout_already_completed"


def test_a_removed_provider_raises_no_alert():
    shop = open_shop("acme", handlers=("paypal",))
    behind = timezone.now() - timedelta(days=3)
    ProviderComparison.objects.create(
        merchant_id=shop.id, handler=shop.handler, compared_until=behind, due_at=behind
    )

    run(shop, b"", "--remove", handler=shop.handler)

    assert "Furthest behind" not in staff_of("support").see(f"/admin/?merchant={shop.id}")


@pytest.mark.extended
def test_reconcile_provider_continues_after_one_provider_fails():
    shop = open_shop("acme", handlers=("braintree", "stripe"))
    shop.provider("braintree").fault("error_before", times=None)
    output = StringIO()

    with pytest.raises(CommandError, match=r"^Braintree: "):
        call_command("reconcile_provider", shop.id, stdout=output, stderr=StringIO())

    assert "Stripe: 0 payments read" in output.getvalue()


def test_search_finds_the_transaction_id_of_paypals_dashboard():
    shop = open_shop("acme", handlers=("paypal",))
    order = shop.order(shop.buy())
    shop.catch_up()
    event = ProviderEvent.objects.get(merchant=shop.id, type="PAYMENT.CAPTURE.COMPLETED")
    assert event.reference != order["payment"]["reference"]

    [checkout] = search(event.reference, merchants=[shop.id]).purchases

    assert checkout.id == order["checkout_session_id"]


def test_a_name_that_looks_like_an_id_is_still_searched(acme):
    order_id = acme.bought(buyer={"name": "Ada Lovelace"})

    [checkout] = search("lovelace", merchants=[acme.id]).purchases

    assert checkout.id == acme.order(order_id)["checkout_session_id"]


def test_a_refund_before_settlement_reads_as_try_again_later():
    shop = open_shop("acme", handlers=("braintree",))
    order_id, manager = shop.buy(), member_of(shop, "manager")
    form = manager.opens(f"/orders/{order_id}/refund", amount="10.00")

    response = form.send()

    assert response.status_code == 409
    for page in (response.text, manager.see(f"/orders/{order_id}")):
        assert "Braintree allows this refund only after the payment has settled" in page
        assert "could not be reached" not in page

    shop.catch_up()
    form.send()
    assert shop.order(order_id)["amount_refunded"] == 1000


def test_amount_forms_allow_the_third_decimal_that_stripe_does_not():
    shop = open_shop("acme", handlers=("adyen",))
    checkout = shop.checkout(currency="kwd")
    order_id = shop.complete(checkout, new_key(), shop.token(currency="kwd")).json()["order_id"]
    shop.catch_up()

    member_of(shop, "manager").do(f"/orders/{order_id}/refund", amount="0.005")

    assert [refund["amount"] for refund in shop.operations() if refund["type"] == "refund"] == [5]


def test_a_failed_capture_warns_against_shipping():
    shop = open_shop("acme", handlers=("adyen",))
    order_id, manager = shop.buy(), member_of(shop, "manager")
    shop.catch_up()
    shop.provider().act("fail_capture", payment=shop.order(order_id)["payment"]["reference"])
    shop.catch_up()
    ship = f"/orders/{order_id}/ship"

    page = manager.see(f"/orders/{order_id}")
    assert "Do not ship" in page
    assert page.count("Capture failed") == 2  # the order and its payment
    assert "Do not ship: Adyen failed the capture" in manager.see(ship)
    assert "Do not ship: the provider failed the capture" in manager.do(ship)
    assert "The order is shipped." in manager.do(ship, despite_failed_capture="on")


@pytest.mark.extended
def test_an_outcome_that_cannot_be_ruled_out_is_queued_for_staff():
    shop = open_shop("acme", handlers=("adyen",))
    order_id, staff = shop.buy(), staff_of("finance")
    shop.catch_up()
    shop.provider().fault("drop_before", method="POST")
    operation = shop.order_action(order_id, "refund").json()
    queue = f"/admin/purchases/?merchant={shop.id}&queue=needs_staff"
    assert order_id not in staff.see(queue)

    shop.let_time_pass(63)
    staff.do(f"/admin/orders/operation/{operation['id']}/look-up/")

    assert order_id in staff.see(queue)
    assert "then resolve it" in staff.see(f"/admin/purchases/{order_id}/")
    assert "cannot prove from Adyen" in staff.see(
        f"/admin/orders/operation/{operation['id']}/settle/"
    )
