"""A browser tab that opens a buyer's link and parses its forms."""

import re
from urllib.parse import urlencode

from django.test import Client

from tests.support.buyers.buyer import Tab
from tests.support.buyers.buyer_accounts import sign_in


class Page(Tab):
    def __init__(self, shop, link, buyer=None):
        self.shop, self.client, self.link = shop, Client(), link
        if buyer:
            sign_in(self.client, buyer)
        self.go(link)

    def send(self, *arguments):
        response = super().send(*arguments)
        assert response.status < 500, response.content
        return response

    def field(self, name):
        """Return the attributes of the input with this name or id, or None."""
        inputs = inputs_in(self.text)
        return next(
            (attrs for attrs in inputs if name in (attrs.get("name"), attrs.get("id"))), None
        )

    def choices(self, name):
        """Return the attributes of each radio button, with the HTML of its `label`."""
        buttons = re.findall(rf'<input[^>]* name="{name}".*?</label>', self.text, re.DOTALL)
        return [inputs_in(button)[0] | {"label": button} for button in buttons]

    def forms(self, containing):
        forms = re.findall(r"<form.*?</form>", self.text, re.DOTALL)
        return [form for form in forms if containing in form]

    def post(self, form):
        action = re.match(r'<form[^>]* action="(.*?)"', form)
        fields = {
            attrs["name"]: attrs.get("value", "") for attrs in inputs_in(form) if "name" in attrs
        }
        self.go(action[1] if action else self.url, "POST", urlencode(fields))


def inputs_in(html):
    tags = re.findall(r"<input([^>]*)>", html)
    return [dict(re.findall(r'([\w-]+)(?:="(.*?)")?', tag)) for tag in tags]
