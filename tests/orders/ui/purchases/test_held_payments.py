"""A manager resolves a payment whose outcome the provider cannot confirm."""

import pytest
from django.utils import timezone

from orders.clock import database_now
from orders.handlers.registry import handler_for
from orders.models import Merchant, Operation
from orders.payments import look_up
from orders.payments.outcomes.accounts import account_of
from orders.reports.attempt_counts import attempt_counts
from tests.orders.api.intents import make_intent
from tests.orders.ui.states import is_listed, purchase
from tests.support.buyers.buyer import Tab
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.users import member_of, staff_of

FAILED = {"verdict": "failed", "reference": "", "reason": "Not in the dashboard"}


def hold(shop, fault="drop_before", **options):
    """Return a checkout with a held payment, and the path of the form that resolves it."""
    checkout, token = shop.checkout(), shop.token()
    shop.provider().fault(fault, method="POST", **options)
    operation = shop.complete(checkout, new_key(), token).json()
    shop.let_time_pass(63)
    look_up.look_up(operation["id"], actor="system:test", now=database_now())
    assert purchase(shop, checkout)["status_detail"] == "being_checked"
    return checkout, f"/orders/payments/{operation['id']}/resolve"


def post(user, path):
    form = {"intent": "a" * 32, "accept_late_completion": "on", **FAILED}
    return user.send(path, form)


@pytest.fixture
def shop(stripe):
    return open_shop("acme", handlers=("braintree",))


@pytest.fixture
def held_at_stripe(acme):
    return hold(acme, "error_before", status=500)


def test_a_payment_resolved_as_not_charged_reads_not_paid(shop):
    checkout, path = hold(shop)
    manager = member_of(shop, "manager")
    assert f'primary" href="{path}">Resolve payment' in manager.see(f"/orders/{checkout}")
    assert "cannot prove from Braintree" in manager.see(path)

    page = manager.do(path, **FAILED)

    status = purchase(shop, checkout)
    assert status["status_detail"] == "not_charged"
    assert status["status_message"].startswith("Not paid: a manual check found no charge")
    row = manager.see("/orders/?payment_status=failed").partition("<tbody>")[2]
    assert "Not paid" in row
    for text in (page, row, Tab(shop, checkout).text):
        assert "declined" not in text.lower()
        assert "settled_by_hand" not in text
        assert "staff" not in text.lower()
    assert not is_listed(shop, checkout, "payment_status=declined")
    now = timezone.now()
    counts = attempt_counts(
        Merchant.objects.get(id=shop.id), first=now.date().replace(day=1), last=now.date(), now=now
    )
    assert not any(day.declined for days in counts.days.values() for day in days.values())
    assert shop.complete(checkout, new_key(), shop.token()).status == 200


@pytest.mark.extended
def test_the_risk_must_be_accepted_and_a_later_charge_is_caught(acme, stripe, held_at_stripe):
    checkout, path = held_at_stripe
    manager = member_of(acme, "manager")
    assert "could move the money twice" in manager.see(path)
    assert "Confirm that you accept this risk" in manager.do(path, **FAILED)

    manager.do(path, accept_late_completion="on", **FAILED)
    assert purchase(acme, checkout)["status_detail"] == "released_unconfirmed"

    make_intent(stripe, acme, acme.operations()[0]["id"])
    acme.post_events(stripe)
    assert purchase(acme, checkout)["status_detail"] == "charged_without_order"


def test_a_payment_that_the_provider_has_cannot_be_marked_as_failed(acme, stripe):
    checkout, manager = acme.checkout(), member_of(acme, "manager")
    operation = acme.complete(checkout, new_key(), "pm_sandbox_drop_after").json()
    path = f"/orders/payments/{operation['id']}"

    assert "The provider reports that it succeeded" in post(manager, f"{path}/resolve").text
    assert "the payment succeeded" in manager.do(f"{path}/check")
    assert purchase(acme, checkout)["status_detail"] == "to_ship"


def test_only_the_merchants_managers_can_resolve(acme, rival, held_at_stripe):
    checkout, path = held_at_stripe
    shipper = member_of(acme, "shipper")

    assert path not in shipper.see(f"/orders/{checkout}")
    assert post(shipper, path).status_code == 403
    assert post(member_of(rival, "manager"), path).status_code == 404
    assert purchase(acme, checkout)["status_detail"] == "being_checked"


@pytest.mark.sample("same key")
@pytest.mark.parametrize("suffix", ["", "_rolled2"], ids=["same key", "another key"])
def test_a_shared_account_is_left_to_staff(acme, rival, held_at_stripe, suffix):
    checkout, path = held_at_stripe
    rival.set_stripe_key(acme.account + suffix)
    account_of(handler_for("stripe", Merchant.objects.get(id=rival.id)))  # as reconciliation does

    response = post(member_of(acme, "manager"), path)

    assert response.status_code == 409
    assert "shared with another merchant" in response.text
    assert "Current status at Stripe" not in response.text
    assert purchase(acme, checkout)["status_detail"] == "being_checked"
    post(staff_of("finance"), f"{path.replace('/orders/', '/admin/purchases/')}/")
    assert purchase(acme, checkout)["status_detail"] == "released_unconfirmed"


def test_a_former_account_is_left_to_staff(acme, held_at_stripe):
    checkout, path = held_at_stripe
    acme.set_stripe_key(f"{acme.account}other")

    assert "your current Stripe account" in post(member_of(acme, "manager"), path).text
    assert purchase(acme, checkout)["status_detail"] == "being_checked"


def test_the_installations_credentials_are_left_to_staff(acme, held_at_stripe, settings):
    checkout, path = held_at_stripe
    settings.PAYMENT_HANDLERS = {"stripe": "tests.orders.handlers.examplepay.minimal.ExamplePay"}

    assert "belong to this Sarvex installation" in post(member_of(acme, "manager"), path).text
    assert Operation.objects.get(checkout=checkout).status == "indeterminate"
