"""Two buyers at each of two merchants see nothing of each other. Ada has an account at both."""

import re
from dataclasses import dataclass
from itertools import product
from secrets import token_hex
from urllib.parse import urlencode, urlsplit

import pytest
from django.test import Client
from django.urls import URLResolver, get_resolver
from django.utils.regex_helper import normalize

from orders.api.buyer.account import sessions
from orders.api.mcp.server import SERVER
from orders.models import Buyer, CheckoutSession, Connection, Consent, Mandate, Operation, Order
from tests.protocols.guests import Chat, open_to_guests
from tests.protocols.mcp import result_of
from tests.support.buyers.budgets import SAVED, Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.shops.stores import items
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow

FORM = "application/x-www-form-urlencoded"
# Public routes. All others must reject the request or redirect it.
PUBLIC = re.compile(
    r"/(healthz|readyz|metrics|openapi\.json|docs|\.well-known/.*|account/[^/]+/sign-in"
    r"|onboarding/return|(orders|admin)/(sign-in|login/|password/forgot|password/reset|invitation))"
)
# Values for route parameters that do not identify a buyer's data.
PREFIXES = ["crd", "we", "ci", "ben", "wd", "pyt", "com", "mut", "orq"]
FILLERS = [
    *(f"{prefix}_{'0' * 32}" for prefix in PREFIXES),
    *("1", "refund", "0" * 32, "svx_agent_00000000", "00000000-0000-0000-0000-000000000000"),
]


@dataclass
class Account:
    """A buyer with a budget, an order that it paid for, and an open cart."""

    assistant: Assistant
    ids: dict[str, str]  # by the name of a route's parameter
    private: set[str]
    link: str

    @classmethod
    def at(cls, shop, email):
        assistant, key = Assistant.of(shop, email), token_hex(8)
        address = ADDRESS | {"line1": f"{token_hex(8)} Street"}
        assistant.buyer_pays(assistant.new_cart(1, shipping_address=address), budget="100.00")
        paid = assistant.pay_saved(assistant.new_cart(shipping_address=address), key)
        cart = assistant.call("create_checkout", line_items=items(MUG=3))
        ids = {
            "checkout_id": cart["checkout_id"],
            "order_id": paid["order_id"],
            "purchase_id": paid["checkout_id"],
            "operation_id": Operation.objects.get(checkout=paid["checkout_id"]).id,
            "mandate_id": assistant.connection.consents.get().mandate_id,
            "connection_id": assistant.connection.id,
            "key": key,
        }
        private = {*ids.values(), address["line1"], assistant.connection.buyer_id}
        return cls(assistant, ids, private, urlsplit(cart["buyer_url"]).path)

    @property
    def shop(self):
        return self.assistant.shop

    @property
    def buyer(self):
        return self.assistant.connection.buyer

    def browser(self, *shops):
        """Return a client with the token, and with the session under each shop's cookie name."""
        client = Client(headers={"Authorization": f"Bearer {self.assistant.token}"})
        for shop in (self.shop, *shops):
            client.cookies[sessions.cookie_name(shop.id)] = sessions.cookie_value(self.buyer)
        return client

    def exposed_in(self, response, *, sent=""):
        """Return this buyer's private values that are in the response but not in the request."""
        text = response.content.decode() + str(response.headers)
        return {value for value in self.private if value in text and value not in sent}

    def rows(self):
        connection = self.assistant.connection
        queries = [
            Buyer.objects.filter(id=connection.buyer_id),
            Connection.objects.filter(buyer=connection.buyer_id),
            Consent.objects.filter(connection=connection),
            Mandate.objects.filter(owner=connection.buyer_id),
            CheckoutSession.objects.filter(pricing__agent=connection.actor),
            Order.objects.filter(actor=connection.actor),
            Operation.objects.filter(checkout__pricing__agent=connection.actor),
        ]
        return [list(query.order_by("id").values()) for query in queries]


def routes(resolver, prefix=""):
    for pattern in resolver.url_patterns:
        regex = prefix + pattern.pattern.regex.pattern.removeprefix("^")
        if isinstance(pattern, URLResolver):
            yield from routes(pattern, regex)
        else:
            yield regex


def paths_to(owner, secret):
    """Return a path for every route, with the owner's ids and another buyer's link secret."""
    named = owner.ids | {"merchant_id": owner.shop.id, "handler": "stripe", "secret": secret}
    named |= {"link": f"{owner.ids['checkout_id']}_secret_{secret}", "path": "/mcp"}
    values, paths = [*owner.ids.values(), *FILLERS], []
    for regex in routes(get_resolver()):
        regex = regex.replace("(?:/|$)", "/")
        template, names = [each for each in normalize(regex) if "subpath" not in each[1]][-1]
        choices = [[named[name]] if name in named else values for name in names]
        if "returning" in names:
            choices[-1] = ["/return"]
        candidates = (template % dict(zip(names, each, strict=True)) for each in product(*choices))
        path = next((each for each in candidates if re.match(regex, each)), None)
        assert path is not None, f"Add a value for {regex} to FILLERS."
        paths.append(f"/{path}" if regex else "/nothing")
    return paths


def calls_for(owner):
    """Return arguments that lead to the owner's data, for every tool."""
    ids, calls = owner.ids, []
    for checkout_id in (ids["checkout_id"], ids["purchase_id"]):
        checkout = {"checkout_id": checkout_id}
        calls += [
            ("get_checkout", checkout),
            ("update_checkout", checkout | {"line_items": items(MUG=1)}),
            ("complete_checkout", checkout | {"payment": SAVED, "idempotency_key": ids["key"]}),
            ("cancel_checkout", checkout),
        ]
    return [
        *calls,
        ("get_order", {"order_id": ids["order_id"]}),
        ("request_cancellation", {"order_id": ids["order_id"]}),
        (
            "request_address_change",
            {"order_id": ids["order_id"], "shipping_address": {"line1": "1 Quay", "country": "US"}},
        ),
        ("request_return", {"order_id": ids["order_id"], "line_items": units(1)}),
        ("get_mandate", {"mandate_id": ids["mandate_id"]}),
        ("get_request_status", {"idempotency_key": ids["key"]}),
    ]


# These take no IDs, so they succeed. A new cart is filled in from the caller's account.
OWN_CALLS = [
    ("find_products", {}),
    ("list_orders", {}),
    ("get_mandate", {}),
    ("sign_in", {}),
    ("get_shop_info", {}),
    ("create_checkout", {"line_items": items(MUG=1)}),
]


def check_tools(owner, other):
    for tool, arguments in calls_for(owner):
        response = other.assistant.send(tool, **arguments)
        assert result_of(response)["error"]["code"] == "not_found", (tool, response.content)
        assert not owner.exposed_in(response, sent=str(arguments)), tool
    for name, tool in (("checkout_id", "get_checkout"), ("order_id", "get_order")):
        handle = f"{owner.ids[name]}_secret_{owner.link.partition('_secret_')[2]}"
        for caller in (other.assistant, Chat(owner.shop)):
            assert caller.call(tool, **{name: handle})["error"]["code"] == "not_found"
    if other.shop is not owner.shop:
        assert Chat(owner.shop, other.assistant.token).send("list_orders").status == 401


def check_account_forms(owner, other):
    browser, form_token = other.browser(owner.shop), sessions.form_token(other.buyer)
    form = {"budget": owner.ids["mandate_id"], "limit": "1", "form_token": form_token}
    for shop, account in product({owner.shop.id, other.shop.id}, (owner, other)):
        actions = ["pause", "remove", "lower", *(["disconnect"] if account is owner else [])]
        for action in actions:
            body = urlencode(form | {"action": action, "assistant": account.ids["connection_id"]})
            response = browser.post(f"/account/{shop}", body, FORM)
            assert response.status_code in (403, 404), (action, response.status_code)
            assert not owner.exposed_in(response)


def check_link(owner, other):
    """Anyone with the link can pay, but another buyer's session cannot grant a budget."""
    tab = Tab(owner.shop, owner.ids["checkout_id"], owner.assistant.connection.actor)
    tab.client.cookies.update(other.browser(owner.shop).cookies)
    assert 'id="form-token"' not in tab.go(owner.link)
    for account in (owner, other):
        result = tab.pay("pm_card_visa", budget="9", form_token=sessions.form_token(account.buyer))
        assert "no longer signed in" in result["error"]


def check_routes(owner, other):
    browser, faults = other.browser(owner.shop), []
    for path in paths_to(owner, other.link.partition("_secret_")[2]):
        is_open = PUBLIC.fullmatch(path) or path == f"/account/{other.shop.id}"
        if path.startswith(("/admin/", "/orders/")) and other.shop is not owner.shop:
            continue  # these name no merchant, and have refused the merchant's own buyer
        for method in ("GET",) if is_open else ("GET", "POST"):
            response = browser.generic(method, path, "{}" * (method == "POST"), "application/json")
            is_refused = 300 <= response.status_code < 500
            if not (is_open or is_refused) or owner.exposed_in(response, sent=path):
                faults.append((method, path, response.status_code))
    assert not faults, faults


@pytest.fixture
def buyers(acme, rival, settings):
    settings.SENDS_MAIL, settings.OUTBOX_APART = True, ["mail.due", "mail.queued"]
    for shop in (acme, rival):
        open_to_guests(stocked(shop))
    accounts = [(acme, EMAIL), (acme, "bo@example.com"), (rival, EMAIL), (rival, "cy@example.com")]
    return [Account.at(shop, email) for shop, email in accounts]


def test_buyers_see_and_change_nothing_of_each_other(alone, buyers):
    ada, bo, ada_at_rival, cy = buyers
    tools = {tool for tool, _ in (*calls_for(ada), *OWN_CALLS)}
    assert tools == {tool.name for tool in SERVER.tools}
    for account in buyers:
        responses = [account.assistant.send(tool, **arguments) for tool, arguments in OWN_CALLS]
        assert not any("error" in result_of(response) for response in responses)
        responses.append(account.browser().get(f"/account/{account.shop.id}"))
        assert [each for each in buyers if any(map(each.exposed_in, responses))] == [account]
    before = [account.rows() for account in buyers]

    for owner, other in ((ada, bo), (ada, ada_at_rival), (ada_at_rival, cy), (cy, bo)):
        check_tools(owner, other)
    for other in (bo, ada_at_rival):
        check_account_forms(ada, other)
        check_link(ada, other)
        check_routes(ada, other)

    assert [account.rows() for account in buyers] == before
    for other in (bo, ada_at_rival):
        paid = other.assistant.complete(
            other.ids["checkout_id"], None, mandate=ada.ids["mandate_id"]
        )
        assert paid["error"]["code"] in ("not_found", "mandate_not_yours")
    # The saved method always pays from the caller's own budget.
    paid = bo.assistant.pay_saved(bo.ids["checkout_id"], mandate=ada.ids["mandate_id"])
    assert paid["order"]["mandate_id"] == bo.ids["mandate_id"]
    assert ada.rows() == before[0]
