"""A later suspension or freeze invalidates an approval. A retried creation keeps its approval."""

from datetime import timedelta
from functools import partial

import pytest

from idempotency.models import IdempotencyRecord
from orders.clock import database_now
from orders.models import ConfirmationIntent
from tests.support.shops.shop import new_key
from tests.support.spending.cards import issuing_of, new_card, post_card
from tests.support.spending.confirmations import approved, require_confirmations
from tests.support.spending.mandates import change_mandate, new_mandate, post_mandate
from tests.support.spending.payouts import new_beneficiary


@pytest.mark.parametrize(
    "actions", [pytest.param(("resume", "suspend"), marks=pytest.mark.slow), ("suspend",)]
)
def test_an_unused_approval_cannot_undo_a_later_suspension(acme, actions):
    mandate = new_mandate(acme)
    change_mandate(acme, mandate, "suspend")
    header = approved(acme, "resume_mandate", subject=mandate)
    for action in actions:
        change_mandate(acme, mandate, action)

    response = change_mandate(acme, mandate, "resume", headers=header)

    assert response.json()["code"] == "confirmation_invalid"


@pytest.mark.extended
def test_an_approval_cannot_lift_a_later_freeze_for_unapproved_spending(acme, stripe):
    card = new_card(acme)
    card.post("freeze")
    header = approved(acme, "unfreeze_card", subject=card.id)
    card.issuing.force_capture(card.reference, 900)
    acme.deliver_events()

    assert card.post("unfreeze", headers=header).json()["code"] == "confirmation_invalid"


def test_a_used_approval_is_not_revived_when_its_key_is_pruned(acme):
    header = approved(acme, "create_mandate", body={"agent": "default", "currency": "usd"})
    key = new_key()
    assert post_mandate(acme, key=key, headers=header).status == 201

    IdempotencyRecord.objects.filter(merchant=acme.id, key=key).delete()

    assert post_mandate(acme, key=key, headers=header).json()["code"] == "confirmation_invalid"


def expire_approvals(shop):
    intents = ConfirmationIntent.objects.filter(merchant=shop.id)
    intents.update(expires_at=database_now() - timedelta(days=1))


@pytest.mark.slow
@pytest.mark.parametrize("is_new_account", [True, False])
def test_onboarding_links_are_issued_only_while_approved(acme, stripe, is_new_account):
    beneficiary, key = new_beneficiary(acme), new_key()
    require_confirmations(acme)
    if is_new_account:
        body = {"handler": "stripe", "name": "Northwind Printing"}
        path, header = "beneficiaries", approved(acme, "create_beneficiary", body=body)
    else:
        body, path = {}, f"beneficiaries/{beneficiary}/onboarding-link"
        header = approved(acme, "create_onboarding_link", subject=beneficiary)
    post = partial(
        acme.call, "POST", f"/merchants/{acme.id}/{path}", body, role="merchant", key=key
    )
    assert post().json()["code"] == "confirmation_required"
    assert all(post(headers=header).json()["onboarding_url"] for _ in range(2))

    expire_approvals(acme)

    assert post(headers=header).json()["onboarding_url"] is None


def test_a_creation_that_was_not_sent_can_be_retried_after_expiry(acme, stripe):
    mandate, cardholder, key = new_mandate(acme), issuing_of(acme).create_cardholder(), new_key()
    require_confirmations(acme)
    header = approved(acme, "create_card", body={"mandate": mandate, "cardholder": cardholder})
    stripe.fault("rate_limited", account=acme.account, method="POST")
    assert post_card(acme, mandate, cardholder, key=key, headers=header).status == 503
    expire_approvals(acme)

    assert post_card(acme, mandate, cardholder, key=key, headers=header).status == 201
