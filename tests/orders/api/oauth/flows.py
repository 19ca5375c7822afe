"""An assistant and its buyer's browser, going through OAuth."""

import re
from base64 import urlsafe_b64encode
from dataclasses import dataclass, field
from hashlib import sha256
from secrets import token_urlsafe
from urllib.parse import parse_qsl, urlencode, urlsplit

from django.test import Client

from orders.api import authentication
from orders.api.protocols import caches
from tests.protocols.mcp import Mcp
from tests.support.buyers.buyer_accounts import a_buyer, sign_in
from tests.support.shops.shop import Shop

ISSUER = "http://testserver"
CALLBACK = "https://assistant.example/callback"
METADATA = {
    "client_name": "Helper",
    "redirect_uris": [CALLBACK],
    "token_endpoint_auth_method": "none",
}


def register(metadata, **headers):
    return Client().post("/oauth/register", metadata, content_type="application/json", **headers)


def post_form(path, form, **headers):
    body = urlencode({name: value for name, value in form.items() if value is not None})
    return Client().post(path, body, content_type="application/x-www-form-urlencoded", **headers)


def query_of(url):
    return dict(parse_qsl(urlsplit(url).query))


def error_of(response):
    return response.status_code, response.json()["error"]


def let_caches_expire():
    authentication.clear_cache()
    caches.clear_all()


@dataclass
class Flow:
    """Keyword arguments replace a request's parameters, and None omits one."""

    shop: Shop
    client_id: str
    redirect_uri: str = CALLBACK
    secret: str | None = None
    verifier: str = field(default_factory=lambda: token_urlsafe(48))
    headers: dict[str, str] | None = None  # of the assistant's own requests

    def __post_init__(self):
        self.buyer, self.browser = a_buyer(self.shop), Client()
        self.path = f"/merchants/{self.shop.id}/mcp"
        self.resource = ISSUER + self.path
        sign_in(self.browser, self.buyer)

    @classmethod
    def registered(cls, shop, **metadata):
        client = register(METADATA | metadata).json()
        return cls(
            shop, client["client_id"], client["redirect_uris"][0], client.get("client_secret")
        )

    def url(self, endpoint="/oauth/authorize", **changes):
        digest = sha256(self.verifier.encode()).digest()
        query = {
            "response_type": "code",
            "client_id": self.client_id,
            "redirect_uri": self.redirect_uri,
            "state": "a b&c",
            "scope": "shop offline_access",
            "code_challenge": urlsafe_b64encode(digest).decode().rstrip("="),
            "code_challenge_method": "S256",
            "resource": self.resource,
        } | changes
        return f"{endpoint}?{urlencode({name: v for name, v in query.items() if v is not None})}"

    def open(self, **changes):
        return self.browser.get(self.url(**changes))

    def decide(self, decision="allow", **changes):
        """Press a button on the consent page, and return the URL that the browser is sent to."""
        page = self.open(**changes)
        assert page.status_code == 200, page.text
        form_token = re.search(r'name="form_token" value="(\w+)"', page.text)[1]
        return self.submit({"form_token": form_token, "decision": decision}, **changes)["Location"]

    def submit(self, form, **changes):
        form_type = "application/x-www-form-urlencoded"
        return self.browser.post(self.url(**changes), urlencode(form), content_type=form_type)

    def code(self, **changes):
        return query_of(self.decide(**changes))["code"]

    def post(self, path, **form):
        client = {"client_id": self.client_id, "client_secret": self.secret}
        return post_form(path, client | form, headers=self.headers)

    def exchange(self, code, **changes):
        form = {
            "grant_type": "authorization_code",
            "code": code,
            "code_verifier": self.verifier,
            "redirect_uri": self.redirect_uri,
            "resource": self.resource,
        }
        return self.post("/oauth/token", **form | changes)

    def connect(self):
        response = self.exchange(self.code())
        assert response.status_code == 200, response.text
        return response.json()

    def refresh(self, tokens, **changes):
        form = {"grant_type": "refresh_token", "refresh_token": tokens["refresh_token"]}
        return self.post("/oauth/token", **form | {"resource": self.resource} | changes)

    def mcp(self, tokens):
        return Mcp(self.shop, tokens["access_token"], self.path)

    def is_accepted(self, tokens):
        let_caches_expire()
        return {200: True, 401: False}[self.mcp(tokens).send("list_orders").status]
