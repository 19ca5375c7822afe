"""A recipient replaces an expired onboarding link by proving its email address."""

import re
from datetime import timedelta

import pytest
import requests
from django.contrib.auth.models import User
from django.test import Client
from django.utils import timezone

from orders.models import Beneficiary, Mail
from orders.payouts.recipients import refresh_beneficiary
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.payouts.test_beneficiaries import finish, is_stored, post_link, read
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.users import member_of
from tests.support.spending.payouts import connect, post_beneficiary

pytestmark = pytest.mark.usefixtures("mails")
EMAIL = "ada@example.com"


def expire(link):
    """Use up a link without completing the account, and return its refresh URL."""
    assert link.startswith("http://127.0.0.1:")
    requests.post(link, {"result": "later"}, allow_redirects=False, timeout=TEST_TIMEOUT)
    return requests.get(link, allow_redirects=False, timeout=TEST_TIMEOUT).headers["Location"]


def emailed_links(shop):
    queued = Mail.objects.filter(merchant=shop.id, recipient=EMAIL).order_by("id")
    return [re.search(r"https://\S+", mail.bodies()[0])[0] for mail in queued]


@pytest.fixture
def created(acme):
    return post_beneficiary(acme, email=EMAIL).json()


@pytest.fixture
def refresh_url(created):
    return expire(created["onboarding_url"])


@pytest.fixture
def emailed(acme, refresh_url):
    assert "Check your email" in Client().post(refresh_url).text
    [link] = emailed_links(acme)
    return link


@pytest.fixture
def wait(monkeypatch):
    def wait(**duration):
        later = timezone.now() + timedelta(**duration)
        monkeypatch.setattr(timezone, "now", lambda: later)

    return wait


@pytest.mark.extended
def test_recipient_finishes_with_a_new_link(acme, created, emailed):
    User.objects.filter(username=member_of(acme, "manager").username).update(email="m@example.com")

    link = Client().post(emailed).headers["Location"]
    finish(link)

    assert read(acme, created["id"])["status"] == "active"
    [entry] = acme.mutations(mutation_type="create_onboarding_link")
    assert entry["actor"] == f"recipient:{created['id']}"
    assert Mail.objects.filter(merchant=acme.id, kind="security", text__contains=EMAIL).exists()
    for secret in (link.rpartition("/")[2], emailed.partition("=")[2]):
        assert not is_stored(secret)
        assert not Mail.objects.filter(text__contains=secret).exists()


@pytest.mark.slow
def test_refresh_url_alone_gives_no_link(acme, refresh_url):
    pages = [Client().get(refresh_url), Client().post(refresh_url, {"email": "eve@example.com"})]
    [emailed] = emailed_links(acme)

    assert not any(EMAIL in page.text or "/continue" in page.text for page in pages)
    for url in (refresh_url.replace("/renew", "/continue"), emailed + "0", "/onboarding/continue"):
        assert Client().post(url).status_code == 404


@pytest.mark.slow
def test_mail_scanners_change_nothing(acme, refresh_url, emailed, wait):
    wait(minutes=10)

    assert [Client().get(url).status_code for url in (refresh_url, emailed)] == [200, 200]

    assert emailed_links(acme) == [emailed]
    assert acme.mutations(mutation_type="create_onboarding_link") == []


def test_emails_are_limited(acme, refresh_url, emailed, wait):
    assert "Check your email" in Client().post(refresh_url).text
    assert emailed_links(acme) == [emailed]
    for _ in range(5):
        wait(minutes=6)
        response = Client().post(refresh_url)

    assert (response.status_code, len(emailed_links(acme))) == (429, 5)
    wait(days=1)
    assert Client().post(refresh_url).status_code == 200


@pytest.mark.slow
def test_emailed_link_survives_a_double_click_but_is_limited(refresh_url, emailed):
    targets = [Client().post(emailed).headers["Location"] for _ in range(4)]

    assert [target == refresh_url for target in targets] == [False, False, False, True]


def test_links_expire_and_a_renewal_extends_nothing(refresh_url, emailed, wait):
    wait(minutes=29)
    assert expire(Client().post(emailed).headers["Location"]) == refresh_url

    wait(minutes=2)
    assert Client().post(emailed).headers["Location"] == refresh_url
    wait(days=7)
    assert Client().post(refresh_url).status_code == 404


def test_completed_account_gets_no_link_even_before_its_event(acme, created, emailed):
    connect(acme).finish_onboarding(created["destination"])
    connect(acme).fault("error_before", method="GET")

    assert Client().post(emailed).status_code == 503
    assert "can receive payouts" in Client().post(emailed).text


def test_needs_an_email_address_and_leaves_the_merchants_url_alone(acme):
    url = "https://shop.example.com/suppliers"
    plain, own = post_beneficiary(acme), post_beneficiary(acme, email=EMAIL, return_url=url)

    assert expire(plain.json()["onboarding_url"]).endswith("/onboarding/return")
    assert expire(own.json()["onboarding_url"]) == url


def test_a_newer_link_revokes_earlier_renewals(acme, created, refresh_url, emailed):
    newer = expire(post_link(acme, created["id"]).json()["onboarding_url"])

    assert [Client().post(url).status_code for url in (refresh_url, emailed)] == [404, 404]
    assert Client().post(newer).status_code == 200
    assert Client().post(emailed_links(acme)[-1]).headers["Location"].startswith("http://127.")
    post_link(acme, created["id"], return_url="https://shop.example.com/")
    assert Client().post(newer).status_code == 404


@pytest.mark.slow
def test_activation_ends_renewals_even_if_restricted_later(acme, created, refresh_url, emailed):
    connect(acme).finish_onboarding(created["destination"])
    assert read(acme, created["id"])["status"] == "active"
    assert "can receive payouts" in Client().get(refresh_url).text

    connect(acme).restrict(created["destination"])
    refresh_beneficiary(Beneficiary.objects.get(id=created["id"]))

    assert [Client().post(url).status_code for url in (refresh_url, emailed)] == [404, 404]


def test_an_active_accounts_link_is_not_renewable(acme, created):
    finish(created["onboarding_url"])
    assert read(acme, created["id"])["status"] == "active"

    link = post_link(acme, created["id"]).json()["onboarding_url"]

    assert expire(link).endswith("/onboarding/return")
