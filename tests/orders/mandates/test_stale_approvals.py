"""An approval does not outlive the stop that it was given for, but a creation's retry keeps it."""

from datetime import timedelta

from orders.clock import database_now
from orders.models import ConfirmationIntent
from tests.cards import issuing_of, new_card, post_card
from tests.confirmations import approved, require_confirmations
from tests.mandates import change_mandate, new_mandate
from tests.shop import new_key


def test_an_unused_approval_cannot_undo_a_later_suspension(acme):
    mandate = new_mandate(acme)
    change_mandate(acme, mandate, "suspend")
    header = approved(acme, "resume_mandate", subject=mandate)
    change_mandate(acme, mandate, "resume")
    change_mandate(acme, mandate, "suspend")

    response = change_mandate(acme, mandate, "resume", headers=header)

    assert response.json()["code"] == "confirmation_invalid"


def test_an_approval_cannot_lift_a_later_freeze_for_unapproved_spending(acme, stripe):
    card = new_card(acme)
    card.post("freeze")
    header = approved(acme, "unfreeze_card", subject=card.id)
    card.issuing.force_capture(card.reference, 900)
    acme.deliver_events()

    assert card.post("unfreeze", headers=header).json()["code"] == "confirmation_invalid"


def test_a_creation_that_was_not_sent_can_be_retried_after_expiry(acme, stripe):
    mandate, cardholder, key = new_mandate(acme), issuing_of(acme).create_cardholder(), new_key()
    require_confirmations(acme)
    header = approved(acme, "create_card", body={"mandate": mandate, "cardholder": cardholder})
    stripe.fault("rate_limited", account=acme.account, method="POST")
    assert post_card(acme, mandate, cardholder, key=key, headers=header).status == 503
    intents = ConfirmationIntent.objects.filter(merchant=acme.id)
    intents.update(expires_at=database_now() - timedelta(days=1))

    assert post_card(acme, mandate, cardholder, key=key, headers=header).status == 201
