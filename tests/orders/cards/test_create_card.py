"""Creating a card, and reading it."""

from functools import partial

import pytest

from orders.cards import create_card
from orders.models import Card, Operation
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.spending.cards import (
    card_from,
    issuing_of,
    new_card,
    post_card,
    resolve,
    run_outbox,
    run_periodic_sync,
)
from tests.support.spending.confirmations import approved, require_confirmations
from tests.support.spending.mandates import change_mandate, new_mandate

pytestmark = pytest.mark.slow

CREATE = {"method": "POST", "path": "/v1/issuing/cards"}
UPDATE = {"method": "POST", "path": "/v1/issuing/cards/*"}


@pytest.fixture
def create(acme):
    """Send the same creation request each time."""
    cardholder = issuing_of(acme).create_cardholder()
    return partial(post_card, acme, new_mandate(acme), cardholder, key=new_key())


def operations(shop):
    return [(row["type"], row["status"]) for row in reversed(shop.operations())]


class TestCreateCard:
    def test_returns_an_active_card(self, acme, create):
        response = create()

        card, (at_stripe,) = response.json(), issuing_of(acme).cards()
        assert (response.status, card["status"], at_stripe["status"]) == (201, "active", "active")
        assert (card["reference"], card["last4"]) == (at_stripe["id"], at_stripe["last4"])
        assert operations(acme) == [("card_issue", "succeeded"), ("activate", "succeeded")]
        assert card_from(acme, response).read() == card
        assert issuing_of(acme).revealed_cards() == []

    def test_replays_the_response_after_the_card_has_changed(self, acme, create):
        first = create()
        card_from(acme, first).post("freeze")

        again = create()

        assert (again.content, first.replayed, again.replayed) == (first.content, False, True)
        assert [card["status"] for card in issuing_of(acme).cards()] == ["inactive"]

    def test_creates_one_card_for_simultaneous_duplicates(self, acme, create):
        responses = at_once(*[create] * 4)

        assert len({(response.status, response.content) for response in responses}) == 1
        assert responses[0].json()["status"] == "active"
        assert len(issuing_of(acme).cards()) == 1

    @pytest.mark.parametrize(
        ("terms", "limits"),
        [
            (
                {"max_per_purchase": 500, "max_per_day": 700, "max_total": 900},
                {"per_authorization": 500, "daily": 700, "all_time": 900},
            ),
            ({"max_per_week": 80000, "max_per_month": 90000}, {"weekly": 80000, "monthly": 90000}),
        ],
    )
    def test_copies_the_limits_to_stripe(self, acme, terms, limits):
        card = new_card(acme, **terms)

        controls = card.issuing.card(card.reference)["spending_controls"]["spending_limits"]
        assert {limit["interval"]: limit["amount"] for limit in controls} == limits

    @pytest.mark.fast
    @pytest.mark.parametrize("terms", [{"skus": ["TEE-M"]}, {"handlers": ["paypal"]}])
    def test_needs_a_mandate_that_a_card_can_obey(self, acme, terms):
        response = post_card(acme, new_mandate(acme, **terms))

        assert (response.status, response.json()["code"]) == (403, "mandate_scope_mismatch")
        assert issuing_of(acme).cards() == []

    def test_needs_a_usable_mandate_of_the_same_merchant(self, acme, rival):
        suspended = new_mandate(acme)
        change_mandate(acme, suspended, "suspend")

        assert post_card(acme, suspended).json()["code"] == "mandate_suspended"
        assert post_card(acme, new_mandate(rival)).json()["code"] == "mandate_not_yours"

    @pytest.mark.parametrize("role", ["agent", "operator"])
    def test_is_only_for_the_merchant(self, create, role):
        assert create(role=role).status == 403

    @pytest.mark.parametrize(
        "change", [{"cardholder": "4242424242424242"}, {"handler": "paypal"}, {"number": "1"}]
    )
    def test_rejects_invalid_input(self, acme, change):
        body = {"mandate": new_mandate(acme), "cardholder": "ich_1", **change}

        path = f"/merchants/{acme.id}/cards"
        response = acme.call("POST", path, body, role="merchant", key=new_key())

        assert (response.status, response.json()["errors"].keys()) == (400, change.keys())

    def test_reports_an_unknown_cardholder(self, acme):
        response = post_card(acme, new_mandate(acme), "ich_missing")

        assert (response.status, response.json()["code"]) == (400, "provider_rejected")
        assert Card.objects.get(merchant=acme.id).status == "failed"


class TestLostCreation:
    def test_is_found_by_a_retry_and_then_activated(self, acme, create):
        issuing_of(acme).fault("drop_after", **CREATE)

        lost = create()
        assert (lost.status, lost.json()["status"]) == (202, "indeterminate")
        assert lost.headers["Location"].endswith(lost.json()["id"])
        assert [card["status"] for card in issuing_of(acme).cards()] == ["inactive"]

        found = create()
        assert (found.status, found.json()["id"]) == (201, lost.json()["id"])
        assert [card["status"] for card in issuing_of(acme).cards()] == ["active"]

    def test_is_sent_again_only_once_it_is_proven_absent(self, acme, create):
        issuing_of(acme).fault("drop_before", **CREATE)
        lost = create()
        assert (create().status, issuing_of(acme).cards()) == (202, [])

        acme.let_time_pass(120)
        retried = create()

        assert (retried.status, retried.json()["id"]) == (201, lost.json()["id"])
        assert len(issuing_of(acme).cards()) == 1

    def test_is_found_by_stripes_event(self, acme, create):
        issuing_of(acme).fault("drop_after", **CREATE)
        card = card_from(acme, create())

        acme.deliver_events()

        assert card.statuses == ("active", "active")

    @pytest.mark.fast
    def test_stays_inactive_if_the_mandate_was_revoked_meanwhile(self, acme, create):
        issuing_of(acme).fault("drop_after", **CREATE)
        card = card_from(acme, create())
        change_mandate(acme, card.mandate, "revoke")

        assert create().json()["status"] == "close_pending"
        run_outbox(acme)

        assert card.statuses == ("closed", "canceled")
        assert not Operation.objects.filter(card=card.id, type="activate").exists()

    def test_is_resolved_by_staff_with_stripes_id(self, acme, create):
        issuing = issuing_of(acme)
        issuing.fault("drop_after", **CREATE)
        card = card_from(acme, create())
        acme.let_time_pass(120)
        issuing.fault("error_before", method="GET", path="/v1/issuing/cards*")

        resolve(card, "succeeded", reference=issuing.cards()[0]["id"])
        run_outbox(acme)

        assert card.statuses == ("active", "active")
        assert card.read()["last4"] == issuing.cards()[0]["last4"]

    def test_is_not_declared_absent_by_an_unreadable_list(self, acme, create):
        issuing_of(acme).fault("empty", method=None, path="/v1/issuing/cards", times=None)
        card = card_from(acme, create())

        acme.let_time_pass(200_000)
        run_outbox(acme)

        assert (card.read()["status"], len(issuing_of(acme).cards())) == ("indeterminate", 1)

    @pytest.mark.fast
    def test_ends_a_queued_freeze_if_the_card_never_existed(self, acme, create):
        issuing_of(acme).fault("drop_before", **CREATE)
        card = card_from(acme, create())
        assert card.post("freeze").status == 202

        acme.let_time_pass(120)
        run_outbox(acme)

        assert card.read()["status"] == "failed"
        assert operations(acme) == [("card_issue", "failed"), ("freeze", "failed")]


class TestConfirmation:
    def test_is_spent_once_on_a_creation(self, acme):
        mandate, cardholder = new_mandate(acme), issuing_of(acme).create_cardholder()
        create = partial(post_card, acme, mandate, cardholder)
        require_confirmations(acme)
        assert create().json()["code"] == "confirmation_required"
        header = approved(acme, "create_card", body={"mandate": mandate, "cardholder": cardholder})

        first = create(key="card-1", headers=header)

        assert (first.json()["status"], create(key="card-1").content) == ("active", first.content)
        assert create(headers=header).json()["code"] == "confirmation_invalid"

    def test_is_needed_to_unfreeze_but_not_to_freeze(self, acme):
        card = new_card(acme)
        require_confirmations(acme)

        assert card.post("freeze").status == 200
        assert card.post("unfreeze").json()["code"] == "confirmation_required"
        header = approved(acme, "unfreeze_card", subject=card.id)
        assert card.post("unfreeze", headers=header).json()["status"] == "active"


class TestActivation:
    def test_survives_a_crash_after_the_creation(self, acme, create, monkeypatch):
        with monkeypatch.context() as patch:
            patch.setattr(create_card, "start_write", lambda *args, **kwargs: 1 / 0)
            assert create().status == 500

        run_outbox(acme)

        assert [card["status"] for card in issuing_of(acme).cards()] == ["active"]
        assert create().json()["status"] == "active"

    @pytest.mark.fast
    def test_is_retried_if_it_was_not_sent(self, acme, create):
        issuing_of(acme).fault("rate_limited", **UPDATE)
        response = create()
        assert (response.status, response.json()["status"]) == (202, "pending")

        run_periodic_sync(acme)

        assert card_from(acme, response).statuses == ("active", "active")

    @pytest.mark.fast
    def test_leaves_a_frozen_card_if_stripe_rejects_it(self, acme, create):
        rejection = {"status": 400, "type": "invalid_request_error", "message": "Terms needed."}
        issuing_of(acme).fault("error_before", **UPDATE, **rejection)

        error = create().json()

        assert (error["code"], error["detail"]) == ("provider_rejected", "Terms needed.")
        card = acme.get(f"{{m}}/cards/{error['operation']['card_id']}")
        assert card.json()["frozen_reason"] == "activation_failed"
        assert card_from(acme, card).post("unfreeze").json()["status"] == "active"


class TestReadCards:
    def test_shows_an_agent_only_its_own(self, acme, rival):
        acme.another_key("agent", "other")
        own, other = new_card(acme), new_card(acme, agent="other")

        (listed,) = acme.get("{m}/cards", role="agent").json()["data"]

        assert listed["id"] == own.id
        assert listed["operation"].keys() == {"object", "id", "type", "status"}
        assert acme.get(f"{{m}}/cards/{other.id}", role="agent").status == 404
        assert acme.get(f"{{m}}/cards/{other.id}/authorizations", role="agent").status == 404
        assert rival.get(f"{{m}}/cards/{own.id}").status == 404

    def test_filters_by_mandate_and_status(self, acme):
        active, frozen = new_card(acme), new_card(acme)
        frozen.post("freeze")

        def ids(query):
            return [card["id"] for card in acme.get(f"{{m}}/cards?{query}").json()["data"]]

        assert ids("limit=5") == [frozen.id, active.id]
        assert ids(f"mandate={active.mandate}") == [active.id]
        assert ids("status=frozen") == [frozen.id]
