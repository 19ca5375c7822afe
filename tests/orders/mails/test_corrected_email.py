"""A corrected email gets the order's later emails, and nothing of a buyer's account."""

import re
from datetime import timedelta
from importlib import import_module

import pytest
from django.apps import apps
from django.db import connection
from django.db.models.functions import Now
from django.test import Client
from django.utils import timezone

from audit.models import MutationAttempt
from idempotency.delivery import deliver_due
from idempotency.models import OutboxEvent
from orders.api.buyer.payment.tickets import new_ticket
from orders.buyers.shared_orders import orders_of_email
from orders.core.buyers.buyer_links import buyer_url, read_link
from orders.mails.automatic import write_due_mail
from orders.models import Buyer, CheckoutSession, Mail, Order
from tests.orders.api.mcp.test_guests import CART
from tests.orders.api.woocommerce.conftest import merchant, sale, staff  # noqa: F401
from tests.orders.erasure.scans import erase, everything, places
from tests.orders.mails.test_buyer_updates import new_mails
from tests.protocols.entry_points import ENTRY_POINTS
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL, add_public_keys
from tests.support.buyers.buyer_accounts import a_buyer, sign_in
from tests.support.buyers.order_requests import ask_for_address
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.slow

TYPO, RIGHT = "bo@exmaple.com", "bo@example.com"


def buy(shop, email=TYPO, **fields):
    return shop.bought(buyer={"email": email, "name": "Bo"}, shipping_address=ADDRESS, **fields)


def correct(shop, order_id, email=RIGHT):
    response = shop.order_action(order_id, "shipping", {"email": email})
    assert response.status == 200, response.content
    return response.json()


def queue_without_sending(shop):
    for event in OutboxEvent.objects.filter(topic="mail.due", merchant=shop.id):
        write_due_mail(event)


class TestTheCorrection:
    @pytest.mark.fast
    def test_is_audited_without_the_addresses_and_is_searchable(self, acme):
        order_id = buy(acme)

        for _ in range(2):
            assert correct(acme, order_id)["buyer"] == {"email": RIGHT, "name": "Bo"}

        entry = MutationAttempt.objects.get(order_id=order_id, mutation_type="update_shipping")
        assert entry.handler_response == {"changed": ["buyer"], "previous": {}}
        for query in ({"email": RIGHT}, {"q": RIGHT}):
            assert [order["order_id"] for order in acme.orders(**query)] == [order_id]
        assert acme.orders(email=TYPO) == []
        page = member_of(acme, "viewer").see(f"/orders/{order_id}")
        assert f"Email changed from “{TYPO}” to “{RIGHT}”." in page

    @pytest.mark.extended
    @pytest.mark.parametrize("action", ["void", "refund", "ship"])
    def test_works_on_an_order_that_has_ended(self, acme, action):
        order_id = buy(acme, capture="manual" if action == "void" else "automatic")
        assert acme.order_action(order_id, action).status == 200

        assert correct(acme, order_id)["buyer"]["email"] == RIGHT
        member_of(acme, "manager").do(f"/orders/{order_id}/shipping", email="bo@example.org")

        assert acme.order(order_id)["buyer"]["email"] == "bo@example.org"

    def test_can_add_a_missing_email(self, acme):
        order_id = acme.bought(buyer={}, shipping_address=ADDRESS)

        assert correct(acme, order_id)["buyer"] == {"email": RIGHT}
        assert f"Email “{RIGHT}” added." in member_of(acme, "viewer").see(f"/orders/{order_id}")

    def test_does_not_unlock_a_cancelled_orders_address(self, acme):
        order_id = buy(acme, capture="manual")
        acme.order_action(order_id, "void")
        body = {"email": RIGHT, "shipping_address": ADDRESS | {"city": "Salem"}}

        assert acme.order_action(order_id, "shipping", body).status == 409
        assert acme.order(order_id)["buyer"]["email"] == TYPO

    @pytest.mark.parametrize("email", ["", None, "bo", "bo@example.com\nBcc: a@example.com"])
    def test_needs_an_address(self, acme, email):
        assert acme.order_action(buy(acme), "shipping", {"email": email}).status == 400


@pytest.mark.extended
class TestTheForm:
    @pytest.mark.parametrize("role", ["manager", "shipper", "finance", "support"])
    def test_lets_only_managers_and_finance_change_the_email(self, acme, role):
        order_id, is_staff = buy(acme), role in ("finance", "support")
        user = staff_of(role) if is_staff else member_of(acme, role)
        path = (
            f"/admin/purchases/{order_id}/shipping/" if is_staff else f"/orders/{order_id}/shipping"
        )
        form, is_allowed = user.form(path), role in ("manager", "finance")

        user.send(path, form | {"email": RIGHT})

        assert ("email" in form) == is_allowed
        assert acme.order(order_id)["buyer"]["email"] == (RIGHT if is_allowed else TYPO)

    def test_does_not_undo_a_correction_made_while_it_was_open(self, acme):
        order_id = buy(acme)
        form = member_of(acme, "manager").opens(f"/orders/{order_id}/shipping", line2="Flat 2")
        correct(acme, order_id)

        assert "Shipping details saved." in form.send().text
        assert acme.order(order_id)["buyer"]["email"] == RIGHT

    def test_says_how_to_send_the_new_link(self, acme, mails):
        order_id, manager = buy(acme), member_of(acme, "manager")
        path, advice = f"/orders/{order_id}/shipping", "Use Send receipt"
        new_mails(acme, mails, TYPO)
        assert advice not in manager.do(path, line2="Flat 2")

        page = manager.do(path, email=RIGHT)

        assert new_mails(acme, mails, RIGHT) == []
        assert advice in page
        manager.do(f"/orders/{order_id}/receipt")
        assert statuses(link_in(*new_mails(acme, mails, RIGHT))) == [200, 200]

    def test_checks_the_email_only_if_it_was_edited(self, acme):
        order_id, manager = buy(acme), member_of(acme, "manager")
        Order.objects.filter(id=order_id).update(buyer={"email": "bo at home"})
        path = f"/orders/{order_id}/shipping"

        assert "Shipping details saved." in manager.do(path, line2="Flat 2")
        assert "valid email" in manager.do(path, email="bo at work")
        assert "required" in manager.do(path, email="")


class TestEmails:
    def test_go_to_the_new_address_once_whether_queued_due_or_later(self, acme, mails):
        order_id = buy(acme)
        queue_without_sending(acme)
        acme.order_action(order_id, "refund", {"amount": 100})

        correct(acme, order_id)
        acme.order_action(order_id, "ship")

        assert len(new_mails(acme, mails, RIGHT)) == len(mails.received) == 3
        form = member_of(acme, "manager").form(f"/orders/{order_id}/receipt")
        assert form["recipient"] == RIGHT

    @pytest.mark.extended
    def test_are_not_repeated_but_a_failed_refund_is_corrected(self, acme, mails, stripe):
        order_id = buy(acme)
        refund = acme.order_action(order_id, "refund", {"amount": 100}).json()["reference"]
        assert len(new_mails(acme, mails, TYPO)) == 2
        correct(acme, order_id)
        events = OutboxEvent.objects.filter(topic="mail.due", merchant=acme.id)
        events.update(delivered_at=None, attempts=0, due_at=Now())
        deliver_due(time_limit=timedelta(minutes=1), for_senders=True)
        assert len(mails.received) == 2

        stripe.end_refund(refund, "failed")
        acme.post_events(stripe)

        [mail] = new_mails(acme, mails, RIGHT)
        assert "failed and did not reach you" in mail

    @pytest.mark.extended
    def test_of_an_account_stay_with_it(self, acme, mails):
        assistant = Assistant.of(stocked(acme))
        assistant.grant()
        new_mails(acme, mails)
        cart = assistant.cart()
        assistant.pay_saved(cart)
        order = Order.objects.get(checkout=cart)
        address = ADDRESS | {"line1": "9 Pier Street"}
        assistant.call("request_address_change", order_id=order.id, shipping_address=address)
        queue_without_sending(acme)

        correct(acme, order.id)

        to_account = "".join(new_mails(acme, mails, EMAIL))
        assert ("/buyer/address/" in to_account, "monthly budget" in to_account) == (True, True)
        assert not Mail.objects.filter(recipient=RIGHT, merchant=acme.id).exists()

    @pytest.mark.extended
    def test_with_a_guests_confirmation_link_follow_the_order(self, acme, mails):
        order_id = buy(acme)
        new_mails(acme, mails)
        assert ask_for_address(acme, order_id, **ADDRESS | {"line1": "9 Pier Street"}).status == 201
        queue_without_sending(acme)

        correct(acme, order_id)

        [mail] = new_mails(acme, mails, RIGHT)
        assert Client().get(re.search(r"/buyer/address/\w+", mail)[0]).status_code == 200


def link_in(mail):
    return re.search(r"/buyer/\w+", mail)[0]


def statuses(link):
    return [Client().get(link + page).status_code for page in ("", "/receipt")]


class TestLinks:
    @pytest.mark.fast
    def test_that_were_sent_before_stop_working(self, acme, mails):
        order_id = buy(acme)
        old = link_in(*new_mails(acme, mails, TYPO))

        correct(acme, order_id)
        acme.order_action(order_id, "ship")

        new = link_in(*new_mails(acme, mails, RIGHT))
        assert (statuses(old), statuses(new)) == ([404, 404], [200, 200])
        for page in ("requests", "withdrawal", "end-authentication"):
            assert Client().post(f"{old}/{page}", {"type": "return"}).status_code == 404
        assert old not in Client().get(new).text
        tag_end = len(old) - 32
        assert statuses(f"{old[:tag_end]}1{old[tag_end:]}") == [404, 404]

    def test_end_with_each_correction_even_after_an_erasure(self, acme, mails):
        emails = [f"{name}.{new_key()[-8:].lower()}@example.com" for name in "abc"]
        order_id, manager, links = buy(acme, emails[0]), member_of(acme, "manager"), []
        for email in emails:
            if links:
                manager.do(f"/orders/{order_id}/shipping", email=email)
                manager.do(f"/orders/{order_id}/receipt")
            links.append(link_in(*new_mails(acme, mails, email)))

        for email in emails:
            erase(acme.id, "--email", email, "--yes", "--force")
            assert [statuses(link)[0] for link in links] == [404, 404, 200]

    @pytest.mark.extended
    def test_in_queued_emails_are_replaced(self, acme, mails):
        order_id = buy(acme)
        queue_without_sending(acme)
        old = link_in(Mail.objects.get(merchant=acme.id).text)

        correct(acme, order_id)

        mail = Mail.objects.get(merchant=acme.id)
        links = set(re.findall(r"/buyer/\w+", mail.text + mail.html))
        assert ([statuses(link) for link in links], statuses(old)) == ([[200, 200]], [404, 404])

    @pytest.mark.extended
    def test_survive_other_corrections_and_an_added_email(self, acme):
        order = Order.objects.get(id=acme.bought(buyer={}, shipping_address=ADDRESS))
        link = buyer_url(order.checkout_id, actor=order.actor, base_url="")

        correct(acme, order.id)
        acme.order_action(order.id, "shipping", {"shipping_address": ADDRESS | {"line2": "Flat 2"}})

        assert statuses(link) == [200, 200]

    def test_do_not_open_a_reopened_checkout(self, acme, mails):
        add_public_keys(acme)
        order_id = buy(acme, capture="manual")
        old = link_in(*new_mails(acme, mails, TYPO))
        acme.order_action(order_id, "void")
        visit = new_ticket(read_link(old.removeprefix("/buyer/")), now=timezone.now()).path

        correct(acme, order_id)

        assert [Client().get(path).status_code for path in (old, visit)] == [404, 404]

    @pytest.mark.extended
    def test_of_a_guest_are_refused_over_mcp_until_it_has_the_new_one(self, acme, mails):
        add_product(acme), add_public_keys(acme), open_to_guests(acme)
        guest = Chat(acme)
        cart = guest.call("create_checkout", **CART, buyer={"email": TYPO})
        tab = tab_of(acme, cart)
        assert not tab.pay(tab.card(), email=TYPO)["error"]
        order, old = Order.objects.get(merchant=acme.id), link_in(*new_mails(acme, mails, TYPO))

        correct(acme, order.id)
        acme.order_action(order.id, "ship")

        assert guest.call("get_order", order_id=old)["error"]["code"] == "not_found"
        found = guest.call("get_order", order_id=link_in(*new_mails(acme, mails, RIGHT)))
        assert guest.call("get_order", order_id=found["order_id"])["number"] == found["number"]
        assert statuses(link_in(found["order_url"])) == [200, 200]

    def test_to_confirm_an_address_stop_working(self, acme, mails):
        order_id = buy(acme)
        ask_for_address(acme, order_id, **ADDRESS | {"line1": "9 Pier Street"})
        old = re.search(r"/buyer/address/\w+", "".join(new_mails(acme, mails, TYPO)))[0]

        correct(acme, order_id)

        assert Client().post(old, {"action": "confirm"}).status_code == 404

    def test_that_were_misdirected_end_at_the_upgrade(self, acme):
        erased = f"{new_key()[-8:].lower()}@example.com"
        ids = [buy(acme, each) for each in (TYPO, erased, RIGHT.capitalize(), RIGHT)]
        ids.append(acme.bought(buyer={"name": "Ada"}, shipping_address=ADDRESS))
        orders = [Order.objects.get(id=each) for each in ids]
        links = [buyer_url(order.checkout_id, actor=order.actor, base_url="") for order in orders]
        for order_id in ids:
            correct(acme, order_id)
        acme.order_action(ids[3], "shipping", {"shipping_address": ADDRESS | {"line2": "2"}})
        erase(acme.id, "--email", erased, "--yes", "--force")
        CheckoutSession.objects.filter(merchant=acme.id).update(link_version=0)

        migration = import_module("orders.migrations.0239_end_misdirected_links")
        migration.end_links(apps, connection.schema_editor())

        assert [statuses(link)[0] for link in links] == [404, 404, 200, 200, 200]

    @pytest.mark.extended
    def test_in_an_account_are_current(self, acme):
        order_id, browser = buy(acme), Client()
        correct(acme, order_id)
        sign_in(browser, a_buyer(acme, RIGHT))

        listed = link_in(browser.get(f"/account/{acme.id}").text)
        opened = browser.get(f"/account/{acme.id}?order={order_id}")["Location"]

        assert statuses(listed) == statuses(opened) == [200, 200]

    @pytest.mark.sample("rest")
    @pytest.mark.parametrize("entry_point", ENTRY_POINTS.values(), ids=ENTRY_POINTS)
    def test_that_the_orders_agent_reads_are_current(self, acme, entry_point):
        add_product(acme)
        agent = entry_point(acme)
        checkout = agent.open()
        agent.complete(checkout)
        order = Order.objects.get(merchant=acme.id)
        Order.objects.filter(id=order.id).update(buyer={"email": TYPO}, shipping_address=ADDRESS)
        correct(acme, order.id)

        links = set(re.findall(r"/buyer/\w+", str(agent.read(checkout))))

        assert {statuses(link)[0] for link in links} == {200}


class TestAccounts:
    def test_list_a_guests_order_under_the_new_address_only(self, acme):
        order_id = buy(acme)
        correct(acme, order_id)

        assert not orders_of_email(a_buyer(acme, TYPO)).exists()
        assert orders_of_email(a_buyer(acme, RIGHT)).get().id == order_id

    def test_keep_their_orders_email_and_addresses(self, acme, mails):
        assistant = Assistant.of(stocked(acme))
        assistant.grant()
        order = Order.objects.get(merchant=acme.id)
        correct(acme, order.id)
        acme.order_action(order.id, "ship")
        link = re.search(r"/buyer/\w+", new_mails(acme, mails, RIGHT)[0])[0]
        owner, other = Client(), Client()
        sign_in(owner, Buyer.objects.get(merchant=acme.id, email=EMAIL))
        sign_in(other, a_buyer(acme, RIGHT))

        account = other.get(f"/account/{acme.id}").text

        account = re.sub(r'name="form_token" value="\w+"', "", account)  # random, so it may match
        assert not any(text in account for text in (order.name, "4242", ADDRESS["line1"]))
        assert EMAIL not in other.get(link).text
        assert order.name in owner.get(f"/account/{acme.id}").text


@pytest.mark.extended
class TestErasure:
    @pytest.fixture
    def emails(self):
        return [f"{name}.{new_key()[-8:].lower()}@example.com" for name in ("one", "two", "three")]

    @pytest.fixture
    def order_id(self, acme, mails, emails):
        order_id, manager = buy(acme, emails[0]), member_of(acme, "manager")
        new_mails(acme, mails)
        correct(acme, order_id, emails[1])
        acme.order_action(order_id, "ship")
        new_mails(acme, mails)
        manager.do(f"/orders/{order_id}/shipping", email=emails[2])
        return order_id

    def test_of_the_current_address_erases_all_and_is_final(self, acme, order_id, emails):
        erase(acme.id, "--email", emails[2], "--yes", "--force")

        assert places(everything(), emails) == set()
        assert acme.order_action(order_id, "shipping", {"email": RIGHT}).status == 409
        assert "email" not in member_of(acme, "manager").form(f"/orders/{order_id}/shipping")
        member_of(acme, "viewer").see(f"/orders/{order_id}")

    @pytest.mark.parametrize("position", [0, 1])
    def test_of_an_earlier_address_keeps_the_order(self, acme, order_id, emails, position):
        erase(acme.id, "--email", emails[position], "--yes")

        assert places(everything(), [emails[position]]) == set()
        order = acme.order(order_id)
        assert (order["buyer"]["email"], order["shipping_address"]) == (emails[2], ADDRESS)
        assert "Email changed" in member_of(acme, "viewer").see(f"/orders/{order_id}")


@pytest.mark.extended
def test_sarvex_takes_over_from_a_store_that_has_the_old_address(mails, sale):  # noqa: F811
    correct(sale.merchant, sale.id)

    sale.act("refund", amount=500)

    assert any("5.00" in mail for mail in new_mails(sale.merchant, mails, to=RIGHT))
