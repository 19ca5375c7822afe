"""A buyer's browser on the sign-in and account pages, without JavaScript."""

import html
import re
from urllib.parse import urlencode

from django.test import Client

from orders.models import Mail
from tests.support.buyers.buyer import EMAIL


def mailed_codes(shop, email=EMAIL):
    """Return the codes of the mails to an address, oldest first. They need not have been sent."""
    mails = Mail.objects.filter(merchant=shop.id, kind="sign_in_code", recipient=email)
    return [re.search(r"\d{4} \d{4}", mail.bodies()[0])[0] for mail in mails.order_by("id")]


class BuyerBrowser:
    def __init__(self, shop, ip_address="192.0.2.1"):
        self.shop, self.client = shop, Client(REMOTE_ADDR=ip_address)
        self.home = f"/account/{shop.id}"

    def go(self, url):
        return self._show(url, self.client.get(url))

    def submit(self, button, /, headers=None, **fields):
        """Submit the first form with that button, with its hidden fields unless they are given."""
        forms = re.findall(r"<form(.*?)</form>", self.response.content.decode(), re.DOTALL)
        form = html.unescape(next(form for form in forms if f">{button}</button>" in form))
        hidden = dict(re.findall(r'type="hidden" name="(.*?)" value="(.*?)"', form))
        action = re.match(r'[^>]* action="(.*?)"', form)
        url = action[1] if action else self.url
        body, kind = urlencode(hidden | fields), "application/x-www-form-urlencoded"
        return self._show(url, self.client.post(url, body, content_type=kind, headers=headers))

    def request_code(self, email=EMAIL, **query):
        self.go(f"{self.home}/sign-in?{urlencode(query)}")
        return self.submit("Email me a code", email=email)

    def sign_in(self, email=EMAIL, **query):
        self.request_code(email, **query)
        return self.submit("Sign in", code=mailed_codes(self.shop, email)[-1])

    def _show(self, url, response):
        """Follow redirects among the account's pages, and return the text of the page."""
        self.url, self.response, self.status = url, response, response.status_code
        if response.get("Location", "").startswith(self.home):
            return self.go(response["Location"])
        self.text = " ".join(html.unescape(re.sub(r"<.*?>", " ", response.text)).split())
        return self.text
