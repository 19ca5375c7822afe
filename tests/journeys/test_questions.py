"""Click counts for common customer questions and daily tasks, starting at sign-in.

Pressing Enter counts as a click. A test fails if its count differs from the one in the manual.
"""

from __future__ import annotations

import csv
import re
from pathlib import Path

import pytest

from orders.models import Mail
from sarvex.dev.servers import CHECKOUT
from tests.journeys.browser import Visitor
from tests.journeys.conftest import Visit
from tests.journeys.goods import buy
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import member_of, staff_of

ROW = re.compile(
    r"^\| (?P<journey>[^|]+?) +\| (?P<roles>[^|]+?) +\| (?P<clicks>\d+) +\|", re.MULTILINE
)
JOHN = {"name": "Jörg Müller", "email": "jm@example.com"}


def documented_clicks() -> dict[str, int]:
    """Return each journey's click count from docs/merchants/back-office.md."""
    text = (CHECKOUT / "docs/merchants/back-office.md").read_text()
    return {row["journey"]: int(row["clicks"]) for row in ROW.finditer(text)}


@pytest.fixture(params=["viewer", "manager", "support", "finance", "auditor"])
def reader(request: pytest.FixtureRequest, acme: Shop, visit: Visit) -> Visitor:
    """Sign in with each role that can view purchases."""
    visitor = visit()
    role = request.param
    user = member_of(acme, role) if role in {"viewer", "manager"} else staff_of(role)
    user.enter(visitor)
    return visitor


def only_for(*roles: str) -> pytest.MarkDecorator:
    """Run a journey as these roles."""
    return pytest.mark.parametrize("reader", roles, indirect=True)


@pytest.fixture
def number() -> str:
    """Return a unique merchant order number."""
    return new_key("W")


def assert_clicks(journey: str, *visitors: Visitor) -> None:
    """Check a journey's click count against the manual."""
    assert sum(visitor.clicks for visitor in visitors) == documented_clicks()[journey], journey


class TestCustomerQuestions:
    @pytest.mark.extended
    def test_was_i_charged_twice(self, acme: Shop, reader: Visitor, number: str) -> None:
        buy(acme, buyer=JOHN)
        buy(acme, buyer=JOHN, metadata={"merchant_order_id": number})

        reader.search("jm@example.com")
        reader.follow(number)

        reader.see("with the same items for 35.00 USD within 24 hours")
        reader.see("35.00 USD was charged once")
        assert_clicks("Was I charged twice?", reader)

    @pytest.mark.sample("manager")
    @only_for("manager", "support", "viewer", "finance", "auditor")
    def test_where_is_my_money(self, acme: Shop, reader: Visitor, number: str) -> None:
        order_id = acme.bought("pm_card_pendingRefund", metadata={"merchant_order_id": number})
        assert acme.order_action(order_id, "refund").status == 202

        reader.search(number)

        reader.see("Refund pending: 35.00 USD. Banks usually take 5 to 10 days.")
        assert_clicks("Where is my money?", reader)

    @pytest.mark.extended
    @only_for("viewer", "finance", "manager", "support", "auditor")
    def test_why_was_my_card_declined(self, acme: Shop, reader: Visitor, number: str) -> None:
        acme.bought()
        checkout = acme.checkout(metadata={"merchant_order_id": number}, buyer=JOHN)
        acme.complete(checkout, new_key(), "pm_card_chargeDeclinedInsufficientFunds")

        reader.search("9995")
        reader.follow(number)

        reader.see("Declined: the card has insufficient funds. No money was taken.")
        assert_clicks("Why was my card refused?", reader)

    @pytest.mark.extended
    @only_for("manager", "support", "finance")
    def test_i_got_no_confirmation(self, acme: Shop, reader: Visitor, number: str) -> None:
        order = buy(acme, buyer=JOHN, metadata={"merchant_order_id": number})

        reader.search(number)
        reader.follow("Send receipt")
        reader.press("Send receipt")

        reader.see("Receipt to jm@example.com")
        assert Mail.objects.get(checkout=order.checkout).recipient == "jm@example.com"
        assert_clicks("I got no confirmation", reader)


class TestSearch:
    # One role in each UI: `TestCustomerQuestions` searches and opens a result with every role.
    @pytest.mark.extended
    @only_for("viewer", "auditor")
    @pytest.mark.parametrize(
        ("journey", "text"),
        [
            ("Find by amount and day", "37.31 today"),
            ("Find by a misspelt name", "Joerg Mueler"),
            ("Find by the last four digits", "0505"),
        ],
    )
    def test_finds_the_purchase(
        self, acme: Shop, reader: Visitor, number: str, journey: str, text: str
    ) -> None:
        metadata = {"merchant_order_id": number}
        acme.bought("pm_card_jcb", buyer=JOHN, shipping_amount=731, metadata=metadata)
        acme.bought(buyer={"name": "Ada"})

        reader.search(text)
        reader.follow(number)

        reader.see(f"{number} · Jörg Müller")
        assert_clicks(journey, reader)


class TestDailyTasks:
    @pytest.mark.extended
    @only_for("manager", "finance")
    def test_partial_refund(self, acme: Shop, reader: Visitor, number: str) -> None:
        order = buy(acme, metadata={"merchant_order_id": number})

        reader.search(number)
        reader.follow("Refund")
        reader.fill("Extra amount in USD", "10,50")
        reader.page.get_by_label(re.compile("^Reason")).fill("Zip broken")
        reader.press(re.compile("^Refund 10.50 USD"))

        reader.see("10.50 USD refunded")
        assert acme.order(order.id)["amount_refunded"] == 1050
        assert_clicks("Refund in part", reader)

    @pytest.mark.extended
    def test_ask_for_approval_and_approve(self, acme: Shop, visit: Visit, number: str) -> None:
        order = buy(acme, metadata={"merchant_order_id": number})
        support, finance = visit(), visit()
        staff_of("support").enter(support)
        staff_of("finance").enter(finance)

        support.search(number)
        support.follow("Ask finance to refund")
        support.fill("Extra amount in USD", "35.00")
        support.fill("Reason", "Never arrived")
        support.press(re.compile("^Ask finance to refund 35.00 USD"))
        support.see("awaiting approval")
        finance.search(number)
        finance.follow("Approve refund")
        finance.press(re.compile("^Approve"))

        finance.see("Approved: 35.00 USD refunded.")
        assert acme.order(order.id)["amount_refunded"] == 3500
        assert_clicks("Ask for approval, and approve", support, finance)

    @pytest.mark.extended
    @only_for("manager", "support", "finance")
    def test_ship_twenty(self, acme: Shop, reader: Visitor, number: str) -> None:
        orders = [buy(acme, metadata={"merchant_order_id": f"{number}-{n}"}) for n in range(20)]
        lines = "\n".join(f"{number}-{n}\tTRACK-{n}\tDHL" for n in range(20))

        reader.page.reload()  # the tab was hidden while it was empty
        reader.follow(re.compile("^To ship"))
        reader.press("Ship orders")
        reader.page.get_by_role("textbox", name=re.compile("^Order, tracking number")).fill(lines)
        reader.press("Preview")
        reader.press("Ship 20 orders")

        reader.see("20 of 20 shipped")
        assert {acme.order(order.id)["status"] for order in orders} == {"shipped"}
        assert_clicks("Ship twenty orders", reader)

    @pytest.mark.extended
    @only_for("viewer", "auditor", "manager", "finance")
    def test_export_a_month(self, acme: Shop, reader: Visitor) -> None:
        buy(acme)

        reader.follow("Exports")
        with reader.page.expect_download() as download:
            reader.press("Export")

        text = Path(download.value.path()).read_text("utf-8-sig")
        assert {"date", "gross", "fee", "net"} <= set(next(csv.reader(text.splitlines())))
        suffix = " in the back office" if "/admin/" in reader.page.url else ""
        assert_clicks(f"Export a month{suffix}", reader)
