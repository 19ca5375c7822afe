"""Beneficiaries and payouts on the merchant's pages."""

import re

import pytest

from orders.models import Beneficiary
from tests.orders.ui.spending.pages import BASE, section, text
from tests.support.shops.shop import open_shop
from tests.support.shops.users import member_of
from tests.support.spending.payouts import connect, new_payee

pytestmark = pytest.mark.usefixtures("stripe")
CREATE = f"{BASE}/beneficiaries/create"


class TestBeneficiary:
    @pytest.mark.parametrize("handler", ["stripe", "paypal"])
    def test_saves_an_existing_account_once(self, handler):
        shop = open_shop("acme", handlers=(handler,))
        destination = connect(shop).create_account() if handler == "stripe" else "Ada@Example.com"
        fields = {"name": "Ada\u00a0 Ltd", "handler": handler, "destination": f" {destination} "}
        form = member_of(shop, "manager").opens(CREATE, **fields)

        form.send()
        page = form.send().text

        saved = Beneficiary.objects.get(merchant=shop.id)
        assert (saved.name, saved.destination.lower()) == ("Ada Ltd", destination.lower())
        assert re.search("is saved. This form was already submitted.* Ada Ltd Active", text(page))

    def test_creates_an_account_and_onboards_it(self, acme, manager):
        form = manager.opens(
            CREATE, name="Ada", handler="stripe", email="a@x.example", country="gb"
        )
        form.send()
        path = form.send().request["PATH_INFO"]
        (account,) = connect(acme).accounts()
        assert account["country"] == "GB"

        page = manager.confirm(f"{path}/onboarding-link", {})

        link = re.search(r'data-copy="link">(http[^<]+)', page.text)[1]
        assert "no-store" in page.headers["Cache-Control"]
        assert link not in f"{manager.see(path)}{acme.mutations()}"
        assert "cannot yet receive" in manager.send(f"{path}/check", {}).text
        connect(acme).finish_onboarding(account["id"])
        assert "Ada Active" in text(manager.send(f"{path}/check", {}).text)

    def test_reports_an_unreachable_provider(self, acme, manager):
        path = manager.opens(CREATE, name="Ada", handler="stripe").send().request["PATH_INFO"]
        connect(acme).fault("drop_before", method="POST", path="/v1/account_links")
        connect(acme).fault("drop_before", method="GET", path="/v1/accounts/*", times=5)

        assert "could not be created" in manager.confirm(f"{path}/onboarding-link", {}).text
        assert "could not be checked" in manager.send(f"{path}/check", {}).text

    def test_says_when_the_outcome_is_unknown(self, acme, manager):
        connect(acme).fault("drop_after", method="POST", path="/v1/accounts")

        page = manager.do(CREATE, name="Ada", handler="stripe")

        assert re.search("do not create it again.* Ada Being checked", text(page))

    def test_keeps_the_input_when_a_field_is_wrong(self, acme, manager):
        for invalid_fields, message in [
            ({"destination": "ada@example.com"}, "acct_"),
            ({"destination": "acct_1Unknown"}, "Is not connected"),
            ({"destination": "acct_1Unknown", "email": "a@x.example"}, "only for a new account"),
            ({"country": "USA"}, "two-letter"),
            ({"handler": "paypal"}, "valid choice"),
            ({"name": "Ada Ltd\u200b"}, "invisible"),
        ]:
            page = manager.opens(
                CREATE, **{"name": "Ada Ltd", "handler": "stripe", **invalid_fields}
            ).send()

            errors = " ".join(re.findall(r'class="errorlist".*?</ul>', page.text))
            assert (page.status_code, message in errors) == (422, True), invalid_fields
            assert 'value="Ada Ltd' in page.text
        assert not Beneficiary.objects.filter(merchant=acme.id).exists()


class TestPayout:
    def test_shows_paid_failed_and_unknown_payouts(self, acme, manager):
        payee = new_payee(acme)
        payee.pay("PAID", amount=1000)
        connect(acme).reverse(connect(acme).transfers()[0]["id"], 400)
        acme.deliver_events()
        connect(acme).fault("drop_after", kind="payout")
        payee.pay("LOST", amount=2000)
        connect(acme).configure(insufficient_balance=True)
        payee.pay("FAILED", amount=3000)

        paid, lost, failed = (manager.see(f"{BASE}/payouts/{p['id']}") for p in payee.payouts())

        assert "4.00 USD was returned" in paid
        assert "may have been paid" in lost
        assert "balance" in section(failed, "operations")
        for path in ("payouts", f"beneficiaries/{payee.beneficiary}"):
            assert re.search(
                "FAILED .* Failed Test 30.00 USD LOST .* Being checked Test 20.00 USD"
                " PAID 4.00 USD returned .* Paid Test 10.00 USD",
                text(manager.see(f"{BASE}/{path}")),
            )
