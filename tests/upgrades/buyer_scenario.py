"""The features of 0.4.0: a connected assistant, its budget, parcels and a refund by item."""

from __future__ import annotations

import json
import re
from base64 import urlsafe_b64encode
from hashlib import sha256
from secrets import token_urlsafe
from urllib.parse import urlencode, urlsplit

from requests.structures import CaseInsensitiveDict

from tests.orders.api.oauth.flows import CALLBACK, METADATA, query_of
from tests.protocols.mcp import result_of, tool_request
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.providers.stripe_fields import enter_card
from tests.support.shops.shop import Reply
from tests.upgrades.scenario import Scenario

ISSUER = "http://localhost"
FORM = "application/x-www-form-urlencoded"


def mugs(quantity):
    return [{"index": 0, "quantity": quantity}]


def buyer_accounts(sarvex):
    """Turn on the settings that OAuth needs. Emails stay queued, because no worker runs."""
    return sarvex.configured(SENDS_MAIL=True, SARVEX_URL=ISSUER)


class Browser(Tab):
    def __init__(self, sarvex, cookies=None):
        self.sarvex, self.cookies = sarvex, cookies or {}

    def send(self, method, url, body="", content_type=FORM):
        path = urlsplit(url)._replace(scheme="", netloc="").geturl()
        status, headers, content, self.cookies = self.sarvex.call(
            "browse", method, path, body, content_type, self.cookies
        )
        return Reply(status, CaseInsensitiveDict(headers), content)

    def press(self, button, **fields):
        """Submit the form that has this button, and return the URL that it redirects to."""
        forms = re.findall(r"<form(.*?)</form>", self.text, re.DOTALL)
        form = next(form for form in forms if f">{button}</button>" in form)
        hidden = dict(re.findall(r'type="hidden" name="(.*?)" value="(.*?)"', form))
        action = re.match(r'[^>]* action="(.*?)"', form)
        response = self.send("POST", action[1] if action else self.url, urlencode(hidden | fields))
        assert "Location" in response.headers, response.content
        return response.headers["Location"]


class BuyerScenario(Scenario):
    """The buyer paid for five mugs at 15.00: two have shipped separately, and one is refunded.

    The assistant then spent 30.00 of its budget of 100.00.
    """

    def run(self, **choices):
        """`choices` are further fields of the payment page."""
        self.mcp_path = f"{self.base}/mcp"
        self.add_publishable_key()
        product = {"sku": "MUG", "name": "Blue mug", "unit_amount": 1500, "stock": 100}
        self.post("product", f"{self.base}/products", product, status=201)
        browser = Browser(self.sarvex)
        with buyer_accounts(self.sarvex):
            self._connect(browser)
            self._pay_and_grant_budget(browser, choices)
            self.open_cart("budget", 2)
            self.orders["budget"] = self.pay_from_budget("budget")["order_id"]
            for number in ("PARCEL-1", "PARCEL-2"):
                self.ship(number, line_items=mugs(1))
            self.refund("item-refund", 1)
        self.cookies = browser.cookies
        return self

    def _connect(self, browser):
        client = self.sarvex.request("POST", "/oauth/register", body=json.dumps(METADATA))
        self.client = {"client_id": client.json()["client_id"], "resource": ISSUER + self.mcp_path}
        verifier = token_urlsafe(48)
        query = self.client | {
            "response_type": "code",
            "redirect_uri": CALLBACK,
            "code_challenge": urlsafe_b64encode(sha256(verifier.encode()).digest()).rstrip(b"="),
            "code_challenge_method": "S256",
        }
        browser.go(f"/oauth/authorize?{urlencode(query)}")
        browser.go(browser.press("Email me a code", email=EMAIL))
        code = re.search(r"\d{4} \d{4}", self.sarvex.call("last_email", "sign_in_code"))[0]
        browser.go(browser.press("Sign in", code=code))
        callback = query_of(browser.press("Connect", decision="allow"))
        self.request_tokens(
            "authorization_code",
            code=callback["code"],
            code_verifier=verifier,
            redirect_uri=CALLBACK,
        )

    def request_tokens(self, grant_type, **fields):
        form = urlencode({"grant_type": grant_type, **self.client, **fields})
        response = Browser(self.sarvex).send("POST", "/oauth/token", form)
        assert response.status == 200, response.content
        self.tokens = response.json()

    def _pay_and_grant_budget(self, browser, choices):
        page = browser.go(self.open_cart("parcels", 5)["buyer_url"])
        config = json.loads(re.search(r'id="config"[^>]*>(.*?)</script>', page)[1])
        card = enter_card(self.stripe.base_url, config, "succeed", saves=True)
        paid = browser.pay(card, budget="100.00", **choices)
        assert not paid["error"], paid
        [payment] = self.stripe.provider("stripe", self.account).payments()
        self.stripe.authenticate(payment.reference)  # saving a card requires 3-D Secure
        browser.go(f"{paid['url']}/return")
        [order] = self.get(self.sarvex, "orders")["data"]
        self.orders["parcels"] = order["order_id"]

    def call_tool(self, name, **arguments):
        body, headers = tool_request(name, arguments)
        headers["Authorization"] = f"Bearer {self.tokens['access_token']}"
        return result_of(
            self.sarvex.request("POST", self.mcp_path, body=json.dumps(body), headers=headers)
        )

    def open_cart(self, name, quantity, sku="MUG"):
        items = [{"sku": sku, "quantity": quantity}]
        cart = self.call_tool("create_checkout", line_items=items, shipping_address=ADDRESS)
        self.checkouts[name] = cart["checkout_id"]
        return cart

    def payable_sku(self, release):
        """Return a product at 15.00. Since 0.6.0, a budget repeats an item only once a day."""
        if release.stored_format < 6:
            return "MUG"
        product = {"sku": "CUP", "name": "Cup", "unit_amount": 1500}
        return self.post("cup", f"{self.base}/products", product, status=201)["sku"]

    def pay_from_budget(self, name, **confirmation):
        """Since 0.6.0, more mugs on the same day are a repeat, which the assistant confirms."""
        result = self.call_tool(
            "complete_checkout",
            checkout_id=self.checkouts[name],
            idempotency_key=name,
            payment={"handler": "saved"},
            **confirmation,
        )
        if not confirmation and (earlier := result.get("error", {}).get("repeat_of")):
            return self.pay_from_budget(name, repeat_of=earlier)
        return result

    def ship(self, tracking_number, **fields):
        path = f"{self.base}/orders/{self.orders['parcels']}/ship"
        parcel = {"carrier": "DHL", "tracking_number": tracking_number, **fields}
        return self.post(tracking_number, path, parcel, status=200)

    def refund(self, key, quantity, *, status=200):
        path = f"{self.base}/orders/{self.orders['parcels']}/refund"
        return self.post(key, path, {"line_items": mugs(quantity), "restock": True}, status=status)
