"""PayPal Payouts against the simulator."""

from __future__ import annotations

import json
from dataclasses import replace
from datetime import timedelta

import pytest
from django.utils import timezone

from orders.handlers.base import ProviderUnreadable, Result
from orders.handlers.payouts import InvalidDestination, PayoutState
from orders.handlers.paypal import batches, custom_ids, errors, events, payout_errors
from orders.handlers.paypal.payouts import PayPalPayouts
from tests.orders.handlers.paypal.calls import handler_of
from tests.orders.handlers.paypal.payout_calls import (
    CREATE,
    DIGEST,
    batch_in,
    batches_of,
    look_up,
    payout_request,
    payouts_of,
)

pytestmark = pytest.mark.slow

SUCCEEDED, DECLINED = Result.SUCCEEDED, Result.DECLINED
NOT_SENT, UNKNOWN = Result.NOT_SENT, Result.UNKNOWN
DAY = 86_400


class TestDestination:
    @pytest.mark.parametrize(
        ("given", "canonical"),
        [
            (" Ada.Lovelace+shop@Example.com ", "ada.lovelace+shop@example.com"),
            ("+1 (408) 555-1234", "+14085551234"),
            ("+44 (0)20 7946 0958", "+442079460958"),
            ("ER87FV8ER63HJ", "ER87FV8ER63HJ"),
        ],
    )
    def test_is_normalised(self, given, canonical):
        assert PayPalPayouts.clean_destination(given) == canonical

    @pytest.mark.parametrize(
        "given",
        ["", "ada@", "ada@exämple.com", f"{'a' * 120}@example.com", "4085551234", "0044207946095"],
    )
    def test_rejects_invalid_or_ambiguous_destinations(self, given):
        with pytest.raises(InvalidDestination):
            PayPalPayouts.clean_destination(given)


class TestSending:
    @pytest.mark.parametrize(
        ("destination", "recipient_type", "amount", "currency", "value"),
        [
            ("ada@example.com", "EMAIL", 3505, "usd", "35.05"),
            ("+14085551234", "PHONE", 3500, "jpy", "3500"),
            ("ER87FV8ER63HJ", "PAYPAL_ID", 350000, "huf", "3500"),
        ],
    )
    def test_is_pending_until_a_read_shows_the_item_paid(
        self, shop, paypal, destination, recipient_type, amount, currency, value
    ):
        request = payout_request(shop, destination=destination, amount=amount, currency=currency)

        sent = payouts_of(shop).send_payout(request)
        paid = look_up(shop, request, sent.reference)

        assert (sent.result, sent.waiting_for) == (UNKNOWN, "provider")
        assert (paid.result, paid.amount, paid.currency) == (SUCCEEDED, amount, currency)
        [item] = json.loads(paypal.requests(**CREATE)[0]["body"])["items"]
        assert (item["recipient_type"], item["receiver"]) == (recipient_type, destination)
        assert (item["amount"]["value"], item["note"]) == (value, "Invoice 17")

    def test_is_declined_without_funds(self, shop, paypal):
        paypal.configure(payout_balance=6999)
        batch_in(shop)

        outcome = payouts_of(shop).send_payout(payout_request(shop))

        assert (outcome.result, outcome.decline_code) == (DECLINED, "insufficient_funds")
        assert len(batches_of(shop)) == 1

    def test_reports_an_account_without_payouts(self, shop, paypal):
        paypal.configure(payouts=False)

        outcome = payouts_of(shop).send_payout(payout_request(shop))

        assert (outcome.result, outcome.misconfigured) == (NOT_SENT, True)

    def test_is_not_sent_after_its_deadline(self, shop):
        batch_in(shop)

        outcome = payouts_of(shop).send_payout(payout_request(shop, begin_within=timedelta(0)))

        assert (outcome.result, len(batches_of(shop))) == (NOT_SENT, 1)

    @pytest.mark.parametrize(
        "fault", ["drop_before", "drop_after", "error_after", "empty", "in_use", "rate_limited"]
    )
    def test_stays_unknown_without_a_response_and_is_not_resent(self, shop, paypal, fault):
        paypal.fault(fault, **CREATE)
        request = payout_request(shop)

        for outcome in payouts_of(shop).send_payout(request), look_up(shop, request, ""):
            assert (outcome.result, outcome.reference, outcome.absent_at) == (UNKNOWN, "", None)
        assert len(paypal.requests(**CREATE)) == 1


@pytest.mark.parametrize(
    ("status", "body", "result"),
    [
        (400, {"name": "VALIDATION_ERROR", "details": [{"issue": "a@b.co is invalid"}]}, DECLINED),
        (422, {"name": "NON_HOLDING_CURRENCY"}, DECLINED),
        (403, {"name": "SENDER_RESTRICTED"}, NOT_SENT),
        (401, {"error": "invalid_token"}, NOT_SENT),
        (400, {"name": "USER_BUSINESS_ERROR"}, UNKNOWN),
        (400, {"name": "USER_BUSINESS_ERROR", "details": [{"field": "SENDER_BATCH_ID"}]}, UNKNOWN),
        (400, {"name": "REQUEST_TIMEOUT_EXCEEDED"}, UNKNOWN),
        (422, {"name": "PREVIOUS_REQUEST_IN_PROGRESS"}, UNKNOWN),
        (400, {"error": "a proxy's text"}, UNKNOWN),
        (403, None, UNKNOWN),
    ],
)
def test_only_a_definite_rejection_ends_a_payout(status, body, result):
    outcome = payout_errors.outcome_of(errors.from_response(status, body))

    assert outcome.result is result
    assert "a@b.co" not in repr(outcome)


class TestReading:
    @pytest.mark.parametrize(
        ("statuses", "result", "code", "returned"),
        [
            ([], UNKNOWN, "pending", 0),
            (["UNCLAIMED"], UNKNOWN, "unclaimed", 0),
            (["ONHOLD"], UNKNOWN, "onhold", 0),
            (["UNCLAIMED", "SUCCESS"], SUCCEEDED, "", 0),
            (["UNCLAIMED", "RETURNED"], DECLINED, "returned", 0),
            (["FAILED"], DECLINED, "receiver_account_locked", 0),
            (["BLOCKED"], DECLINED, "blocked", 0),
            (["DENIED"], DECLINED, "denied", 0),
            (["SUCCESS", "REFUNDED"], SUCCEEDED, "", 3500),
            (["SUCCESS", "REVERSED"], SUCCEEDED, "", 3500),
        ],
    )
    def test_follows_the_item(self, shop, paypal, statuses, result, code, returned):
        paypal.configure(payout_status="PENDING")
        request, batch_id = batch_in(shop, *statuses)

        outcome, payout = look_up(shop, request, batch_id), payouts_of(shop).read_payout(batch_id)

        assert (outcome.result, outcome.pending_reason or outcome.decline_code) == (result, code)
        assert (payout.code, payout.returned_amount) == (code, returned)
        assert outcome.reference == payout.reference == batch_id

    def test_returns_the_metadata(self, shop):
        request, batch_id = batch_in(shop)

        payout = payouts_of(shop).read_payout(batch_id)

        assert (payout.operation_id, payout.merchant_id) == (request.operation_id, shop.id)
        assert (payout.destination, payout.reference_digest) == ("ada@example.com", DIGEST)

    def test_the_item_id_fits_a_long_merchant_id(self, shop):
        metadata = {**payout_request(shop).metadata, "sarvex_merchant": "m" * 60}

        item_id = custom_ids.encode_item_id(metadata)

        assert len(item_id) <= 63
        assert custom_ids.decode_item_id(item_id, "m" * 60) == ("m" * 60, DIGEST)

    def test_a_processed_batch_without_its_item_is_not_paid(self):
        header = {"batch_status": "SUCCESS", "amount": {"currency": "USD", "value": "35.0"}}

        assert batches.parse({"batch_header": header}, "acme").state is PayoutState.PENDING

    def test_rejects_the_batch_of_another_operation_or_recipient(self, shop):
        request, batch_id = batch_in(shop)

        for other in payout_request(shop), replace(request, destination="bob@example.com"):
            outcome = look_up(shop, other, batch_id)
            assert (outcome.result, outcome.code) == (UNKNOWN, "other_payment")

    @pytest.mark.parametrize("batch_id", ["MISSING123456", "../orders"])
    def test_a_missing_batch_proves_nothing(self, shop, batch_id):
        outcome = look_up(shop, payout_request(shop), batch_id)

        assert (outcome.result, outcome.code) == (UNKNOWN, "no_such_id")
        assert payouts_of(shop).read_payout(batch_id) is None


class TestRepeating:
    @pytest.mark.parametrize(
        ("fault", "result"), [("drop_after", SUCCEEDED), ("drop_before", UNKNOWN)]
    )
    def test_pays_once(self, stripe, shop, paypal, fault, result):
        paypal.fault(fault, **CREATE)
        request = payout_request(shop)
        payouts_of(shop).send_payout(request)

        outcome = payouts_of(shop).repeat_payout(request)

        [batch] = batches_of(shop)
        assert (outcome.result, outcome.reference) == (result, batch["id"])

    def test_is_safe_for_30_days(self, stripe, shop, paypal):
        request, _ = batch_in(shop)
        counts = []
        for days in PayPalPayouts.repeat_window.days, 31:
            stripe.shift_clock(days * DAY)
            payouts_of(shop).repeat_payout(request)  # replaces the expired access token
            payouts_of(shop).repeat_payout(request)
            counts.append(len(batches_of(shop)))
            stripe.reset_clock()

        assert counts == [1, 2]

    def test_does_not_adopt_a_batch_to_another_recipient(self, shop):
        request, _ = batch_in(shop)

        outcome = payouts_of(shop).repeat_payout(replace(request, destination="bob@example.com"))

        assert (outcome.result, outcome.code, outcome.reference) == (UNKNOWN, "other_payment", "")

    def test_stays_unknown_if_the_first_batch_is_unreadable(self, shop, paypal):
        request, _ = batch_in(shop)
        paypal.fault("error_before", kind="read", status=403)

        outcome = payouts_of(shop).send_payout(request)

        assert (outcome.result, outcome.reference) == (UNKNOWN, batches_of(shop)[0]["id"])

    @pytest.mark.parametrize("options", [{"payout_balance": 0}, {"payouts": False}])
    def test_a_rejection_says_nothing_about_the_first_attempt(self, shop, paypal, options):
        paypal.configure(**options)

        assert payouts_of(shop).repeat_payout(payout_request(shop)).result is UNKNOWN


class TestListing:
    def listed(self, shop, *, hours_ago=0):
        middle, hour = timezone.now() - timedelta(hours=hours_ago), timedelta(hours=1)
        payouts = payouts_of(shop).payouts_made(middle - hour, middle + hour)
        return [payout.reference for payout in payouts]

    def test_finds_our_batches_on_every_page_of_the_webhook_history(self, shop, paypal):
        paypal.configure(page_size=2)
        ours = [batch_in(shop, *statuses)[1] for statuses in ([], ["SUCCESS"], [], [])]
        batch_in(shop, operation_id="payroll-2026-12")

        assert self.listed(shop) == sorted(ours)
        assert self.listed(shop, hours_ago=2) == []

    @pytest.mark.parametrize("path", ["/v1/notifications/*", "/v1/payments/payouts/*"])
    def test_raises_on_an_unreadable_response(self, shop, paypal, path):
        batch_in(shop)
        paypal.fault("error_before", method="GET", path=path, status=200, body="{}")

        with pytest.raises(ProviderUnreadable):
            self.listed(shop)


class TestEvents:
    def parse(self, shop, body):
        return events.parse(handler_of(shop).client, body, shop.id)

    def test_name_the_operation_and_the_batch(self, shop, paypal):
        request, batch_id = batch_in(shop, "SUCCESS")

        parsed = [self.parse(shop, event.body) for event in paypal.events()]

        assert len(parsed) == 3
        assert {(event.resource, event.reference, event.operation_id) for event in parsed} == {
            ("payout", batch_id, request.operation_id)
        }
        assert "ada@" not in repr(parsed)

    def test_an_item_without_sender_batch_id_is_found_through_its_batch(self, shop, paypal):
        request, _ = batch_in(shop, "SUCCESS")
        document = json.loads(paypal.events()[1].body)
        del document["resource"]["sender_batch_id"]

        event = self.parse(shop, json.dumps(document).encode())

        assert (event.operation_id, event.merchant_id) == (request.operation_id, shop.id)

    def test_ignore_payouts_that_sarvex_did_not_send(self, shop, paypal):
        batch_in(shop, "SUCCESS", operation_id="payroll-2026-12", metadata={})

        assert [self.parse(shop, event.body).resource for event in paypal.events()] == [""] * 3
