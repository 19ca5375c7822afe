"""The buyer's page without a browser: a `Tab` posts what the page's script would."""

import html
import json
import re
from functools import cache, partial
from urllib.parse import urlencode, urlsplit

from django.test import Client
from requests import request
from requests.structures import CaseInsensitiveDict

from orders.api.buyer.account.sessions import cookie_name, cookie_value
from orders.api.protocols import caches
from orders.core.buyers.buyer_links import buyer_url
from orders.models import AgentSettings
from tests.support.providers.stripe_fields import enter_card
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Reply, new_key

EMAIL = "ada@example.com"
ADDRESS = {
    "name": "Ada Buyer",
    "country": "US",
    "line1": "1 Main Street",
    "city": "Boston",
    "state": "Massachusetts",
    "postal_code": "02134",
}
# The script makes a token when the button is pressed. These map one from `Tab.card` to what the
# script would send with it, and to the token that it would make if the budget's box were ticked.
RISK, SAVING = {}, {}


def add_public_keys(shop):
    keys = {handler: shop.provider(handler).act("public_keys") for handler in shop.handlers}
    AgentSettings.objects.update_or_create(merchant_id=shop.id, defaults={"payment": keys})
    caches.clear_all()


class Tab:
    def __init__(self, shop, checkout_id, actor="agent:default", query="", buyer=None):
        self.shop, self.client = shop, Client()
        if buyer:
            self.client.cookies[cookie_name(buyer.merchant_id)] = cookie_value(buyer)
        self.link = buyer_url(checkout_id, actor=actor, base_url="")
        self.go(self.link + query)

    def send(self, method, url, body="", content_type="application/x-www-form-urlencoded"):
        path = urlsplit(url)._replace(scheme="", netloc="").geturl()
        if self.shop.url:
            options = {"headers": {"Content-Type": content_type}, "allow_redirects": False}
            response = request(
                method, self.shop.url + path, data=body, timeout=TEST_TIMEOUT, **options
            )
        else:
            response = self.client.generic(method, path, body, content_type=content_type)
        return Reply(response.status_code, CaseInsensitiveDict(response.headers), response.content)

    def go(self, url, method="GET", body=""):
        """Load a page of Sarvex, and return its HTML with the entities decoded."""
        self.url, self.response = url, self.send(method, url, body)
        if "Location" in self.response.headers:
            return self.go(self.response.headers["Location"])
        self.text = html.unescape(self.response.content.decode())
        return self.text

    def submit(self, **fields):
        return self.go(self.url, "POST", urlencode(fields))

    @property
    def can_pay(self):
        return "data-version=" in self.text

    @property
    def asks_for_address(self):
        return 'id="address-box" open' in self.text and not self.can_pay

    def enter_address(self):
        """Fill in the address form if the page shows it, as it does for a parcel without one."""
        if self.asks_for_address:
            self.submit(email=EMAIL, **ADDRESS)

    def enter_method(self):
        """Leave the saved method, if the page shows it, for the shop's first."""
        self.enter_address()
        if 'data-handler="saved"' in self.text:
            other = re.search(r'href="(\?method=(?!saved)\w+)"', self.text)[1]
            self.go(self.url.partition("?")[0] + other)

    def card(self, behaviour="succeed", **fields):
        """Enter a card, or choose a bank method, in Stripe's fields, and return its token."""
        self.enter_method()
        config = json.loads(re.search(r'id="config"[^>]*>(.*?)</script>', self.text)[1])
        enter = partial(
            enter_card, self.shop.provider("stripe").sandbox.base_url, config, behaviour
        )
        token = enter(**fields)
        RISK[token] = dict.fromkeys(config.get("bankMethods", ()), True)
        SAVING[token] = cache(partial(enter, saves=True))
        return token

    def pay(self, token=None, **fields):
        """Return the response's `url` and `error`."""
        self.enter_address()
        form = re.search(r'<form id="pay".*?>', self.text)[0]
        shown = dict(re.findall(r'(?:data-| )(total|version|handler|action)="(.*?)"', form))
        url = shown.pop("action")
        body = {name: int(value) if value.isdigit() else value for name, value in shown.items()}
        if signed_in := re.search(r'id="form-token" value="(.*?)"', self.text):
            body["form_token"] = signed_in[1]
        if offer := re.search(r'id="card-offer" value="(.*?)"', self.text):
            body["card_offer"] = offer[1]
        if consent := re.search(r'id="consent" value="(.*?)"', self.text):
            body["consent"] = consent[1]
        if repeat := re.search(r'name="repeat_of" value="(.*?)"', self.text):
            body["repeat_of"] = repeat[1]
        if token in SAVING and "budget" in fields:
            token = SAVING[token]()
        elif RISK.get(token):
            body["risk"] = RISK[token]
        body |= {"key": new_key(), "email": EMAIL} | ({"token": token} if token else {}) | fields
        response = self.send("POST", url, json.dumps(body), "application/json")
        assert response.status == 200, response.content
        return response.json()
