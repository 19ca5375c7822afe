"""Managers get one email for each freeze that no user of Sarvex requested."""

from datetime import timedelta

import pytest

from orders.cards import system_writes
from orders.clock import database_now
from tests.orders.cards.test_ended_access import new_prefix
from tests.orders.mails.test_automatic import deliver_twice
from tests.orders.mails.test_notices import add_email, received
from tests.support.shops.users import member_of
from tests.support.spending.cards import new_card, run_outbox, run_periodic_sync
from tests.support.spending.mandates import change_mandate

pytestmark = pytest.mark.slow


def test_each_automatic_freeze_is_mailed_once_with_its_reason(acme, mails, monkeypatch):
    manager = add_email(member_of(acme, "manager"))
    expires_at = database_now() + timedelta(hours=1)
    expired = new_card(acme, expires_at=expires_at.isoformat())
    over, excess, deactivated, stuck, quiet = (new_card(acme, max_total=5000) for _ in range(5))
    change_mandate(acme, stuck.mandate, "suspend")
    run_outbox(acme)
    stuck.issuing.fault("error_before", status=400, type="invalid_request_error", method="POST")
    change_mandate(acme, stuck.mandate, "resume")
    run_outbox(acme)
    over.issuing.capture(over.pay(5000), 5100)
    excess.issuing.capture(excess.pay(1000, merchant_data={"name": "Taxi"}), 4000)
    excess.issuing.force_capture(excess.reference, 100)
    deactivated.issuing.update_card(deactivated.reference, status="inactive")
    quiet.issuing.capture(quiet.pay(4000), 4800)
    quiet.post("freeze")

    acme.deliver_events()
    monkeypatch.setattr(system_writes, "database_now", lambda: expires_at)
    run_periodic_sync(acme)
    deliver_twice(acme)

    texts = [text for text in received(mails, manager) if "was frozen" in text]
    for card, reason in [
        (over, "limit of 50.00 USD in total"),
        (excess, "Taxi charged 40.00 USD, of which Sarvex had not approved 30.00 USD"),
        (deactivated, "deactivated at the provider"),
        (stuck, "did not activate"),
        (expired, "mandate has expired"),
    ]:
        assert [reason in text for text in texts if card.id in text] == [True], reason
    assert len(texts) == 5


@pytest.mark.extended
def test_the_pages_and_one_email_explain_a_freeze_for_a_revoked_key(acme, mails):
    manager = member_of(acme, "manager")
    email = add_email(manager)
    revoke, card = f"/orders/keys/{new_prefix(acme)}/revoke", new_card(acme, agent="bot")
    assert "cards are frozen" in manager.see(revoke)

    manager.do(revoke)
    run_outbox(acme)
    deliver_twice(acme)

    assert "access ended" in manager.see(f"/orders/spending/cards/{card.id}")
    [text] = [text for text in received(mails, email) if "was frozen" in text]
    assert "access has ended" in text
