"""Steps, at both web faces: asked on one page, done once however they are sent."""

from __future__ import annotations

import re

import pytest

from idempotency.models import IdempotencyRecord
from orders.models import Operation
from orders.sandbox.client import SandboxControl
from tests.orders.reconciliation.test_lagging_reads import lagging
from tests.orders.ui.conftest import Desk, desk_of, in_both_uis
from tests.shop import Shop, open_shop
from tests.threads import at_once

REFUNDS = "/v1/refunds"
OFFERED = re.compile(r">([^<>]+)</(?:a|span)>")
TWICE = "Nothing was done twice"


class TestARefund:
    def test_sent_ten_times_at_once_is_made_once(
        self, acme: Shop, stripe: SandboxControl, desk: Desk, web: str
    ) -> None:
        path = desk.path(acme.bought(), "refund")
        form = desk.person.at(web).opens(path, amount="10.00", reason="Late")
        stripe.fault("delay", account=acme.account, path=REFUNDS, ms=300, times=None)

        pages = at_once(*[form.send] * 10)

        assert stripe.summary(acme.account).refunds == 1
        assert all("10.00 USD refunded." in page.text for page in pages)

    def test_from_an_older_page_is_refused_and_shows_the_money_as_it_is(
        self, acme: Shop, stripe: SandboxControl, desk: Desk
    ) -> None:
        order_id = acme.bought()
        form = desk.person.opens(desk.path(order_id, "refund"), amount="5.00", reason="Late")
        acme.ask(order_id, "refund", {"amount": 100})

        page = form.send()

        assert page.status_code == 409
        assert "Not done." in page.text
        assert "<dt>Refunded</dt><dd>1.00 USD</dd>" in page.text
        assert stripe.summary(acme.account).refunds == 1

    @in_both_uis
    def test_under_somebody_elses_intent_is_refused(
        self, acme: Shop, stripe: SandboxControl, desk: Desk
    ) -> None:
        path = desk.path(acme.bought(), "refund")
        form = desk.person.opens(path, amount="5.00", reason="Late")
        form.send()
        other = desk_of("pages" if path.startswith("/orders") else "admin", acme).person

        page = other.send(path, form.fields)

        assert page.status_code == 409
        assert stripe.summary(acme.account).refunds == 1

    def test_is_asked_for_once_more_when_the_button_has_said_another_amount(
        self, acme: Shop, stripe: SandboxControl, desk: Desk
    ) -> None:
        """Without a script the button cannot follow what is typed."""
        path = desk.path(acme.bought(), "refund")
        form = desk.person.opens(path, amount="10.00", reason="Late", says="Refund 35.00 USD")

        page = form.send()

        assert "Not done yet." in page.text
        assert ">Refund 10.00 USD</button>" in page.text
        assert stripe.summary(acme.account).refunds == 0
        form.fields["says"] = "Refund 10.00 USD"
        assert "10.00 USD refunded." in form.send().text
        assert TWICE in form.send().text

    @pytest.mark.parametrize(("typed", "spelt"), [("12.345", "12,345.00"), ("2,500", "2,500.00")])
    def test_of_an_amount_that_reads_in_two_ways_is_spelt_out_first(
        self, acme: Shop, stripe: SandboxControl, desk: Desk, typed: str, spelt: str
    ) -> None:
        path = desk.path(acme.bought(), "refund")

        page = desk.person.do(path, amount=typed, reason="Late", says=f"Refund {typed} USD")

        assert f">Refund {spelt} USD</button>" in page
        assert stripe.summary(acme.account).refunds == 0

    def test_of_an_amount_with_a_comma_is_made_at_once(
        self, acme: Shop, stripe: SandboxControl, desk: Desk
    ) -> None:
        path = desk.path(acme.bought(), "refund")

        page = desk.person.do(path, amount="10,50", reason="Late", says="Refund 10,50 USD")

        assert "10.50 USD refunded." in page

    def test_that_a_bank_has_yet_to_end_is_on_its_way(
        self, acme: Shop, stripe: SandboxControl, desk: Desk
    ) -> None:
        path = desk.path(acme.bought("pm_card_pendingRefund"), "refund")

        page = desk.person.do(path, reason="Late")

        assert "The refund of 35.00 USD is on its way; banks take 5 to 10 days." in page
        assert "gave no answer" not in page

    @pytest.mark.parametrize("fault", ["drop_before", "drop_after", "empty"])
    def test_of_unknown_outcome_is_never_said_to_have_failed(
        self, acme: Shop, stripe: SandboxControl, desk: Desk, fault: str
    ) -> None:
        path = desk.path(acme.bought(), "refund")
        stripe.fault(fault, account=acme.account, method="POST", path=REFUNDS)
        form = desk.person.opens(path, reason="Late")

        page = form.send().text

        assert "35.00 USD may have been refunded; it is being checked." in page
        sent_before = desk.person.see(f"{path}?intent={form.fields['intent']}")
        assert "its outcome is being checked" in sent_before
        assert "<button" not in sent_before.partition("<main")[2].partition("</main>")[0]
        assert "Nothing is left to refund" in desk.person.see(path)

    def test_that_the_provider_refuses_says_so(
        self, acme: Shop, stripe: SandboxControl, desk: Desk
    ) -> None:
        order_id = acme.bought()
        stripe.fault(
            "error_before", account=acme.account, path=REFUNDS, method="POST", status=400,
            type="invalid_request_error", code="charge_disputed", message="Charge is disputed.",
        )  # fmt: skip

        page = desk.person.do(desk.path(order_id, "refund"), reason="Late")

        assert "The payment provider declined it:" in page
        assert acme.order(order_id)["amount_refund_pending"] == 0

    @in_both_uis
    def test_names_who_asked_and_why(self, acme: Shop, stripe: SandboxControl, desk: Desk) -> None:
        order_id = acme.bought()
        form = desk.person.opens(desk.path(order_id, "refund"), reason="Sleeve torn")

        form.send()

        refund = Operation.objects.get(order_id=order_id, type="refund")
        assert refund.actor == desk.person.actor
        assert refund.idempotency_key.endswith(f":{form.fields['intent']}")
        assert refund.handler_request["reason"] == "Sleeve torn"
        record = IdempotencyRecord.objects.get(id=refund.record_id)
        assert (record.route, record.subject) == ("refund_order", order_id)


class TestConfirming:
    def test_goods_that_were_missing_takes_a_word_that_they_are_there(
        self, stripe: SandboxControl
    ) -> None:
        for face in ("pages", "admin"):
            shop = open_shop("careful", confirm="manual")
            desk, order_id = desk_of(face, shop), shop.bought()
            assert shop.ask(order_id, "confirm", {"stock_available": False}).status == 409
            form = desk.person.opens(desk.path(order_id, "confirm"))

            assert "Confirm the order only when its items are in stock." in form.send().text
            form.fields["in_stock"] = "on"
            assert "The order is confirmed." in form.send().text
            assert TWICE in form.send().text


class TestShipping:
    def test_a_disputed_order_takes_a_word_and_is_done_once(
        self, acme: Shop, stripe: SandboxControl, desk: Desk
    ) -> None:
        order_id = acme.bought()
        before = desk.person.opens(desk.path(order_id, "ship"), carrier="DHL")
        stripe.dispute(acme.order(order_id)["payment"]["reference"], account=acme.account)
        acme.hear_all(stripe, "charge.dispute.created")

        assert "Do not ship: the buyer&#x27;s bank disputes" in before.send().text
        assert acme.order(order_id)["status"] == "confirmed"
        form = desk.person.opens(desk.path(order_id, "ship"), despite_dispute="on")
        assert "The order is shipped." in form.send().text
        assert TWICE in form.send().text

    def test_a_waiting_dispute_needs_confirmation(self, acme, desk):
        order_id = acme.bought()
        path, payment = desk.path(order_id, "ship"), acme.order(order_id)["payment"]["reference"]
        with lagging(acme, payment):
            acme.provider().dispute(payment)

        page = desk.person.opens(path).send().text
        assert "has reported a dispute" in page
        assert "Ship despite the dispute" in page
        assert "The order is shipped." in desk.person.opens(path, despite_dispute="on").send().text

    def test_by_two_people_is_done_by_the_first(
        self, acme: Shop, stripe: SandboxControl, desk: Desk
    ) -> None:
        path = desk.path(acme.bought(), "ship")
        forms = [desk.person.opens(path, carrier=carrier) for carrier in ("PostNord", "DHL")]

        first, second = (form.send() for form in forms)

        assert "The order is shipped." in first.text
        assert (second.status_code, "Not done." in second.text) == (409, True)


class TestAnOffer:
    """What the page of an order offers, by who looks."""

    @pytest.mark.parametrize(
        ("face", "role", "reserved", "paid"),
        [
            (
                "pages",
                "manager",
                ["Capture", "Void"],
                ["Ship", "Refund", "Cancel order"],
            ),
            (
                "pages",
                "viewer",
                ["A manager can capture or void this."],
                ["A manager can ship or refund this."],
            ),
            (
                "admin",
                "finance",
                ["Capture", "Void"],
                ["Ship", "Refund", "Cancel order"],
            ),
            (
                "admin",
                "support",
                ["Finance can capture or void this."],
                ["Ship", "Ask finance to refund", "Cancel order"],
            ),
        ],
    )
    def test_is_what_the_viewer_may_do_or_who_may(
        self,
        acme: Shop,
        stripe: SandboxControl,
        face: str,
        role: str,
        reserved: list[str],
        paid: list[str],
    ) -> None:
        desk = desk_of(face, acme, role)
        for order_id, expected in (
            (acme.bought(capture="manual"), reserved),
            (acme.bought(), paid),
        ):
            page = desk.person.see(desk.order(order_id))
            offers = page.partition('<div class="actions no-print">')[2].partition("</div>")[0]
            assert OFFERED.findall(offers) == expected
