"""The back office with operations on cards, beneficiaries and payouts."""

import csv
import io
import re

import pytest

from orders.models import Operation
from orders.purchases.request_status import get_request_status
from tests.support.shops.shop import open_shop
from tests.support.shops.staff_actions import mark_failed
from tests.support.shops.users import filled_in
from tests.support.spending.cards import new_card
from tests.support.spending.mandates import change_mandate
from tests.support.spending.payouts import connect, new_payee
from tests.support.spending.spending_operations import TYPES, fail_look_ups, unknown_operation

ASYNC = {"Prefer": "respond-async"}


def page(operation, action=""):
    return f"/admin/orders/operation/{operation.id}/{action}{'/' if action else ''}"


def status(operation):
    return Operation.objects.get(id=operation.id).status


def export(user, path):
    content = b"".join(user.client.post(path).streaming_content).decode("utf-8-sig")
    return list(csv.DictReader(io.StringIO(content)))


@pytest.mark.parametrize("kind", TYPES)
class TestAnUnknownOperation:
    @pytest.mark.sample("payout", "onboarding")
    def test_is_shown_everywhere_and_can_be_looked_up(self, acme, stripe, finance, kind):
        operation = unknown_operation(acme, stripe, kind)
        subject, key = operation.subject_id, operation.idempotency_key
        acme.let_time_pass(3700)

        home = finance.see(f"/admin/?merchant={acme.id}")
        assert "Outcome unknown: " in home
        assert home.count(f"{operation.id}/look-up/") == 1
        assert subject in finance.see(f"/admin/orders/operation/?merchant={acme.id}&type={kind}")
        assert re.search(f'href="/admin/spending/[a-z]+/{subject}/"', finance.see(page(operation)))
        assert subject in finance.see(f"/admin/audit/mutationattempt/?merchant={acme.id}")
        assert operation.id in finance.see("/admin/anomalies/?kind=indeterminate_for_long")
        (anomaly,) = acme.get("{m}/anomalies").json()["data"]
        assert (anomaly["operation_ids"], anomaly["checkout_session_ids"]) == ([operation.id], [])
        assert ("moved money" in anomaly["detail"]) == bool(operation.amount)
        assert acme.get(f"{{m}}/idempotency-keys/{key}").json()["operation"]["type"] == kind
        for text in (key, operation.id, subject):
            result = get_request_status(text, merchant_id=acme.id)
            assert (result.verdict, subject in result.headline) == ("not_known", True)
        (row,) = export(finance, f"/admin/export/operations/?merchant={acme.id}&type={kind}")
        assert (row[f"{operation.subject_field}_id"], row["checkout_session_id"]) == (subject, "")

        assert re.search(r"checked: the [a-z ]+ succeeded", finance.do(page(operation, "look-up")))
        assert "was made once" in get_request_status(key, merchant_id=acme.id).headline

    @pytest.mark.sample("succeeded-card_spend")
    @pytest.mark.parametrize("verdict", ["succeeded", "failed"])
    def test_can_be_resolved_manually(self, acme, stripe, finance, kind, verdict):
        operation = unknown_operation(acme, stripe, kind, "drop_before")
        references = {"payout": "tr_1", "onboarding": "acct_1", "card_issue": "ic_1"}
        acme.let_time_pass(90)
        fail_look_ups(acme, stripe)
        form = finance.see(page(operation, "settle"))

        reference = references.get(kind, "") if verdict == "succeeded" else ""
        fields = {"verdict": verdict, "reference": reference, "reason": "Seen"}
        finance.send(page(operation, "settle"), filled_in(form) | fields)

        assert status(operation) == verdict
        assert "the order and its amounts" not in form
        assert ("Money may have moved" in form) == bool(operation.amount)


class TestAPayout:
    def test_can_be_cancelled_while_it_is_queued(self, acme, support):
        payee = new_payee(acme)
        operation = Operation.objects.get(id=payee.pay(headers=ASYNC).json()["id"])

        support.do(page(operation, "cancel"))

        assert (payee.statuses(), payee.spent_and_held()) == (["cancelled"], (0, 0))
        assert connect(acme).transfers() == []

    @pytest.mark.extended
    def test_is_not_a_purchase_or_revenue(self, acme, stripe, finance):
        new_payee(acme).pay(amount=4321)
        new_card(acme).pay(4321)

        assert "43.21" not in finance.see(f"/admin/purchases/?merchant={acme.id}")
        assert "43.21" not in finance.see(f"/admin/purchases/totals/?merchant={acme.id}")

    def test_stops_counting_as_misconfigured_once_it_is_retried(self, acme, stripe, finance):
        payee, home_path = new_payee(acme), f"/admin/?merchant={acme.id}"
        stripe.fault("error_before", account=acme.account, path="/v1/transfers", status=401)
        assert payee.pay(key="pay-1").status == 502
        assert "payment setup" in finance.see(home_path)

        assert payee.pay(key="pay-1").status == 200

        assert "payment setup" not in finance.see(home_path)


def lost_paypal_payout(fault):
    shop = open_shop("acme", handlers=("paypal",))
    payee = new_payee(shop)
    shop.provider().fault(fault, method="POST", path="/v1/payments/payouts")
    operation = Operation.objects.get(id=payee.pay().json()["id"])
    shop.let_time_pass(90)
    return payee, operation


def paypal_payouts(payee):
    return payee.shop.provider().act("list_payouts")["payouts"]


@pytest.mark.usefixtures("stripe")
class TestRepeatingAPayout:
    @pytest.mark.sample("drop_after")
    @pytest.mark.parametrize("fault", ["drop_before", "drop_after"])
    def test_pays_once_whether_or_not_the_first_request_arrived(self, finance, support, fault):
        payee, operation = lost_paypal_payout(fault)
        assert "Repeat the payout" in finance.see(page(operation))
        assert "Repeat the payout" not in support.see(page(operation))

        result = finance.do(page(operation, "repeat"), reason="Not in the dashboard")
        payee.shop.catch_up()

        assert "still unknown" not in result
        assert "Repeat the payout" not in result
        assert (payee.statuses(), len(paypal_payouts(payee))) == (["paid"], 1)

    def test_needs_consent_under_a_revoked_mandate(self, finance):
        payee, operation = lost_paypal_payout("drop_before")
        change_mandate(payee.shop, payee.mandate, "revoke")
        path = page(operation, "repeat")

        assert finance.send(path, finance.form(path, reason="Owed")).status_code == 422
        assert paypal_payouts(payee) == []
        finance.do(path, reason="Owed", accept_stopped_mandate="on")
        assert len(paypal_payouts(payee)) == 1

    def test_is_not_offered_at_stripe(self, acme, stripe, finance):
        operation = unknown_operation(acme, stripe, "payout")
        acme.let_time_pass(90)

        assert "Repeat the payout" not in finance.see(page(operation))

    def test_a_payout_made_after_staff_failed_it_names_its_duplicate(self, finance):
        payee, operation = lost_paypal_payout("drop_after")
        assert "PayPal may have this payout" in finance.see(page(operation, "settle"))
        mark_failed(finance, operation.id)
        second = payee.pay().json()["payout_id"]

        payee.shop.catch_up()

        (anomaly,) = payee.shop.get("{m}/anomalies").json()["data"]
        assert (anomaly["kind"], anomaly["mandate_id"]) == ("late_payout", payee.mandate)
        assert f"may be paid twice: {second}" in anomaly["detail"]
