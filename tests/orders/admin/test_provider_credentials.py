"""Staff set a merchant's provider credentials in the back office."""

from __future__ import annotations

from io import StringIO

import pytest
from django.contrib.auth.models import Group
from django.core.management import call_command
from django.views.debug import ExceptionReporter

from orders.handlers.registry import configured_handlers
from tests.orders.merchants.test_set_provider import row, shop_without_provider
from tests.support.shops.shop import new_key
from tests.support.shops.users import PASSWORD, SignedInUser, member_of, staff_of

pytestmark = pytest.mark.usefixtures("stripe")


def provider_admin():
    name = new_key("treasurer")
    call_command(
        "create_staff",
        name,
        "--group=finance",
        "--may-set-provider",
        password=PASSWORD,
        stdout=StringIO(),
    )
    return SignedInUser(name, PASSWORD, f"staff:{name}", "/admin/")


def form_path(shop, handler="stripe"):
    return f"/admin/orders/merchant/{shop.id}/providers/{handler}/"


def test_no_group_can_set_credentials(acme, rival):
    assert not Group.objects.filter(permissions__codename="set_provider").exists()
    finance = staff_of("finance")

    page = finance.see(f"/admin/orders/merchant/{acme.id}/")
    form = {"intent": "a" * 32, "secret_key": rival.account, "confirmed": "on"}

    assert f"/handlers/stripe/{acme.id}/events" in page
    assert form_path(acme) not in page
    assert finance.send(form_path(acme), form).status_code == 403
    assert row(acme).value("secret_key") == acme.account


@pytest.mark.extended
def test_first_credentials_are_checked_and_saved():
    shop, staff = shop_without_provider(), provider_admin()
    member = member_of(shop, "viewer")
    assert "None connected" in member.see("/orders/settings")
    assert "This field is required" in staff.do(form_path(shop))
    assert "Stripe does not recognise" in staff.do(form_path(shop), secret_key="sk_test_invalid")
    assert configured_handlers(shop.id) == []

    page = staff.do(form_path(shop), secret_key=shop.account)

    assert "The Stripe credentials are saved. Account: acct_" in page
    assert shop.account not in page + staff.see(form_path(shop))
    assert shop.bought()
    assert shop.mutations(mutation_type="set_provider")[0]["actor"] == staff.actor
    assert "Payment providers: Stripe<" in member.see("/orders/settings")
    staff.see(form_path(shop, "square"), status=404)


def test_an_empty_secret_keeps_its_value(acme):
    provider_admin().do(form_path(acme), webhook_secret="whsec_next")

    assert row(acme).values() == {"secret_key": acme.account, "webhook_secret": "whsec_next"}


def test_a_rejected_form_shows_no_secret_and_asks_for_each_again(acme):
    key = f"{acme.account}_rolled"
    form = provider_admin().opens(form_path(acme), secret_key=key, webhook_secret="hunter2")

    page = form.send().text
    assert "Must start with whsec_" in page
    assert key not in page
    assert "hunter2" not in page

    form.fields |= {"secret_key": "", "webhook_secret": "whsec_next"}
    assert "This field is required" in form.send().text
    assert row(acme).value("webhook_secret") == "whsec_test"


@pytest.mark.extended
def test_another_account_needs_confirmation(acme, rival):
    staff = provider_admin()
    assert "despite this warning" not in staff.see(form_path(acme))
    form = staff.opens(form_path(acme), secret_key=rival.account)

    page = form.send().text
    assert "If you switch accounts" in page
    assert "despite this warning" in page
    assert row(acme).value("secret_key") == acme.account

    form.fields |= {"secret_key": rival.account, "confirmed": "on"}
    assert "credentials are saved" in form.send().text
    assert row(acme).value("secret_key") == rival.account


def test_an_error_report_holds_no_secret(acme, monkeypatch, caplog):
    def fail(*args):
        raise RuntimeError

    monkeypatch.setattr("orders.merchants.credential_change.write_row", fail)
    staff, secret = provider_admin(), f"whsec_{acme.id}"
    staff.client.raise_request_exception = False

    response = staff.opens(form_path(acme), webhook_secret=secret).send()

    assert response.status_code == 500
    kind, error, trace = response.exc_info
    report = ExceptionReporter(response.wsgi_request, kind, error, trace).get_traceback_html()
    assert "write_row" in report
    assert secret not in report + response.text + caplog.text
