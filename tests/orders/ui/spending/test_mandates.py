"""A mandate's page, and suspending, resuming and revoking there."""

import re

import pytest
from django.db import connection

from orders.models import Mandate
from orders.ui.spending.mandate_history import stops_of
from tests.orders.ui.spending.pages import ASYNC, BASE, MARKUP, priced, section, text
from tests.support.shops.shop import open_shop
from tests.support.shops.users import member_of
from tests.support.spending.cards import new_card
from tests.support.spending.mandates import change_mandate, new_mandate, purchase, read_mandate
from tests.support.spending.payouts import new_payee

pytestmark = pytest.mark.usefixtures("stripe")


class TestPage:
    @pytest.mark.extended
    def test_shows_each_limit_and_links_each_payment(self, acme, manager):
        payee = new_payee(acme, max_total=20000, max_per_day=15000, max_purchases=9)
        card = new_card(acme, payee.mandate)
        order = purchase(acme, payee.mandate, **priced(3500, "Paper")).json()["order_id"]
        payout = payee.pay("INV-7").json()["payout_id"]
        card.pay(1000)

        page = manager.see(f"{BASE}/mandates/{payee.mandate}")

        used = "60.00 USD spent 10.00 USD held"
        assert re.search(
            rf"150.00 USD per day Resets .* {used} 80.00 USD left Limit: 200.00 USD in total {used}"
            " 130.00 USD left Limit: 9 purchases 3 used 6 left",
            section(page, "usage"),
        )
        assert re.search(
            "Card payment: Visa.* Held 10.00 USD Payout to Northwind Printing: INV-7 .* Spent 25.00"
            " USD Purchase: Paper .* Spent 35.00 USD",
            section(page, "reservations"),
        )
        assert "Per purchase No limit Per day 150.00 USD" in section(page, "limits")
        assert "SKUs All Providers All Payouts to Northwind Printing" in section(page, "details")
        checkout = acme.order(order)["checkout_session_id"]
        for url in (f"/orders/{checkout}", f"{BASE}/payouts/{payout}", f"{BASE}/cards/{card.id}"):
            assert f'href="{url}"' in page
            assert f'href="{BASE}/mandates/{payee.mandate}"' in manager.see(url)
        assert f"150.00 USD per day {used} 80.00 USD left" in text(manager.see(f"{BASE}/mandates"))

    def test_explains_holds_and_releases(self, acme, stripe, manager):
        mandate = new_mandate(acme)
        purchase(acme, mandate, pm="pm_card_visa_chargeDeclined")
        purchase(acme, mandate, capture="manual")
        order = purchase(acme, mandate, capture="manual").json()["order_id"]
        acme.order_action(order, "capture", {"amount": 1200})
        stripe.fault("drop_after", account=acme.account, method="POST")
        purchase(acme, mandate)

        assert re.search(
            "outcome is unknown.* Held 35.00 .*35.00 USD was reserved at first.* Spent 12.00 "
            ".*Authorised, not captured yet.* Held 35.00 .*declined.* Released 35.00",
            section(manager.see(f"{BASE}/mandates/{mandate}"), "reservations"),
        )

    def test_lists_only_its_own_denials(self, acme, manager):
        mandate, other = new_mandate(acme, max_total=1000), new_mandate(acme, skus=["PEN"])
        purchase(acme, mandate)
        purchase(acme, other)

        denials = section(manager.see(f"{BASE}/mandates/{mandate}"), "denials")

        assert "10.00 USD is left, which does not cover 35.00 USD" in denials
        assert "SKU" not in denials

    def test_reads_the_audit_log_through_its_index(self, acme):
        mandate = Mandate.objects.get(id=new_mandate(acme))
        query, parameters = stops_of(mandate).query.sql_with_params()
        # Without the merchant, only this index can return the rows in order.
        query = query.replace('"audit_mutationattempt"."merchant_id" = %s', "%s::text IS NOT NULL")
        with connection.cursor() as cursor:
            cursor.execute("SET enable_seqscan = off")
            cursor.execute(f"EXPLAIN {query}", parameters)
            plan = str(cursor.fetchall())
            cursor.execute("RESET enable_seqscan")

        assert "trail_of_a_mandate" in plan

    def test_shows_a_reset_in_the_merchants_time_zone(self):
        shop = open_shop("tokyo", time_zone="Asia/Tokyo")
        mandate = new_mandate(shop, max_per_day=9, time_zone="UTC")
        purchase(shop, mandate)

        page = member_of(shop, "viewer").see(f"{BASE}/mandates/{mandate}")

        assert re.search(r"Resets \d+ \w+ \d+, 09:00 .* midnight in UTC", section(page, "usage"))
        assert re.search(r"resets at \d+ \w+ \d+, 09:00", section(page, "denials"))

    def test_keeps_a_denied_sku_as_text(self, acme, manager):
        mandate, basket = new_mandate(acme, skus=["PEN"]), priced(500)
        basket["line_items"][0]["sku"] = sku = f"{MARKUP} 2027-13-45T00:00:00.000Z"
        purchase(acme, mandate, **basket)

        assert sku in section(manager.see(f"{BASE}/mandates/{mandate}"), "denials")

    def test_warns_until_the_agents_keys_require_a_mandate(self, acme, manager):
        path, warning = f"{BASE}/mandates/{new_mandate(acme)}", "can still pay for checkouts"
        key = "/orders/keys/" + "_".join(acme.keys["agent"].split("_")[:3])
        assert warning in manager.see(path)

        manager.do(f"{key}/require-mandate")

        assert warning not in manager.see(path)
        orphan = new_mandate(acme, agent="nobody")
        assert "No valid agent key is named nobody" in manager.see(f"{BASE}/mandates/{orphan}")


@pytest.mark.parametrize(("action", "status"), [("suspend", "suspended"), ("revoke", "revoked")])
class TestStop:
    @pytest.mark.sample("suspend-suspended")
    def test_reports_cancelled_submitted_and_spent_amounts(
        self, acme, stripe, manager, action, status
    ):
        mandate = new_mandate(acme)
        purchase(acme, mandate, **priced(1100, "Paid"))
        stripe.fault("drop_after", account=acme.account, method="POST")
        purchase(acme, mandate, **priced(2200, "Unknown"))
        purchase(acme, mandate, headers=ASYNC, **priced(3300, "Queued"))
        form = manager.opens(f"{BASE}/mandates/{mandate}/{action}")

        first, second = form.send(), form.send()

        assert read_mandate(acme, mandate)["status"] == status
        assert f"The mandate is {status}." in first.text
        assert "Nothing was done twice" in second.text
        for page in (first.text, second.text):
            for name, pattern in {
                "cancelled": "Cancelled: 1 .*Queued .* Cancelled 33.00 USD",
                "submitted": "Already submitted: 1 .*Unknown .* Held 22.00 USD",
                "spent": "Spent .*: 1 .*Paid .* Spent 11.00 USD",
            }.items():
                assert re.fullmatch(pattern, section(page, name))
        (entry,) = acme.mutations(mutation_type=f"{action}_mandate")
        assert entry["actor"] == manager.actor
        assert f'href="{first.request["PATH_INFO"]}"' in manager.see(f"{BASE}/mandates/{mandate}")

    def test_shows_the_report_of_an_earlier_revocation(self, acme, manager, action, status):
        mandate = new_mandate(acme)
        purchase(acme, mandate, headers=ASYNC)
        form = manager.opens(f"{BASE}/mandates/{mandate}/{action}")
        change_mandate(acme, mandate, "revoke")

        page = form.send().text

        assert "The mandate is revoked." in page
        assert "by default (API key)" in text(page)
        assert section(page, "cancelled").startswith("Cancelled: 1")


class TestResume:
    def test_allows_spending_again(self, acme, manager):
        mandate = new_mandate(acme)
        stop = manager.opens(f"{BASE}/mandates/{mandate}/suspend")
        stop.send()

        page = manager.do(f"{BASE}/mandates/{mandate}/resume")

        assert re.match("History Resumed .* Suspended .* Created ", section(page, "history"))
        replay = stop.send().text
        assert "The mandate is active." in replay
        assert "status has changed since" in replay
        assert purchase(acme, mandate).status == 200

    @pytest.mark.extended
    def test_fails_if_the_mandate_was_revoked_meanwhile(self, acme, manager):
        mandate = new_mandate(acme)
        change_mandate(acme, mandate, "suspend")
        form = manager.opens(f"{BASE}/mandates/{mandate}/resume")
        change_mandate(acme, mandate, "revoke")

        page = form.send()

        assert (page.status_code, "The mandate was revoked." in page.text) == (409, True)
        assert "denied nothing" in manager.see(f"{BASE}/mandates/{mandate}")
