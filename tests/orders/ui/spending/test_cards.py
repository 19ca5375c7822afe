"""Creating, using and stopping a card on the merchant's pages."""

import re

import pytest

from orders.models import Card
from tests.orders.ui.spending.pages import BASE, MARKUP, section, text
from tests.support.spending.cards import IssuedCard, issuing_of, new_card, run_periodic_sync
from tests.support.spending.mandates import change_mandate, new_mandate

pytestmark = pytest.mark.usefixtures("stripe")
CREATE = f"{BASE}/cards/create"


class TestCreate:
    @pytest.mark.extended
    def test_issues_one_active_card(self, acme, manager):
        mandate, cardholder = new_mandate(acme), issuing_of(acme).create_cardholder()
        form = manager.opens(CREATE, mandate=mandate, cardholder=f" {cardholder} ")

        form.send()
        page = form.send()

        card = Card.objects.get(merchant=acme.id)
        assert IssuedCard(acme, card.id, mandate).statuses == ("active", "active")
        assert len(issuing_of(acme).cards(cardholder=cardholder)) == 1
        assert f"Visa •••• {card.last4} Active" in text(page.text)
        assert "The card is created. This form was already submitted" in page.text
        assert manager.form(CREATE)["cardholder"] == cardholder

    def test_offers_only_mandates_that_allow_cards(self, acme, rival, manager):
        new_mandate(acme, skus=["PEN"])
        new_mandate(acme, handlers=["paypal"])
        change_mandate(acme, new_mandate(acme), "suspend")
        foreign = new_mandate(rival)
        assert "needs an active mandate" in manager.see(CREATE)
        mandate = new_mandate(acme)

        assert re.findall(r'<option value="(\w+)"', manager.see(CREATE)) == [mandate]
        assert f'value="{mandate}" selected' in manager.send(CREATE, {"mandate": mandate}).text
        assert manager.opens(CREATE, mandate=foreign, cardholder="ich_1").send().status_code == 422

    def test_explains_a_wrong_cardholder(self, acme, manager):
        form = manager.opens(CREATE, mandate=new_mandate(acme), cardholder="Ada Lovelace")
        page = form.send().text
        assert ("not its name" in page, 'value="Ada Lovelace"' in page) == (True, True)
        form.fields["cardholder"] = "ich_missing"

        page = text(form.send().text)

        assert re.search("provider declined it: .* Card …\\w+ Failed", page)

    def test_says_when_the_outcome_is_unknown(self, acme, manager):
        issuing = issuing_of(acme)
        form = manager.opens(
            CREATE, mandate=new_mandate(acme), cardholder=issuing.create_cardholder()
        )
        issuing.fault("drop_after", method="POST", path="/v1/issuing/cards*")

        assert re.search("do not create it again.* Being checked", text(form.send().text))


class TestChange:
    def test_freezes_unfreezes_and_closes_once_each(self, acme, manager):
        card = new_card(acme)
        for action, statuses, offered in [
            ("freeze", ("frozen", "inactive"), ["unfreeze", "close"]),
            ("unfreeze", ("active", "active"), ["freeze", "close"]),
            ("close", ("closed", "canceled"), []),
        ]:
            form = manager.opens(f"{BASE}/cards/{card.id}/{action}")

            form.send()
            page = form.send().text

            assert card.statuses == statuses
            assert re.findall(rf'href="{BASE}/cards/{card.id}/(\w+)"', page) == offered
        changes = re.findall(r"(\w+) \d+ \w+ \d{4}, \S+ Done", section(page, "changes"))
        assert changes == ["Closure", "Unfreeze", "Freeze", "Activation", "issue"]

    @pytest.mark.extended
    def test_says_that_an_unconfirmed_freeze_is_in_force(self, acme, manager):
        card = new_card(acme)
        card.issuing.fault("drop_before", method="POST", path="/v1/issuing/cards*")

        page = manager.do(f"{BASE}/cards/{card.id}/freeze")

        assert "Stripe has not confirmed the change yet" in page
        assert not card.decide(card.swipe(100))

    def test_cannot_unfreeze_under_a_suspended_mandate(self, acme, manager):
        card = new_card(acme)

        report = manager.do(f"{BASE}/mandates/{card.mandate}/suspend")

        assert section(report, "cards").endswith("Freezing")
        assert "Its mandate was suspended" in manager.see(f"{BASE}/cards/{card.id}")
        assert "The mandate is suspended." in manager.see(f"{BASE}/cards/{card.id}/unfreeze")

    def test_releases_the_hold_of_an_expired_authorisation_once(self, acme, manager):
        card = new_card(acme, max_total=51_000)
        card.issuing.expire_authorization(card.pay(50_000, merchant_data={"name": "Hotel"}))
        card.pay(1000)
        run_periodic_sync(acme)
        hotel, pending = (row["id"] for row in card.authorizations())
        path = f"{BASE}/cards/{card.id}"
        assert "The seller can still capture 500.00 USD" in manager.see(path)
        assert manager.opens(f"{path}/release", authorization=pending).send().status_code == 422
        form = manager.opens(f"{path}/release", authorization=hotel)

        form.send()
        page = form.send().text
        acme.deliver_events()

        assert ("already submitted" in page, f"{path}/release" in page) == (True, False)
        assert card.spent_and_held == (0, 1000)
        (entry,) = (row for row in acme.mutations() if row["mutation_type"] == "release_card_hold")
        assert manager.username in str(entry)
        card.pay(50_000)


class TestPage:
    def test_shows_a_limit_that_was_lowered_at_stripe(self, acme, manager):
        card = new_card(acme, max_per_day=5000)
        controls = {"spending_limits": [{"amount": 2000, "interval": "daily"}]}
        card.issuing.update_card(card.reference, spending_controls=controls)
        run_periodic_sync(acme)

        assert "limited at Stripe to 20.00 USD per day" in manager.see(f"{BASE}/cards/{card.id}")

    def test_shows_payments_and_decline_reasons(self, acme, manager):
        card = new_card(acme, max_per_day=5000, max_per_purchase=9000).remove_backstop()
        card.issuing.capture(card.pay(1200, merchant_data={"name": MARKUP}))
        held = card.pay(2000, merchant_data={"name": "Hotel"})
        card.issuing.increment(held, 3000)
        card.decide(held)
        card.decide(card.swipe(4000, merchant_data={"name": "Taxi"}))
        run_periodic_sync(acme)

        page = manager.see(f"{BASE}/cards/{card.id}")

        assert re.search(
            "Taxi The mandate allows 50.00 USD per day.* Declined 40.00 USD"
            " Hotel An increase of 30.00 USD was declined. The mandate .* Held 20.00 USD"
            f" {re.escape(MARKUP)} .* Spent 12.00 USD",
            section(page, "authorisations"),
        )
        mandate = manager.see(f"{BASE}/mandates/{card.mandate}")
        assert "does not cover 40.00 USD" in section(mandate, "denials")

    def test_shows_unapproved_spending_above_the_limit(self, acme, manager):
        card = new_card(acme, max_total=1000)
        card.issuing.refund(card.issuing.force_capture(card.reference, 1500)["id"], 200)
        acme.deliver_events()
        acme.apply_due_events()

        page = manager.see(f"{BASE}/cards/{card.id}")

        assert "Money was spent that Sarvex had not approved" in page
        assert "Sarvex did not approve 15.00 USD" in section(page, "authorisations")
        assert section(page, "refunds").endswith(" 2.00 USD")
        listed = manager.see(f"{BASE}/mandates")
        assert "15.00 USD spent 0.00 USD held 5.00 USD over the limit" in text(listed)
        assert '<rect class="over" x="66.67%" width="33.33%"' in listed
