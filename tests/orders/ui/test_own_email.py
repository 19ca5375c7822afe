"""A user's new email address counts only once they have entered the code that was sent to it."""

import re
import secrets

import pytest
from django.contrib.auth.models import User

from orders.merchants.accounts import accounts_using
from orders.models import Mail
from tests.orders.mails.conftest import mails as mails
from tests.orders.mails.test_notices import add_email, received
from tests.orders.ui.sites import SITES
from tests.support.shops.users import member_of

PATH = "/orders/settings/email"


@pytest.fixture
def email():
    return f"ann-{secrets.token_hex(4)}@example.com"


def email_of(user):
    return User.objects.get(username=user.username).email


def request_code(user, email, mails, path=PATH):
    user.send(path, {"email": email, "password": user.password})
    return re.search(r"code is ([\w ]+)\.", received(mails, email)[-1])[1]


@pytest.mark.parametrize("site", SITES, ids=lambda site: site.name)
def test_a_new_address_needs_its_code(acme, site, mails, email):
    user = site.actor_at(acme)
    path, old = "/admin/account/email/" if site.is_staff else PATH, add_email(user)
    assert "Enter a valid email address." in user.send(path, {"email": "ann"}).text

    user.do(path, email=email, password=user.password)

    assert (email_of(user), accounts_using(email).exists()) == (old, False)
    code = request_code(user, email, mails, path)
    assert code not in Mail.objects.filter(recipient=email)[0].text
    for wrong in ("", "0000 0000 0000", "é"):
        assert user.send(path, {"code": wrong}).status_code == 422
    assert f"Your email is now {email}." in user.send(path, {"code": code.upper()}).text
    assert email_of(user) == email
    assert 'name="code"' not in user.see(path)


@pytest.mark.extended
def test_a_code_is_for_one_address_and_session(acme, mails, email):
    user, colleague = member_of(acme, "viewer"), member_of(acme, "viewer")
    code = request_code(user, email, mails)
    request_code(user, f"other-{email}", mails)
    request_code(colleague, email, mails)

    for each in (user, colleague):
        assert "Incorrect code" in each.send(PATH, {"code": code}).text
        assert email_of(each) == ""


def test_an_address_that_was_taken_meanwhile_is_refused(acme, mails, email):
    user, colleague = member_of(acme, "viewer"), member_of(acme, "viewer")
    code = request_code(user, email, mails)
    colleague.send(PATH, {"code": request_code(colleague, email, mails)})

    assert "Another account" in user.send(PATH, {"code": code}).text
    assert (email_of(user), email_of(colleague)) == ("", email)


def test_an_address_gets_three_codes_an_hour(acme, mails, email):
    user = member_of(acme, "viewer")

    *_, last = (user.send(PATH, {"email": email, "password": user.password}) for _ in range(4))

    assert "try again in an hour" in last.text
    assert len(received(mails, email)) == 3


def test_without_a_mail_server_an_address_can_only_be_removed(acme, email):
    user = member_of(acme, "viewer")
    old = add_email(user)

    assert "add a mail server" in user.do(PATH, email=email, password=user.password)
    assert email_of(user) == old
    assert "Your email was removed." in user.do(PATH, email="", password=user.password)
