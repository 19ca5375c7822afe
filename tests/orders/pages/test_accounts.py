"""From a new merchant to a team: invitations, roles, removal and password resets."""

from __future__ import annotations

import re
import secrets
from datetime import timedelta
from functools import partial

import pytest
from django.contrib.auth.models import User
from django.contrib.auth.tokens import default_token_generator
from django.contrib.sessions.models import Session
from django.test import Client
from django.utils import timezone
from django_otp.plugins.otp_totp.models import TOTPDevice

from audit.masking import mask
from audit.models import MutationAttempt
from idempotency.models import OutboxEvent
from orders.errors import Invalid
from orders.merchants import invitations, password_reset
from orders.merchants.accounts import username_for
from orders.merchants.team import change_role, remove_member
from orders.merchants.team_lock import active_managers
from orders.models import ApiKey, Invitation, Mail, Member, Merchant
from tests.orders.mails.conftest import mails  # noqa: F401
from tests.orders.mails.test_notices import add_email, received
from tests.support.database.threads import at_once
from tests.support.shops.users import CONFIRMED, member_of, staff_of

LINK = re.compile(r"/orders/[\w/-]+\?token=[\w-]+")
PASSWORD = "plum-harbour-41"
CHOSEN = {"new_password1": PASSWORD, "new_password2": PASSWORD}
NEW_MERCHANT = "/admin/orders/merchant/_new/"
FORGOT = "/orders/password/forgot"


def an_email():
    return f"ann-{secrets.token_hex(4)}@example.com"


def intent():
    return secrets.token_hex(16)


def merchant_form(**fields):
    return {
        "name": f"Café {secrets.token_hex(4)}",
        "currency": "eur",
        "time_zone": "Europe/Berlin",
        "email": an_email(),
        "intent": intent(),
        **CONFIRMED,
    } | fields


def link_in(text):
    [link] = LINK.findall(text)
    return link


def invite(manager, email, role="viewer"):
    """Invite someone where no mail is configured, and return their link."""
    form = {"email": email, "role": role, "intent": intent()}
    return link_in(manager.confirm("/orders/team/invite", form).text)


def row_form(email, action):
    invitation = Invitation.objects.get(email=email, status="pending")
    return {"invitation": invitation.id, "action": action, "intent": intent()}


def membership(user):
    return Member.objects.get(user__username=user.username)


def sign_in(name, password=PASSWORD, *, path="/orders/sign-in", client=None):
    return (client or Client()).post(path, {"username": name, "password": password})


def audit_log(merchant_id):
    entries = MutationAttempt.objects.filter(merchant_id=merchant_id).order_by("id")
    return list(entries.values_list("mutation_type", flat=True))


def assert_not_stored(link):
    secret = link[-32:]
    tables = (Invitation, Mail, MutationAttempt, OutboxEvent)
    assert secret not in str([list(table.objects.order_by("-pk").values()[:9]) for table in tables])
    assert secret not in str([row.get_decoded() for row in Session.objects.all()])
    assert secret not in mask(f"550 blocked link {link}")


@pytest.fixture
def manager(acme):
    return member_of(acme, "manager")


@pytest.fixture
def anonymous():
    """A client with an IP address of its own, so that rate limits start at zero."""
    return Client(REMOTE_ADDR=f"2001:db8:{secrets.token_hex(2)}:{secrets.token_hex(2)}::1")


class TestANewMerchant:
    def test_staffs_invitation_ends_when_a_command_creates_a_manager(self, acme):
        invitee = invitations.Invitee(email=an_email(), role="manager", form_token=intent())
        issued = invitations.invite(
            merchant_id=acme.id, invitee=invitee, actor="staff:fin", now=timezone.now()
        )
        member_of(acme, "manager")

        assert "revoked" in Client().post(link_in(issued.url), CHOSEN).text

        assert active_managers(acme.id).count() == 1

    def test_staffs_other_invitations_end_when_a_manager_joins(self, acme):
        mistyped, right = (
            invitations.invite(
                merchant_id=acme.id,
                invitee=invitations.Invitee(email=an_email(), role="manager", form_token=intent()),
                actor="staff:fin",
                now=timezone.now(),
            )
            for _ in range(2)
        )

        for issued in (right, mistyped):
            Client().post(link_in(issued.url), CHOSEN)

        assert [member.user.email for member in active_managers(acme.id)] == [
            right.invitation.email
        ]

    def test_is_created_once_and_its_manager_joins_by_email(self, mails):  # noqa: F811
        support, form = staff_of("support"), merchant_form()
        support.see(NEW_MERCHANT)

        responses = at_once(*[partial(support.client.post, NEW_MERCHANT, form)] * 2)

        merchant = Merchant.objects.get(name=form["name"])
        assert merchant.id == f"cafe-{form['name'][-8:]}"
        assert {response.url for response in responses} == {f"/admin/orders/merchant/{merchant}/"}
        assert (merchant.currency, merchant.time_zone) == ("eur", "Europe/Berlin")
        assert not merchant.api_keys.exists()
        assert not merchant.provider_credentials.exists()
        [mail] = received(mails, form["email"])
        link, browser = link_in(mail), Client()
        assert f"https://sarvex.example.com{link}" in mail
        for scan in (Client().get, Client().head, browser.get):
            assert scan(link).headers["Referrer-Policy"] == "strict-origin"
        assert_not_stored(link)
        assert browser.post(link, dict.fromkeys(CHOSEN, "password")).status_code == 422

        assert browser.post(link, CHOSEN).url == "/orders/setup"

        assert browser.get("/orders/team").status_code == 200
        assert sign_in(form["email"].upper()).status_code == 302
        assert "already been accepted" in Client().post(link, CHOSEN).text
        assert audit_log(merchant.id) == ["create_merchant", "invite_member", "accept_invitation"]

    def test_shows_the_link_once_without_mail(self):
        support, form = staff_of("support"), merchant_form()

        links = {link_in(support.send(NEW_MERCHANT, form).text) for _ in range(2)}
        earlier = timezone.now() - timedelta(minutes=2)
        Invitation.objects.filter(email=form["email"]).update(created_at=earlier)

        assert len(links) == 1
        assert not LINK.search(support.send(NEW_MERCHANT, form).text)

    def test_reports_bad_input_and_creates_nothing(self, acme):
        support, email = staff_of("support"), an_email()
        for fields, error in [
            ({"id": acme.id}, "Another merchant has the ID"),
            ({"id": "Not an ID"}, "Use up to 63"),
            ({"name": "山田商店"}, "Enter an ID"),
            ({"name": "Two\nlines"}, "single line"),
            ({"currency": "xau"}, "valid choice"),
            ({"email": "ann@gmail"}, "valid email"),
        ]:
            response = support.send(NEW_MERCHANT, merchant_form(email=email) | fields)
            assert (response.status_code, error in response.text) == (422, True), fields
        assert not Invitation.objects.filter(email=email).exists()

    def test_gets_managers_from_staff_only_while_it_has_none(self, acme):
        support, finance, auditor = map(staff_of, ("support", "finance", "auditor"))
        first = merchant_form(id=secrets.token_hex(6))
        support.send(NEW_MERCHANT, first)

        def status(user, merchant_id):
            form = {"email": an_email(), "intent": intent()}
            return user.confirm(f"/admin/orders/merchant/{merchant_id}/invite/", form).status_code

        assert auditor.send(NEW_MERCHANT, merchant_form()).status_code == 403
        assert [status(user, first["id"]) for user in (auditor, support)] == [403, 200]
        assert [status(user, acme.id) for user in (support, finance)] == [403, 200]
        member_of(acme, "manager")
        assert status(finance, acme.id) == 422
        path, revoke = f"/admin/orders/merchant/{first['id']}/invitations/", "revoke"
        assert auditor.send(path, row_form(first["email"], revoke)).status_code == 403
        assert "revoked." in support.send(path, row_form(first["email"], revoke)).text


class TestAnInvitation:
    def test_says_why_its_link_does_not_work(self, acme, rival, manager):
        expired, revoked, resent = an_email(), an_email(), an_email()
        links = {
            "has expired": invite(manager, expired),
            "was revoked": invite(manager, revoked),
            "was replaced": invite(manager, resent),
            "already has an account": invite(manager, add_email(member_of(rival, "viewer"))),
            "is not valid": "/orders/invitation?token=%00é",
        }
        Invitation.objects.filter(email=expired).update(expires_at=timezone.now())
        revoke, resend = row_form(revoked, "revoke"), row_form(resent, "resend")
        for form in (revoke, revoke, resend, resend):
            page = manager.confirm("/orders/team/invitations", form)

        for reason, link in links.items():
            assert reason in Client().get(link).text
            assert reason in Client().post(link, CHOSEN).text
        assert team_size(acme) == 1
        assert audit_log(acme.id)[-2:] == ["revoke_invitation", "resend_invitation"]
        assert "Expired" in manager.see("/orders/team")
        assert Client().post(link_in(page.text), CHOSEN).url == "/orders/"

    def test_asks_someone_else_to_sign_out(self, acme, manager):
        link = invite(manager, an_email())

        assert "You are signed in as" in manager.send(link, CHOSEN).text
        assert team_size(acme) == 1
        assert "Accept invitation" in manager.send(link, {"sign_out": "1"}).text

    def test_creates_one_account_when_accepted_twice_at_once(self, acme, manager):
        link = invite(manager, an_email())

        responses = at_once(*[lambda: Client().post(link, CHOSEN)] * 2)

        assert sorted(response.status_code for response in responses) == [302, 410]
        assert team_size(acme) == 2

    def test_is_not_sent_to_a_member_or_above_the_limit(self, manager, monkeypatch):
        monkeypatch.setattr(invitations, "MAX_PER_DAY", 1)
        invite(manager, an_email())
        for email, error in [(add_email(manager).upper(), "already a"), (an_email(), "a day")]:
            form = {"email": email, "role": "viewer", "intent": intent()}
            assert error in manager.confirm("/orders/team/invite", form).text

    def test_works_for_an_email_that_is_not_a_valid_username(self, manager):
        local = f"o'{secrets.token_hex(4)}"
        Client().post(invite(manager, f"{local}@straße.example"), CHOSEN)

        assert sign_in(f"{local}@xn--strae-oqa.example").status_code == 302
        assert sign_in(f"{local}@strasse.example").status_code == 200


def team_size(shop):
    return Member.objects.filter(merchant=shop.id, user__is_active=True).count()


class TestATeam:
    def test_removes_a_member_and_can_invite_them_again(self, acme, manager):
        leaver = member_of(acme, "manager")
        email, their_link = add_email(leaver), invite(leaver, an_email(), "manager")
        leaver.confirm("/orders/keys/new", {"role": "merchant", "intent": intent()})
        form = manager.opens(f"/orders/team/{membership(leaver).id}/remove")

        assert "Revoked API keys" in form.send().text
        form.send()

        assert leaver.client.get("/orders/team").status_code == 302
        assert "was revoked" in Client().get(their_link).text
        assert ApiKey.objects.get(created_by=leaver.actor).revoked_at
        assert audit_log(acme.id).count("end_access") == 1
        for _ in range(2):  # the second time, the address is also a closed account's username
            Client().post(invite(manager, email), CHOSEN)
            assert sign_in(email).status_code == 302
            returned = Member.objects.get(user__email=email, user__is_active=True)
            manager.do(f"/orders/team/{returned.id}/remove")
            assert sign_in(email).status_code == 200

    def test_demotes_a_manager_once_and_revokes_their_invitations(self, acme, manager):
        other = member_of(acme, "manager")
        link = invite(other, an_email(), "manager")
        form = manager.opens(f"/orders/team/{membership(other).id}/role", role="viewer")

        for _ in range(2):
            form.send()

        assert "Send invitation" not in other.see("/orders/team")
        assert "was revoked" in Client().get(link).text
        assert audit_log(acme.id).count("change_role") == 1

    @pytest.mark.parametrize("keeps_keys", [pytest.param(False, marks=pytest.mark.fast), True])
    def test_revokes_a_demoted_managers_keys_unless_they_are_kept(self, acme, manager, keeps_keys):
        other = member_of(acme, "manager")
        other.confirm("/orders/keys/new", {"role": "merchant", "intent": intent()})
        path, choice = f"/orders/team/{membership(other).id}", {"keep_keys": "on"}
        key = ApiKey.objects.get(created_by=other.actor)

        page = manager.opens(f"{path}/role", role="viewer", **(choice if keeps_keys else {})).send()
        manager.do(f"{path}/role", role="shipper")

        assert ApiKey.objects.filter(id=key.id, revoked_at=None).exists() == keeps_keys
        assert (f"Revoked API keys: {key.prefix}" in page.text) != keeps_keys

    def test_keeps_its_last_manager(self, acme, manager):
        for action, fields in [("remove", {}), ("role", {"role": "viewer"})]:
            path = f"/orders/team/{membership(manager).id}/{action}"
            assert (
                "at least one manager" in manager.confirm(path, fields | {"intent": intent()}).text
            )
        assert active_managers(acme.id).count() == 1

    @pytest.mark.parametrize("each_other", [True, False])
    def test_keeps_a_manager_when_the_last_two_leave_at_once(self, acme, manager, each_other):
        other = member_of(acme, "manager")

        def attempt(action, target, actor):
            try:
                action(membership(target), actor=actor.actor, now=timezone.now())
            except Invalid:
                return False
            return True

        actors = (other, manager) if each_other else (manager, other)
        results = at_once(
            partial(attempt, partial(remove_member, keep_keys=False), manager, actors[0]),
            partial(attempt, partial(change_role, role="viewer"), other, actors[1]),
        )

        assert sorted(results) == [False, True]
        assert active_managers(acme.id).count() == 1

    def test_is_closed_to_other_merchants(self, rival, manager):
        email, outsider = an_email(), member_of(rival, "manager")
        invite(manager, email)
        for path, form in [
            (f"/orders/team/{membership(manager).id}/remove", {"intent": intent()}),
            ("/orders/team/invitations", row_form(email, "resend")),
        ]:
            assert outsider.send(path, form).status_code == 404


class TestSigningInByEmail:
    def test_shares_the_lockout_with_the_username(self, manager):
        email = add_email(manager)
        for name in (email, email.upper(), email.title(), manager.username, email):
            sign_in(name, "wrong")

        assert sign_in(email, manager.password).status_code == 429

    def test_distinguishes_staff_from_a_member_but_not_two_members(self, acme, manager):
        email, staff, colleague = an_email(), staff_of("support"), member_of(acme, "viewer")
        User.objects.filter(username__in=[manager.username, staff.username]).update(email=email)

        assert username_for(email, is_staff=True) == staff.username
        assert username_for(email, is_staff=False) == manager.username
        User.objects.filter(username=colleague.username).update(email=email)
        assert username_for(email, is_staff=False) == email

    @pytest.mark.usefixtures("mails")
    def test_needs_the_password_and_an_unused_email_to_change(self, acme, manager):
        taken, free = add_email(member_of(acme, "viewer")), an_email()
        for email, password, message in [
            (free, "wrong", "Incorrect password"),
            (taken, manager.password, "Another account"),
            (free, manager.password, f"Enter the code that was sent to {free}"),
        ]:
            assert User.objects.get(username=manager.username).email == ""
            assert message in manager.do("/orders/settings/email", email=email, password=password)


class TestAPasswordReset:
    @pytest.mark.sample("/admin/login/")
    @pytest.mark.parametrize("path", ["/orders/sign-in", "/admin/login/"])
    def test_ends_sessions_and_the_lockout(self, acme, mails, anonymous, path):  # noqa: F811
        user = staff_of("auditor") if "admin" in path else member_of(acme, "viewer")
        email = add_email(user)
        user.see(user.home)
        for _ in range(5):
            sign_in(email, "wrong", path=path)

        anonymous.post(FORGOT, {"email": email.upper()}, HTTP_HOST="localhost")
        [mail] = received(mails, email)
        link = link_in(mail)
        assert f"https://sarvex.example.com{link}" in mail
        assert anonymous.get(link).status_code == 200
        assert_not_stored(link)

        assert anonymous.post(link, CHOSEN).url == path
        assert anonymous.post(link, CHOSEN).status_code == 410
        for client in (anonymous, user.client):
            assert client.get(user.home).status_code == 302
        assert sign_in(email, path=path).url == user.home
        entries = MutationAttempt.objects.filter(handler_response__username=user.username)
        assert {"request_password_reset", "reset_password"} < {row.mutation_type for row in entries}

    def test_keeps_the_second_factor(self, manager, mails, anonymous):  # noqa: F811
        email, thief = add_email(manager), Client()
        TOTPDevice.objects.create(user=membership(manager).user, confirmed=True)
        assert sign_in(email, manager.password, client=thief)["Location"] == "/orders/sign-in/code"

        anonymous.post(FORGOT, {"email": email})
        anonymous.post(link_in(*received(mails, email)), CHOSEN)

        assert sign_in(email)["Location"] == "/orders/sign-in/code"
        assert thief.get("/orders/sign-in/code").url == "/orders/sign-in"

    @pytest.mark.extended
    def test_response_is_the_same_for_every_email(self, acme, manager, mails, anonymous):  # noqa: F811
        removed = member_of(acme, "viewer")
        emails = [add_email(manager), add_email(removed), an_email()]
        manager.do(f"/orders/team/{membership(removed).id}/remove")
        pages = set()

        for email in emails:
            responses = [anonymous.post(FORGOT, {"email": email}) for _ in range(4)]
            assert [response.status_code for response in responses] == [200, 200, 200, 429]
            pages.add(responses[0].text.replace(email, ""))

        assert len(pages) == 1
        links = [LINK.findall("".join(received(mails, email))) for email in emails]
        assert [*map(len, links)] == [3, 0, 0]

    def test_is_limited_per_client(self, mails, anonymous, monkeypatch):  # noqa: F811
        monkeypatch.setattr(password_reset, "MAX_PER_IP", 1)

        responses = [anonymous.post(FORGOT, {"email": an_email()}) for _ in range(2)]

        assert [response.status_code for response in responses] == [200, 429]

    def test_rejects_expired_and_malformed_links(self, manager, monkeypatch):
        user, now = membership(manager).user, default_token_generator._now()
        monkeypatch.setattr(default_token_generator, "_now", lambda: now)
        token = f"{user.pk}-{default_token_generator.make_token(user)}"
        assert password_reset.user_for_token(token) == user
        now += timedelta(minutes=61)

        for bad in (token, "", "9" * 30, "٣-a-b", f"{user.pk}-\0-\0", "9999999999-a-b"):
            assert Client().get("/orders/password/reset", {"token": bad}).status_code == 410

    def test_is_not_promised_without_mail(self, anonymous):
        assert "cannot send reset emails" in anonymous.post(FORGOT, {"email": an_email()}).text
