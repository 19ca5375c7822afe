"""A change that redirects money or grants access needs the password, and managers get an email."""

import re
from io import StringIO

import pytest
from django.conf import settings
from django.core.management import call_command
from django.utils import timezone

from audit.models import MutationAttempt
from orders.merchants.set_merchant import set_merchant
from orders.models import Mail, Platform, WebhookEndpoint
from orders.models.webhooks import new_endpoint_id
from orders.webhooks.webhook_endpoints import digest_of_secret
from tests.orders.admin.test_provider_credentials import provider_admin
from tests.orders.mails.conftest import mails as mails
from tests.orders.mails.test_notices import add_email, received
from tests.orders.pages.test_accounts import CHOSEN, intent, membership, row_form, sign_in
from tests.orders.ui.test_own_email import request_code
from tests.protocols.signing import p256, pem_of, row_of
from tests.support.shops.http_store import http_store as http_store
from tests.support.shops.users import PASSWORD, PASSWORD_FIELD, member_of, staff_of
from tests.support.spending.cards import issuing_of, new_card, run_periodic_sync
from tests.support.spending.confirmations import new_intent
from tests.support.spending.mandates import new_mandate, read_mandate
from tests.support.spending.payouts import new_beneficiary

pytestmark = pytest.mark.usefixtures("stripe", "mails")

STRIPE = "/orders/setup/providers/stripe"


class Team:
    """Two managers with email addresses. The first makes the changes."""

    def __init__(self, shop):
        self.shop = shop
        self.manager, self.other = member_of(shop, "manager"), member_of(shop, "manager")
        self.emails = sorted(map(add_email, [self.manager, self.other]))
        self.notices = Mail.objects.filter(merchant=shop.id, kind="security")

    def change(self, path, notice, *, by=None, repeats=2, **fields):
        """Check that a form does nothing without the password, and mails once with it."""
        user, form = by or self.manager, {"intent": intent(), **fields}
        entries = MutationAttempt.objects.filter(merchant_id=self.shop.id)
        before, earlier = entries.count(), [mail.id for mail in self.notices.all()]
        notices = self.notices.exclude(id__in=earlier)

        page = user.send(path, form).text
        assert (entries.count(), notices.count()) == (before, 0), path
        assert f'name="{PASSWORD_FIELD}"' in page, path

        for _ in range(repeats):
            user.confirm(path, form)
        assert sorted(mail.recipient for mail in notices) == self.emails, path
        assert notices[0].text.startswith(user.username)
        assert notice in notices[0].text
        assert not re.search(f"sk_test|whsec_|token|svx_\\w{{30}}|{PASSWORD}", notices[0].text)

    def change_without_password(self, path, **fields):
        """Check that a form works without the password, and mails nobody."""
        before = self.notices.count()
        form = {"intent": intent(), "release": settings.RELEASE, **fields}
        assert self.manager.client.post(path, form).status_code in (302, 303)
        assert self.notices.count() == before


@pytest.fixture
def team(acme):
    return Team(acme)


class TestEachChange:
    @pytest.mark.extended
    def test_of_the_provider_or_store(self, team, rival, http_store, mails):
        team.change(STRIPE, ", and was acct_", secret_key=rival.account, confirmed="on")
        [mail] = received(mails, team.emails[0])
        assert re.search(r"\d\d:\d\d:\d\d \(UTC\)\s+If you did not expect this", mail)

        assert "was disabled" in team.manager.send(f"{STRIPE}/disable", {"intent": intent()}).text
        team.change(f"{STRIPE}/enable", "enabled payments through Stripe")
        public = {"stripe.publishable_key": "pk_test_1"}
        team.change("/orders/agents/providers/stripe", "stripe.publishable_key", **public)
        team.change("/orders/setup/store/http", http_store.options["url"], **http_store.options)

    def test_of_keys(self, team, acme):
        key = f"/orders/keys/{row_of(acme.keys['agent']).prefix}"
        team.change("/orders/keys/new", "merchant API key", role="merchant")
        team.change(f"{key}/signing/add", "signing key k1", public_key=pem_of(p256()), key_id="k1")
        team.change(f"{key}/signing/stop", "stopped requiring signed")
        team.change_without_password(f"{key}/require-mandate")
        team.change(f"{key}/waive-mandate", "without a mandate")
        team.change_without_password(f"{key}/revoke")

    def test_of_platforms(self, team, acme):
        base, fields = "/orders/agents/platforms", {"name": "bot", "authentication": "api_key"}
        team.change(f"{base}/new", "added the agent platform bot", status="enabled", **fields)
        path = f"{base}/{Platform.objects.get(merchant=acme.id).id}"
        team.change_without_password(path, status="disabled", **fields)
        team.change(path, "bot: enabled", status="enabled", **fields)
        team.change(f"{path}/remove", "removed the agent platform")

    @pytest.mark.extended
    def test_of_access_without_a_key(self, team, acme):
        team.change_without_password("/orders/agents/assistants", buyers="on")
        team.change("/orders/agents/assistants", "without credentials", guests="on", buyers="on")
        host, path = f"{acme.id}.example", f"/admin/orders/merchant/{acme.id}/hosts/"
        team.change(path, host, by=staff_of("finance"), add=host)

    def test_of_webhooks(self, team, acme):
        base, endpoint_id, url = "/orders/webhooks", new_endpoint_id(), "https://a.invalid/token"
        fields = {"url": url, "events": "sync.order.created", "endpoint_id": endpoint_id}
        team.change(f"{base}/new", "at a.invalid", **fields)
        digest = digest_of_secret(WebhookEndpoint.objects.get(id=endpoint_id))
        team.change(f"{base}/{endpoint_id}/secret", "rotated", replaces=digest)
        team.change_without_password(f"{base}/{endpoint_id}/disable")
        team.change(f"{base}/{endpoint_id}/enable", "enabled")
        team.change_without_password(f"{base}/{endpoint_id}/disable")
        team.change(
            f"/admin/orders/webhookendpoint/{endpoint_id}/enable/",
            "enabled",
            by=staff_of("finance"),
        )
        for action in ("created", "changed"):
            fields = {"agent": "default", "format_name": "acp", "url": url, "secret": intent()}
            team.change(
                f"{base}/platform",
                action,
                **{f"platform-{name}": value for name, value in fields.items()},
            )

    def test_of_the_team(self, team):
        email = f"{intent()}@example.com"
        team.change("/orders/team/invite", "as a manager", email=email, role="manager")
        team.change("/orders/team/invitations", email, **row_form(email, "resend"))
        team.change_without_password("/orders/team/invitations", **row_form(email, "revoke"))

    @pytest.mark.extended
    def test_of_mandates_and_cards(self, team, acme):
        base, card = "/orders/spending", new_card(acme)
        mandate, terms = f"{base}/mandates/{card.mandate}", {"agent": "default", "currency": "usd"}
        assert not team.notices.exists(), "the API creates mandates and cards without a notice"

        team.change(f"{base}/mandates/create", "created the mandate", **terms)
        cardholder = issuing_of(acme).create_cardholder()
        team.change(f"{base}/cards/create", "the card", mandate=card.mandate, cardholder=cardholder)
        card.issuing.expire_authorization(card.pay(500))
        run_periodic_sync(acme)
        [hold] = card.authorizations()
        team.change(f"{base}/cards/{card.id}/release", "5.00 USD", authorization=hold["id"])
        team.change_without_password(f"{base}/cards/{card.id}/freeze")
        team.change(f"{base}/cards/{card.id}/unfreeze", "unfreeze")
        team.change_without_password(f"{mandate}/suspend")
        team.change(f"{mandate}/resume", "resumed")
        team.change(f"{mandate}/replace", "created the mandate", **terms)

    @pytest.mark.extended
    def test_of_limits(self, team, acme):
        mandate = new_mandate(acme, max_total=10000)
        path = f"/orders/spending/mandates/{mandate}/change"

        def snapshot():
            return team.manager.form(path)["seen"]

        outdated = snapshot()
        team.change_without_password(path, seen=outdated, max_total="50")
        team.manager.send(path, {"intent": intent(), "seen": outdated, "max_total": "90"})
        assert read_mandate(acme, mandate)["max_total"] == 5000
        team.change(path, "raised limits", seen=snapshot(), max_total="90")

    def test_of_beneficiaries(self, team, acme):
        base = "/orders/spending/beneficiaries"
        team.change(f"{base}/create", "“Ada”", name="Ada", handler="stripe")
        team.change(f"{base}/{new_beneficiary(acme)}/onboarding-link", "bank account", repeats=1)

    def test_of_approvals(self, team, acme):
        team.change_without_password("/orders/settings/confirmations", confirmations="required")
        request = new_intent(acme, "create_mandate", body={"agent": "default", "currency": "usd"})
        team.change(f"/orders/spending/approvals/{request}/approve", "approved")
        team.change("/orders/settings/confirmations", "approvals", confirmations="optional")

    @pytest.mark.extended
    def test_by_staff(self, team, acme):
        path, staff = f"/admin/orders/merchant/{acme.id}", provider_admin()
        team.change(f"{path}/providers/stripe/", "Stripe", by=staff, webhook_secret="whsec_new")
        team.change(f"{path}/refund-limit/", "900.00 USD", by=staff, currency="usd", amount="900")
        team.change(
            f"/admin/orders/member/{membership(team.other).id}/end-access/", "removed", by=staff
        )

    def test_by_a_command_or_the_api(self, team, acme):
        call_command("create_api_key", acme.id, "--role=agent", stdout=StringIO())
        changes = {"stripe_webhook_secret": "whsec_2"}
        set_merchant(
            merchant_id=acme.id, changes=changes, actor="system:command", now=timezone.now()
        )
        member_of(acme, "viewer")
        new_beneficiary(acme)

        notices = team.notices.filter(recipient=team.emails[0]).order_by("id")
        starts = [*["A command"] * 3, "The API key “default” added the beneficiary"]
        assert all(mail.text.startswith(start) for mail, start in zip(notices, starts, strict=True))


class TestSilencingAManager:
    @pytest.mark.extended
    @pytest.mark.parametrize("action", ["remove", "role"])
    def test_notifies_them_and_keeps_their_queued_notices(self, team, mails, action):
        team.change("/orders/keys/new", "API key", role="agent")

        path = f"/orders/team/{membership(team.other).id}/{action}"
        team.change(path, team.other.username, role="shipper")

        assert len(received(mails, add_email(team.other))) == 2

    @pytest.mark.parametrize("email", ["", "elsewhere@example.com"])
    def test_notifies_their_old_email(self, team, email, mails):
        path = "/orders/settings/email"
        form = {"code": request_code(team.manager, email, mails)} if email else {"email": ""}

        team.manager.send(path, form | {"password": PASSWORD})

        notices = team.notices.exclude(subject__startswith="Confirm your")
        assert sorted(mail.recipient for mail in notices) == team.emails


@pytest.mark.extended
class TestAWrongPassword:
    def test_keeps_the_input_and_is_not_repeated(self, team, caplog):
        fields = {"description": "typed-name", "agent": "default", "currency": "usd"}
        form = team.manager.opens(
            "/orders/spending/mandates/create", **fields, current_password="wrong-guess"
        )

        page = form.send().text

        assert "Incorrect password" in page
        assert 'value="typed-name"' in page
        assert "without an amount limit</button>" in page
        assert "wrong-guess" not in page + caplog.text
        assert not team.notices.exists()
        assert "is created" in team.manager.confirm(form.path, form.fields).text

    def test_counts_towards_the_lockout_on_every_form(self, team, settings):
        manager, key = team.manager, {"role": "agent", "intent": intent()}
        manager.send("/orders/settings/password", {"old_password": "wrong", **CHOSEN})
        for _ in range(settings.AXES_FAILURE_LIMIT - 1):
            manager.send("/orders/keys/new", key | {PASSWORD_FIELD: "wrong"})

        assert "Too many failed attempts" in manager.confirm("/orders/keys/new", key).text
        assert sign_in(manager.username, PASSWORD).status_code == 429
        team.change_without_password(f"/orders/spending/mandates/{new_mandate(team.shop)}/revoke")
