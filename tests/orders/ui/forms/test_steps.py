"""Order action forms in both UIs. Each applies once, however often it is submitted."""

from __future__ import annotations

import re

import pytest

from idempotency.models import IdempotencyRecord
from orders.models import Operation
from orders.sandbox.client import SandboxControl
from tests.orders.reconciliation.test_lagging_reads import lagging
from tests.orders.ui.conftest import UiUser, in_both_uis, sign_in_to
from tests.support.database.threads import at_once
from tests.support.shops.shop import Shop, open_shop

REFUNDS = "/v1/refunds"
ACTION_LABEL = re.compile(r">([^<>]+)</(?:a|span|p)>")
REPLAY_NOTICE = "Nothing was done twice"


class TestARefund:
    def test_ten_concurrent_submissions_refund_once(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser, web: str
    ) -> None:
        path = ui_user.path(acme.bought(), "refund")
        form = ui_user.session.at(web).opens(path, amount="10.00", reason="Late")
        stripe.fault("delay", account=acme.account, path=REFUNDS, ms=300, times=None)

        pages = at_once(*[form.send] * 10)

        assert stripe.summary(acme.account).refunds == 1
        assert all("10.00 USD refunded." in page.text for page in pages)

    @pytest.mark.extended
    def test_stale_form_is_rejected_and_shows_current_amounts(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser
    ) -> None:
        order_id = acme.bought()
        form = ui_user.session.opens(ui_user.path(order_id, "refund"), amount="5.00", reason="Late")
        acme.order_action(order_id, "refund", {"amount": 100})

        page = form.send()

        assert page.status_code == 409
        assert "Not done." in page.text
        assert "<dt>Refunded</dt><dd>1.00 USD</dd>" in page.text
        assert stripe.summary(acme.account).refunds == 1

    @pytest.mark.extended
    @in_both_uis
    def test_rejects_another_users_intent(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser
    ) -> None:
        path = ui_user.path(acme.bought(), "refund")
        form = ui_user.session.opens(path, amount="5.00", reason="Late")
        form.send()
        other = sign_in_to("pages" if path.startswith("/orders") else "admin", acme).session

        page = other.send(path, form.fields)

        assert page.status_code == 409
        assert stripe.summary(acme.account).refunds == 1

    @pytest.mark.extended
    def test_needs_confirmation_if_the_button_showed_another_amount(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser
    ) -> None:
        """Without JavaScript, the button's label does not follow the amount field."""
        path = ui_user.path(acme.bought(), "refund")
        form = ui_user.session.opens(path, amount="10.00", reason="Late", says="Refund 35.00 USD")

        page = form.send()

        assert "Not done yet." in page.text
        assert ">Refund 10.00 USD</button>" in page.text
        assert stripe.summary(acme.account).refunds == 0
        form.fields["says"] = "Refund 10.00 USD"
        assert "10.00 USD refunded." in form.send().text
        assert REPLAY_NOTICE in form.send().text

    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("entered", "formatted"), [("12.345", "12,345.00"), ("2,500", "2,500.00")]
    )
    def test_ambiguous_amount_needs_confirmation(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser, entered: str, formatted: str
    ) -> None:
        path = ui_user.path(acme.bought(shipping_amount=2_000_000), "refund")

        page = ui_user.session.do(path, extra=entered, reason="Late", says=f"Refund {entered} USD")

        assert f">Refund {formatted} USD</button>" in page
        assert stripe.summary(acme.account).refunds == 0

    @pytest.mark.extended
    def test_accepts_a_decimal_comma(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser
    ) -> None:
        path = ui_user.path(acme.bought(), "refund")

        page = ui_user.session.do(path, amount="10,50", reason="Late", says="Refund 10.50 USD")

        assert "10.50 USD refunded." in page

    @pytest.mark.extended
    def test_pending_refund_shows_the_expected_delay(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser
    ) -> None:
        path = ui_user.path(acme.bought("pm_card_pendingRefund"), "refund-all")

        page = ui_user.session.do(path, reason="Late")

        assert "The refund of 35.00 USD is on its way; banks take 5 to 10 days." in page
        assert "gave no answer" not in page

    @pytest.mark.sample("drop_before")
    @pytest.mark.parametrize("fault", ["drop_before", "drop_after", "empty"])
    def test_unknown_outcome_is_not_shown_as_failed(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser, fault: str
    ) -> None:
        path = ui_user.path(acme.bought(), "refund")
        stripe.fault(fault, account=acme.account, method="POST", path=REFUNDS)
        form = ui_user.session.opens(path, extra="35", reason="Late")

        page = form.send().text

        assert "35.00 USD may have been refunded; it is being checked." in page
        reopened = ui_user.session.see(f"{path}?intent={form.fields['intent']}")
        assert "its outcome is being checked" in reopened
        assert "<button" not in reopened.partition("<main")[2].partition("</main>")[0]
        assert "Nothing is left to refund" in ui_user.session.see(path)

    def test_reports_a_provider_decline(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser
    ) -> None:
        order_id = acme.bought()
        stripe.fault(
            "error_before", account=acme.account, path=REFUNDS, method="POST", status=400,
            type="invalid_request_error", code="charge_disputed", message="Charge is disputed.",
        )  # fmt: skip

        page = ui_user.session.do(ui_user.path(order_id, "refund-all"), reason="Late")

        assert "The payment provider declined it:" in page
        assert acme.order(order_id)["amount_refund_pending"] == 0

    @pytest.mark.extended
    @in_both_uis
    def test_records_the_actor_and_reason(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser
    ) -> None:
        order_id = acme.bought()
        form = ui_user.session.opens(ui_user.path(order_id, "refund-all"), reason="Sleeve torn")

        form.send()

        refund = Operation.objects.get(order_id=order_id, type="refund")
        assert refund.actor == ui_user.session.actor
        assert refund.idempotency_key.endswith(f":{form.fields['intent']}")
        assert refund.handler_request["reason"] == "Sleeve torn"
        record = IdempotencyRecord.objects.get(id=refund.record_id)
        assert (record.route, record.subject) == ("refund_order", order_id)


class TestConfirming:
    def test_out_of_stock_order_requires_a_stock_confirmation(self, stripe: SandboxControl) -> None:
        for ui_name in ("pages", "admin"):
            shop = open_shop("careful", confirm="manual")
            ui_user, order_id = sign_in_to(ui_name, shop), shop.bought()
            assert shop.order_action(order_id, "confirm", {"stock_available": False}).status == 409
            form = ui_user.session.opens(ui_user.path(order_id, "confirm"))

            assert "Confirm the order only when its items are in stock." in form.send().text
            form.fields["in_stock"] = "on"
            assert "The order is confirmed." in form.send().text
            assert REPLAY_NOTICE in form.send().text


class TestShipping:
    def test_disputed_order_requires_an_override_and_ships_once(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser
    ) -> None:
        order_id = acme.bought()
        stale_form = ui_user.session.opens(ui_user.path(order_id, "ship"), carrier="DHL")
        stripe.dispute(acme.order(order_id)["payment"]["reference"], account=acme.account)
        acme.post_events(stripe, "charge.dispute.created")

        assert "Do not ship: the buyer&#x27;s bank disputes" in stale_form.send().text
        assert acme.order(order_id)["status"] == "confirmed"
        form = ui_user.session.opens(ui_user.path(order_id, "ship"), despite_dispute="on")
        assert "The order is shipped." in form.send().text
        assert REPLAY_NOTICE in form.send().text

    @pytest.mark.extended
    def test_a_waiting_dispute_needs_confirmation(self, acme, ui_user):
        order_id = acme.bought()
        path, payment = ui_user.path(order_id, "ship"), acme.order(order_id)["payment"]["reference"]
        with lagging(acme, payment):
            acme.provider().dispute(payment)

        page = ui_user.session.opens(path).send().text
        assert "has reported a dispute" in page
        assert "Ship despite the dispute" in page
        assert (
            "The order is shipped." in ui_user.session.opens(path, despite_dispute="on").send().text
        )

    @pytest.mark.extended
    def test_second_form_gets_a_conflict(
        self, acme: Shop, stripe: SandboxControl, ui_user: UiUser
    ) -> None:
        path = ui_user.path(acme.bought(), "ship")
        forms = [ui_user.session.opens(path, carrier=carrier) for carrier in ("PostNord", "DHL")]

        first, second = (form.send() for form in forms)

        assert "The order is shipped." in first.text
        assert (second.status_code, "Not done." in second.text) == (409, True)


class TestAvailableActions:
    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("ui_name", "role", "authorised", "paid"),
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
    def test_depend_on_the_role(
        self,
        acme: Shop,
        stripe: SandboxControl,
        ui_name: str,
        role: str,
        authorised: list[str],
        paid: list[str],
    ) -> None:
        ui_user = sign_in_to(ui_name, acme, role)
        for order_id, expected in (
            (acme.bought(capture="manual"), authorised),
            (acme.bought(), paid),
        ):
            page = ui_user.session.see(ui_user.order(order_id))
            actions = page.partition('aria-label="Actions">')[2].partition("Print packing slip")[0]
            labels = ACTION_LABEL.findall(actions)
            assert [label for label in labels if label != "Edit shipping"] == expected
