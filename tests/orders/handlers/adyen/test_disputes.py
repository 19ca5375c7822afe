"""An order follows its dispute through Adyen's stages."""

from __future__ import annotations

import pytest

from orders.models import ExternalMovement
from tests.orders.handlers.adyen.support import payment_of, post, signed_item, webhook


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
        return ExternalMovement.objects.get(merchant=shop.id)

    return send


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


def test_a_stage_that_names_only_the_dispute_finds_its_payment(send):
    assert send("PREARBITRATION_LOST", "Lost", original="").status == "lost"
