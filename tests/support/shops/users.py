"""Signed-in test users: back-office staff and members of a merchant's team."""

from __future__ import annotations

import re
import secrets
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Protocol

import requests
from django.conf import settings
from django.contrib.auth.models import User
from django.test import Client
from django.utils.functional import cached_property

from orders.merchants.users import create_member, create_staff
from tests.support.shops.shop import Shop

if TYPE_CHECKING:  # Playwright is slow to import
    from tests.journeys.browser import Visitor

FILLED_IN = re.compile(r'<input type="(?:hidden|text|number)" name="(\w+)" value="([^"]*)"')
TOKEN = "csrfmiddlewaretoken"
PASSWORD = "quince-lantern-58"
PASSWORD_FIELD = "current_password"
CONFIRMED = {PASSWORD_FIELD: PASSWORD}  # for forms that a test builds itself
TIMEOUT = 60  # seconds


class Page(Protocol):
    """A response from Django's test client or from a real server."""

    @property
    def status_code(self) -> int: ...
    @property
    def text(self) -> str: ...


@dataclass
class SignedInUser:
    """A signed-in user.

    Without `url` requests are served in this process; with it they go over HTTP.
    """

    username: str
    password: str
    actor: str  # the user's name in the audit log
    home: str  # the landing page
    url: str = ""
    session: requests.Session = field(default_factory=requests.Session, init=False, repr=False)

    @cached_property
    def client(self) -> Client:
        """Django's test client, signed in."""
        client = Client()
        client.force_login(User.objects.get(username=self.username))
        return client

    def at(self, url: str) -> SignedInUser:
        """Return the same user, signed in over HTTP."""
        user = replace(self, url=url)
        user.session.cookies.set(settings.SESSION_COOKIE_NAME, self.session_id)
        return user

    def enter(self, visitor: Visitor) -> None:
        """Sign a real browser in with the user's session.

        `test_signing_in.py` covers the sign-in form.
        """
        visitor.page.context.add_cookies(
            [{"name": settings.SESSION_COOKIE_NAME, "value": self.session_id, "url": visitor.url}]
        )
        visitor.password = self.password
        visitor.go(self.home)
        visitor.page.get_by_role("button", name="Sign out", exact=True).wait_for()

    @property
    def session_id(self) -> str:
        """The user's session id, valid in every process of the service."""
        return str(self.client.cookies[settings.SESSION_COOKIE_NAME].value)

    def see(self, path: str, *, status: int = 200) -> str:
        """Open a page and return its text."""
        page: Page
        if self.url:
            page = self.session.get(self.url + path, timeout=TIMEOUT)
        else:
            page = self.client.get(path, follow=True)
        assert page.status_code == status, f"{path}: {page.status_code}\n{page.text}"
        return page.text

    def form(self, path: str, **typed: str) -> dict[str, str]:
        """Return the fields of a page's form, with the typed values and any password it needs."""
        page = self.see(path)
        password = {PASSWORD_FIELD: self.password} if f'name="{PASSWORD_FIELD}"' in page else {}
        # `send` must not make up for a page that lacks the field.
        return {"release": "", **filled_in(page), **password, **typed}

    def confirm(self, path: str, form: dict[str, str]) -> Page:
        """Send a form together with the user's password."""
        return self.send(path, {**form, PASSWORD_FIELD: self.password})

    def send(self, path: str, form: dict[str, str]) -> Page:
        """Send a form and return the page that it leads to. It counts as this release's form."""
        form = {"release": settings.RELEASE, **form}
        if self.url:
            return self.session.post(self.url + path, data=form, timeout=TIMEOUT)
        return self.client.post(path, form, follow=True)

    def do(self, path: str, **typed: str) -> str:
        """Fill in a page's form, send it, and return the text of the next page."""
        return self.send(path, self.form(path, **typed)).text

    def opens(self, path: str, **typed: str) -> Form:
        """Fill in a page's form without sending it."""
        return Form(self, path, self.form(path, **typed))

    def post(self, path: str, token: str, **fields: str) -> requests.Response:
        """Send fields over HTTP, with the CSRF token of a page that was opened before."""
        form = {**fields, TOKEN: token}
        return self.session.post(self.url + path, data=form, timeout=TIMEOUT)


@dataclass
class Form:
    """An open form, which can be submitted any number of times."""

    sender: SignedInUser
    path: str
    fields: dict[str, str]

    def send(self) -> Page:
        """Send the form and return the next page.

        If that page shows the form again, its fields are sent the next time.
        """
        page = self.sender.send(self.path, self.fields)
        fields = filled_in(page.text)
        if "intent" in fields:
            self.fields |= fields
        return page


def staff_of(group: str) -> SignedInUser:
    """Create a staff user in a back-office group."""
    username = f"{group}-{secrets.token_hex(4)}"
    password = create_staff(username=username, password=PASSWORD, group=group)
    return SignedInUser(username, password, f"staff:{username}", "/admin/")


def member_of(shop: Shop, role: str) -> SignedInUser:
    """Create a member of a shop's team."""
    username = f"{role}-{secrets.token_hex(4)}"
    password = create_member(merchant_id=shop.id, username=username, password=PASSWORD, role=role)
    return SignedInUser(username, password, f"merchant:{username}@pages", "/orders/")


def filled_in(page: str) -> dict[str, str]:
    """Return the values of the hidden, text and number fields of a page's forms."""
    return dict(FILLED_IN.findall(page))
