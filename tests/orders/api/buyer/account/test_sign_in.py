"""A buyer signs in with a code that is sent by email."""

import re
from datetime import timedelta
from functools import partial

import pytest
from django.conf import settings
from django.db.models import F
from django.utils import timezone

from idempotency.delivery import deliver_due
from idempotency.models import OutboxEvent
from orders.api.buyer.account import sessions
from orders.buyers import sign_in_limits
from orders.models import Buyer, Mail, Merchant, SignInCode
from orders.prune import prune
from tests.orders.mails.servers import text_of
from tests.support.buyers.buyer import EMAIL
from tests.support.buyers.buyer_accounts import a_buyer
from tests.support.buyers.sign_in import BuyerBrowser, mailed_codes
from tests.support.database.threads import at_once

pytestmark = pytest.mark.slow

WRONG = "0000 0000"
NEW = "new@example.com"


def is_signed_in(browser):
    return bool(browser.client.cookies.get(sessions.cookie_name(browser.shop.id)))


def backdate_codes(shop, **duration):
    codes = SignInCode.objects.filter(merchant=shop.id)
    codes.update(created_at=F("created_at") - timedelta(**duration))


def request_from(shop, ip_address, email=EMAIL):
    browser = BuyerBrowser(shop, ip_address)
    browser.request_code(email)
    return browser


class TestSigningIn:
    def test_mails_a_code_and_continues_to_the_next_page(self, acme, mails):
        Merchant.objects.filter(id=acme.id).update(support_email="help@acme.example")
        next_path = f"/oauth/authorize?redirect_uri=https%3A%2F%2Fa.example%2Fb&state={'s' * 2500}"
        ada = BuyerBrowser(acme)

        assert EMAIL in ada.request_code(" Ada@Example.COM ", next=next_path)
        deliver_due(time_limit=timedelta(minutes=1), for_senders=True)

        [mail], [code] = mails.received, mailed_codes(acme)
        assert (mail["From"], mail["To"]) == ("Acme <sarvex@example.com>", EMAIL)
        assert mail["Reply-To"] == "help@acme.example"
        assert code in text_of(mail)
        assert not Buyer.objects.filter(merchant=acme.id).exists()

        ada.submit("Sign in", code=f" {code[:4]}\u00a0{code[5:]}\u200b\n")

        assert (ada.status, ada.response["Location"]) == (303, next_path)
        assert is_signed_in(ada)
        assert Buyer.objects.get(merchant=acme.id).email == EMAIL
        rows = [model.objects.filter(merchant=acme.id) for model in (Mail, SignInCode, OutboxEvent)]
        stored = str([list(query.values()) for query in rows])
        assert code not in stored
        assert code.replace(" ", "") not in stored

    @pytest.mark.extended
    def test_returns_to_an_order_that_one_tap_approves(self, acme, assistant):
        def submit(**fields):
            tab.submit(form_token=re.search(r'"form_token" value="(.*?)"', tab.text)[1], **fields)

        assistant.grant("20")
        tab = assistant.tab(assistant.cart(), signed_in=False)

        tab.go(re.search(r'href="([^"]+)">Sign in to approve', tab.text)[1])
        submit(email=EMAIL)
        submit(email=EMAIL, code=mailed_codes(acme)[-1])

        assert 'data-handler="saved"' in tab.text
        assert "Order confirmed" in tab.go(tab.pay()["url"])
        assert [order["amount_total"] for order in acme.orders()] == [3000, 1500]

    @pytest.mark.extended
    def test_finds_one_account_for_each_spelling_of_a_domain(self, acme):
        for email in ("Jo@Straße.de", "jo@xn--strae-oqa.de"):
            jo = request_from(acme, "192.0.2.1", email)
            jo.submit("Sign in", code=mailed_codes(acme, "jo@straße.de")[-1])
            assert is_signed_in(jo)

        assert Buyer.objects.get(merchant=acme.id).email == "jo@straße.de"

    def test_explains_an_invalid_email_and_keeps_it(self, acme):
        ada = BuyerBrowser(acme)

        for email in ("", "a\0@example.com", f"{'a' * 300}@example.com", "ada@gmail"):
            assert "Enter a valid email address" in ada.request_code(email)

        assert 'value="ada@gmail"' in ada.response.text

    @pytest.mark.fast
    def test_continues_only_to_own_paths(self, acme):
        a_buyer(acme)
        ada = BuyerBrowser(acme)
        ada.sign_in()

        for path in ("https://a.example/", "//a.example", "/\\a.example", "/\t/a.example", "x"):
            ada.go(f"{ada.home}/sign-in?next={path.replace(chr(9), '%09')}")
            assert f'href="{ada.home}">Continue as {EMAIL}' in ada.response.text

    @pytest.mark.extended
    def test_lets_a_buyer_switch_to_another_email(self, acme):
        ada = BuyerBrowser(acme)
        ada.sign_in()

        ada.sign_in(NEW)

        assert f"Continue as {NEW}" in ada.go(f"{ada.home}/sign-in")

    def test_rejects_a_form_from_another_browser_or_site(self, acme):
        other, ada = request_from(acme, "192.0.2.2"), BuyerBrowser(acme)
        [code] = mailed_codes(acme)
        ada.url, ada.response = other.url, other.response

        ada.submit("Sign in", code=code)
        other.submit("Sign in", code=code, headers={"Sec-Fetch-Site": "same-site"})

        assert (ada.status, other.status) == (403, 403)
        assert not is_signed_in(ada)
        assert not is_signed_in(other)

    def test_has_no_page_for_an_unknown_merchant(self, acme):
        assert "This link is not valid" in BuyerBrowser(acme).go("/account/nobody/sign-in")


class TestACode:
    def test_works_for_a_double_click_and_never_again(self, acme):
        """A browser drops the first click's response, and with it the session's cookie."""
        ada = request_from(acme, "192.0.2.1")
        [code] = mailed_codes(acme)
        *clicks, wrong, later = tabs = [BuyerBrowser(acme) for _ in range(5)]
        for tab in tabs:
            tab.client.cookies.update(ada.client.cookies)
            tab.url, tab.response = ada.url, ada.response

        at_once(*(partial(tab.submit, "Sign in", code=code) for tab in clicks))
        wrong.submit("Sign in", code=WRONG)
        codes = SignInCode.objects.filter(merchant=acme.id)
        codes.update(used_at=F("used_at") - timedelta(seconds=10))

        assert "no longer valid" in later.submit("Sign in", code=code)
        assert list(map(is_signed_in, tabs)) == [True, True, True, False, False]
        assert Buyer.objects.filter(merchant=acme.id).count() == 1

    @pytest.mark.fast
    def test_expires_and_is_pruned(self, acme):
        ada = request_from(acme, "192.0.2.1")
        backdate_codes(acme, minutes=11)

        assert "no longer valid" in ada.submit("Sign in", code=mailed_codes(acme)[0])

        for hours, remaining in ((23, 1), (1, 0)):
            backdate_codes(acme, hours=hours)
            prune(actor="system:test", now=timezone.now())
            assert SignInCode.objects.filter(merchant=acme.id).count() == remaining

    @pytest.mark.extended
    def test_works_only_in_its_browser_for_its_merchant_and_email(self, acme, rival):
        ada = request_from(acme, "192.0.2.1")
        [code] = mailed_codes(acme)
        elsewhere, at_rival = request_from(acme, "192.0.2.1"), BuyerBrowser(rival)
        at_rival.client = ada.client
        at_rival.request_code()

        assert "not correct" in elsewhere.submit("Sign in", code=code)
        assert "not correct" in at_rival.submit("Sign in", code=code)
        ada.submit("Sign in", code=code, email=NEW)

        assert not Buyer.objects.filter(merchant__in=[acme.id, rival.id]).exists()

    @pytest.mark.fast
    def test_is_sent_once_for_a_double_click_and_survives_a_later_one(self, acme):
        ada = request_from(acme, "192.0.2.1")
        ada.request_code()
        backdate_codes(acme, minutes=1)
        ada.submit("Send a new code")

        first, _ = mailed_codes(acme)
        ada.submit("Sign in", code=first)

        assert is_signed_in(ada)

    def test_allows_five_guesses_even_at_once(self, acme):
        ada, stranger = request_from(acme, "192.0.2.1"), request_from(acme, "192.0.2.2")
        own, guessed = mailed_codes(acme)
        assert "8 digits" in stranger.submit("Sign in", code="123")

        pages = at_once(*[partial(stranger.submit, "Sign in", code=WRONG)] * 8)

        assert SignInCode.objects.filter(merchant=acme.id).latest("id").guesses == 5, pages
        assert "no longer valid" in stranger.submit("Sign in", code=guessed)
        ada.submit("Sign in", code=own)
        assert is_signed_in(ada)


class TestSending:
    def test_is_limited_for_one_client_and_email_even_at_once(self, acme):
        browsers = at_once(*[partial(request_from, acme, "192.0.2.2")] * 7)

        assert sorted(browser.status for browser in browsers) == [200] * 5 + [429] * 2
        assert len(mailed_codes(acme)) == 5
        assert "Try again in 60 minutes" in request_from(acme, "192.0.2.2").text
        assert request_from(acme, "192.0.2.1").status == 200
        backdate_codes(acme, hours=1)
        assert request_from(acme, "192.0.2.2").status == 200

    @pytest.mark.fast
    def test_is_limited_for_one_network(self, acme, monkeypatch):
        monkeypatch.setattr(sign_in_limits, "PER_CLIENT", 2)

        browsers = [request_from(acme, f"2001:db8::{n}", f"{n}@example.com") for n in (1, 2, 3)]

        assert [browser.status for browser in browsers] == [200, 200, 429]

    def test_is_limited_for_one_email_except_in_a_browser_that_has_signed_in(
        self, acme, monkeypatch
    ):
        monkeypatch.setattr(sign_in_limits, "PER_EMAIL", 3)
        ada = BuyerBrowser(acme)
        ada.sign_in()

        strangers = [request_from(acme, f"192.0.2.{n}") for n in (2, 3, 4)]

        assert [browser.status for browser in strangers] == [200, 200, 429]
        del ada.client.cookies[sessions.cookie_name(acme.id)]
        ada.sign_in()
        assert is_signed_in(ada)

    @pytest.mark.parametrize("reason", ["not accepting new accounts", "too many sign-ins"])
    def test_serves_only_existing_buyers_without_revealing_them(self, acme, monkeypatch, reason):
        a_buyer(acme)
        if "accepting" in reason:
            Merchant.objects.filter(id=acme.id).update(accepts_buyers=False)
        else:
            monkeypatch.setattr(sign_in_limits, "PER_MERCHANT", 1)
            request_from(acme, "192.0.2.9", "first@example.com")

        ada, new = request_from(acme, "192.0.2.1"), request_from(acme, "192.0.2.2", NEW)

        assert reason in new.text
        assert ada.text.replace(EMAIL, NEW) == new.text
        wrong = [browser.submit("Sign in", code=WRONG) for browser in (ada, new)]
        assert wrong[0].replace(EMAIL, NEW) == wrong[1]
        assert mailed_codes(acme, NEW) == []
        ada.submit("Sign in", code=mailed_codes(acme)[0])
        assert is_signed_in(ada)

    @pytest.mark.fast
    def test_creates_no_account_once_the_merchant_has_stopped_accepting_them(self, acme):
        ada = request_from(acme, "192.0.2.1")
        Merchant.objects.filter(id=acme.id).update(accepts_buyers=False)

        assert "not accepting new accounts" in ada.submit("Sign in", code=mailed_codes(acme)[0])
        assert not is_signed_in(ada)

    def test_needs_a_mail_server(self, acme, monkeypatch):
        ada = BuyerBrowser(acme)
        ada.go(f"{ada.home}/sign-in")
        monkeypatch.setattr(settings, "SENDS_MAIL", False)

        assert "cannot send email" in ada.submit("Email me a code", email=EMAIL)
        assert not SignInCode.objects.filter(merchant=acme.id).exists()
