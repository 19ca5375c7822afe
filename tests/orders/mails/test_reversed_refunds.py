"""A buyer who was notified of a refund gets one correction if it fails."""

import pytest

from tests.orders.fulfilment.test_failed_refunds import SCENARIOS, fail_refund
from tests.orders.mails.test_buyer_updates import new_mails

pytestmark = pytest.mark.slow


@pytest.mark.sample("dashboard")
@pytest.mark.parametrize("scenario", SCENARIOS)
def test_only_a_refund_that_was_announced_is_corrected(acme, stripe, mails, scenario):
    fail_refund(acme, stripe, scenario, meanwhile=lambda: new_mails(acme, mails))

    notices = [mail for mail in new_mails(acme, mails) if "Refund of" in mail]

    assert len(notices) == (scenario in ("bounced", "dashboard"))
    assert all("Refund of 18.00 USD failed for your order" in mail for mail in notices)


def test_a_refund_that_bounces_before_its_notice_is_not_mentioned(acme, stripe, mails):
    fail_refund(acme, stripe, "bounced")

    assert not [mail for mail in new_mails(acme, mails) if "Refund of" in mail]
