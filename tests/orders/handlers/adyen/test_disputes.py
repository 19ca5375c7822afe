"""An order follows its dispute through Adyen's stages."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

import pytest

from orders.handlers.adyen import webhooks
from orders.models import ExternalMovement, Order, ProviderEvent
from orders.payments.sync.provider_changes import read_and_sync
from tests.orders.handlers.adyen.support import payment_of, post, signed_item, webhook
from tests.orders.handlers.adyen.test_payment_state import SALE, event, state

pytestmark = pytest.mark.slow


@pytest.fixture
def send(shop):
    """Return a function that sends a chargeback's next stage and returns the dispute's state."""
    payment = payment_of(shop, shop.buy())
    dispute = shop.provider().dispute(payment)
    shop.deliver_events()

    def send(code, status, original=payment):
        item = signed_item(
            shop,
            eventCode=code,
            pspReference=dispute,
            originalReference=original,
            additionalData={"disputeStatus": status},
        )
        assert post(shop, webhook(item)).status == 200
        assert not ProviderEvent.objects.filter(merchant=shop.id, processed_at=None).exists()
        return ExternalMovement.objects.get(merchant=shop.id)

    return send


@pytest.mark.sample("SCHEME_ARBITRATION_WON-Won")
@pytest.mark.parametrize(
    ("code", "status"),
    [
        ("SCHEME_ARBITRATION_WON", "Won"),
        ("SCHEME_ARBITRATION_LOST", "Lost"),
        ("PREARBITRATION_ISSUER_WITHDRAWN", "Won"),
    ],
)
def test_arbitration_ends_the_dispute(send, code, status):
    assert send("PREARBITRATION_DECLINED", "Pending").status == "open"
    assert send(code, status).status == status.lower()


def test_arbitration_that_0_3_0_stored_without_its_payment_counts(shop, send, monkeypatch):
    monkeypatch.setattr(webhooks, "_payment", lambda _: "")
    assert send("SCHEME_ARBITRATION_WON", "Won").status == "open"

    read_and_sync(Order.objects.get(merchant=shop.id), actor="system:tests", request_id="")

    assert ExternalMovement.objects.get(merchant=shop.id).status == "won"


def test_a_stage_that_names_only_the_dispute_finds_its_payment(send):
    assert send("PREARBITRATION_LOST", "Lost", original="").status == "lost"


@pytest.mark.parametrize("code", ["CHARGEBACK_REVERSED", "PREARBITRATION_ISSUER_WITHDRAWN"])
def test_a_pending_win_stays_under_review(send, code):
    dispute = send(code, "Pending")

    assert (dispute.status, dispute.is_under_review) == ("open", True)
    assert send(code, "Won").status == "won"


@pytest.mark.parametrize(
    ("stages", "expected"),
    [
        ("CHARGEBACK_REVERSED:report", "open"),
        ("CHARGEBACK_REVERSED:Won CHARGEBACK_REVERSED:report", "won"),
        ("CHARGEBACK_REVERSED:Pending ISSUER_RESPONSE_TIMEFRAME_EXPIRED:Won", "won"),
        ("CHARGEBACK_REVERSED:Pending REQUEST_FOR_INFORMATION:Expired", "open"),
        ("PREARBITRATION_OPEN:Undefended DISPUTE_DEFENSE_PERIOD_ENDED:Undefended", "lost"),
        ("PREARBITRATION_ACCEPTED:Pending ISSUER_COMMENTS:", "open"),
        ("SCHEME_ARBITRATION:Pending PREARBITRATION_ISSUER_WITHDRAWN:Won", "won"),
        ("SECOND_CHARGEBACK:Lost SCHEME_ARBITRATION_WON:Won", "won"),
    ],
)
def test_the_status_after_a_chargeback(stages, expected):
    events = [SALE, event("CHARGEBACK", "D")]
    for day, stage in enumerate(stages.split(), 1):
        code, status = stage.split(":")
        fields = {"from_report": True} if status == "report" else {"dispute_status": status}
        events.append(replace(event(code, "D", **fields), at=SALE.at + timedelta(days=day)))

    [dispute] = state(events).reversals

    assert (dispute.status, dispute.is_under_review) == (expected, expected == "open")
