"""Access that was revoked after a backup stays revoked after a restore."""

import shutil
from io import StringIO

import pytest
from cryptography.hazmat.primitives.asymmetric.ec import SECP256R1, generate_private_key
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from django.contrib.auth.models import User
from django.contrib.sessions.models import Session
from django.core.management import call_command
from django.db import transaction
from django.http import HttpResponse
from django.utils import timezone
from django_otp.plugins.otp_totp.models import TOTPDevice

from orders import models, tasks
from orders.api.buyer.account.sessions import end_sessions
from orders.buyers import budgets
from orders.buyers.addresses import remove_address
from orders.buyers.connections import disconnect
from orders.buyers.shared_orders import set_sharing
from orders.merchants import invitations, public_keys, team, users
from orders.merchants.end_access import end_access
from orders.merchants.invitations import revoke_pending
from orders.platforms.registration import remove_platform, set_platform
from orders.revocations import log_files
from orders.webhooks.webhook_endpoints import delete_endpoint, disable_endpoint
from sarvex.doctor.examine import _check_restore
from tests.orders.api.buyer.account.test_overview import account_of
from tests.orders.api.rest.test_webhooks import register_endpoint
from tests.orders.buyers.test_pauses import PAID, PAUSED, buy, buyer, merchant
from tests.orders.buyers.test_succession import grant
from tests.orders.erasure.scans import erase, everything, places
from tests.orders.revocations.conftest import Backup
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.database.restores import after_restore
from tests.support.shops.shop import new_key
from tests.support.shops.users import member_of
from tests.support.spending.cards import new_card
from tests.support.spending.mandates import change_mandate, new_mandate, read_mandate, set_limits

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("log_folder")]

KEEP = ("--keep-mandates", "--keep-sessions")


def by(actor="system:command"):
    return {"actor": actor, "now": timezone.now()}


def revoke_key():
    prefix = models.ApiKey.objects.get(role="merchant").prefix
    call_command("revoke_api_key", prefix, stdout=StringIO())
    return prefix


def tables_with(*values):
    return places(everything(), values) - {"replay cache", "Redis"}  # other tests share Redis


class TestWithTheLog:
    @pytest.mark.fast
    def test_a_revoked_key_refunds_nothing(self, acme):
        order, backup = acme.bought(), Backup()
        revoke_key()

        backup.recover()

        assert acme.order_action(order, "refund", {"amount": 100}).status == 401

    def test_an_erased_buyer_stays_erased(self, assistant, acme, log_folder):
        grant(assistant)
        other, backup = acme.bought(buyer={"email": "other@example.com"}), Backup()
        buy(assistant)
        erase(acme.id, f"--email={EMAIL}", "--force", "--yes")

        backup.recover()

        assert tables_with(EMAIL, ADDRESS["line1"]) == set()
        assert models.Mandate.objects.get().is_revoked
        assert models.Consent.objects.get().next_sync_at
        assert acme.order(other)["buyer"]["email"] == "other@example.com"
        logged = str([row.details for row in log_files.read_logs([]).entries.values()])
        assert ("byr_" in logged, "@" in logged) == (True, False)

    def test_an_erasure_waits_for_a_lost_payment_with_the_account_closed(self, assistant, acme):
        checkout, key, backup = acme.checkout(buyer={"email": EMAIL}), new_key(), Backup()
        acme.complete(checkout, key)
        erase(acme.id, f"--email={EMAIL}", "--force", "--yes")

        with pytest.MonkeyPatch.context() as patch:  # as if it could not be recovered yet
            patch.setattr("orders.recovery.run.recover_lost_orders", lambda *_, **__: ())
            assert "A payment holds" in backup.recover()

        assert models.Buyer.objects.get().email == ""
        assert f"{acme.id}: erase_buyer of" in _check_restore()[0].text
        lost = acme.complete(checkout, key).json()["order_id"]
        newer = acme.bought(buyer={"email": EMAIL})
        tasks.finish_restore()
        assert [finding.status for finding in _check_restore()] == ["ok"]
        assert EMAIL not in str(acme.order(lost))
        assert EMAIL in str(acme.order(newer))
        assert "orders_revocation.emails" not in tables_with(EMAIL)

    @pytest.mark.extended
    def test_a_dry_run_erases_nobody(self, assistant, acme):
        backup = Backup()
        erase(acme.id, f"--email={EMAIL}", "--dry-run")

        backup.recover()

        assert models.Buyer.objects.get().email == EMAIL
        assert models.Connection.objects.get().revoked_at is None

    def test_a_buyers_changes_are_reapplied(self, assistant):
        grant(assistant)
        account, backup = assistant.connection.buyer, Backup()
        remove_address(account, *models.AddressBook.objects.get().entries, now=timezone.now())
        disconnect(assistant.connection.id, **by(account.actor))
        end_sessions(HttpResponse(), account)

        backup.recover(*KEEP)

        assert models.Connection.objects.get().revoked_at
        assert models.AddressBook.objects.get().entries == {}
        assert models.Buyer.objects.get().session_key != account.session_key

    def test_unshared_orders_stay_private(self, assistant):
        connection = assistant.connection
        set_sharing(connection.id, is_shared=True, **by(connection.buyer.actor))
        backup = Backup()
        set_sharing(connection.id, is_shared=False, **by(connection.buyer.actor))

        backup.recover(*KEEP)

        assert not models.Connection.objects.get().shares_orders

    @pytest.mark.sample("True")
    @pytest.mark.parametrize("is_raised", [False, True])
    def test_a_replaced_method_is_not_charged(self, assistant, is_raised):
        grant(assistant)
        backup = Backup()
        if is_raised:
            assert "of 200.00" in account_of(assistant).submit(
                "Raise limit", limit="200", agreed="on"
            )
        grant(assistant)

        backup.recover(*KEEP)

        assert buy(assistant) == "mandate_revoked"

    @pytest.mark.extended
    def test_a_merchants_restrictions_outlast_a_replaced_method(self, assistant, acme):
        budget, backup = grant(assistant), Backup()
        grant(assistant)
        set_limits(acme, budget, max_per_day=2000)
        merchant("suspend", assistant, budget)

        backup.recover("--keep-sessions")

        successor = models.Mandate.objects.get(id=grant(assistant))
        assert (buy(assistant), successor.max_per_day) == (PAUSED, 2000)

    @pytest.mark.sample("buyer-merchant")
    @pytest.mark.parametrize(("side", "other"), [(buyer, merchant), (merchant, buyer)])
    def test_only_the_party_that_paused_a_budget_can_resume_it(
        self, assistant, log_folder, side, other
    ):
        budget, backup = grant(assistant), Backup()
        side("suspend", assistant, budget)
        budgets.lower_budget(assistant.connection.id, budget, limit=5000, now=timezone.now())

        backup.recover(*KEEP)

        other("resume", assistant, budget)
        assert buy(assistant) == PAUSED
        assert models.Mandate.objects.get().max_per_month == 5000
        side("resume", assistant, budget)
        assert after_restore(f"--log={log_folder}")[1] == ""
        assert buy(assistant) == PAID

    @pytest.mark.extended
    def test_only_lost_restrictions_of_mandates_are_applied(self, acme):
        resumed, revoked = new_mandate(acme, max_total=100, max_per_day=50), new_mandate(acme)
        change_mandate(acme, resumed, "suspend")
        change_mandate(acme, resumed, "resume")
        backup = Backup()
        set_limits(acme, resumed, max_total=200, max_per_day=20)
        change_mandate(acme, revoked, "revoke")
        change_mandate(acme, new_mandate(acme), "revoke")

        backup.recover(*KEEP)

        row = models.Mandate.objects.get(id=resumed)
        assert (row.status, row.max_total, row.max_per_day) == ("active", 100, 20)
        assert read_mandate(acme, revoked)["status"] == "revoked"

    @pytest.mark.parametrize(("action", "target"), [("freeze", "frozen"), ("close", "closed")])
    def test_a_card_stays_stopped_though_its_provider_was_not_reached(
        self, acme, stripe, action, target
    ):
        card, backup = new_card(acme), Backup()
        stripe.fault("error_before", account=acme.account, method="POST", status=429, times=None)
        card.post(action)

        backup.recover()
        change_mandate(acme, card.mandate, "resume")

        assert models.Card.objects.get().target == target

    def test_a_teams_changes_are_reapplied(self, acme):
        for name in ("left", "demoted", "leaked", "phone", "moved"):
            users.create_member(
                merchant_id=acme.id, username=name, password="", role="manager", email=EMAIL
            )
        user = User.objects.get_by_natural_key
        TOTPDevice.objects.create(user=user("phone"))
        invite(acme)
        backup = Backup()
        end_access(username="left", keep_keys=False, **by())
        team.change_role(user("demoted").membership, role="viewer", **by("merchant:boss@pages"))
        leaked = user("leaked")
        leaked.set_password("another long password")
        leaked.save()
        users.set_email(user("moved"), "new@example.com", **by())
        with transaction.atomic():
            users.second_factor_changed("merchant:phone@pages", now=timezone.now(), to="set up")
            revoke_pending(models.Invitation.objects.all(), **by())

        backup.recover(*KEEP)

        usable = {row.username for row in User.objects.all() if row.has_usable_password()}
        assert usable == {"boss", "demoted", "moved"}
        assert (user("left").is_active, user("moved").email) == (False, "")
        assert user("demoted").membership.role == "viewer"
        assert not TOTPDevice.objects.exists()
        assert models.Invitation.objects.get().status == "revoked"

    def test_public_keys_endpoints_and_platforms_stay_revoked(self, acme):
        key, shop = models.ApiKey.objects.get(role="agent"), {"merchant_id": acme.id} | by()
        public = generate_private_key(SECP256R1()).public_key()
        pem = public.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode()
        public_keys.add_public_key(key, text=pem, key_id="one", **by())
        deleted, disabled = register_endpoint(acme)["id"], register_endpoint(acme)["id"]
        for name in ("removed", "disabled"):
            set_platform(name=name, changes={}, **shop)
        backup, endpoints = Backup(), models.WebhookEndpoint
        public_keys.revoke_public_key(key, key_id="one", **by())
        delete_endpoint(endpoint_id=deleted, **shop)
        disable_endpoint(endpoint_id=disabled, reason=endpoints.DisabledReason.STAFF, **shop)
        remove_platform(name="removed", **shop)
        set_platform(name="disabled", changes={"is_enabled": False}, **shop)

        backup.recover()

        assert models.ClientPublicKey.objects.get().revoked_at
        assert endpoints.objects.get(deleted_at=None).disabled_reason == "staff"
        assert not models.Platform.objects.get().is_enabled

    def test_a_worker_logs_an_entry_that_its_process_could_not(self, acme, log_folder):
        backup = Backup()
        log_folder.touch()
        revoke_key()
        log_folder.unlink()
        tasks.copy_revocations()

        backup.recover()

        assert acme.get("{m}/orders").status == 401


def invite(shop):
    users.create_member(merchant_id=shop.id, username="boss", password="", role="manager")
    invitee = invitations.Invitee(email="new@example.com", role="viewer", form_token="one")
    invitations.invite(merchant_id=shop.id, invitee=invitee, **by("merchant:boss@pages"))


class TestWithoutALog:
    def test_lists_the_keys_and_users_to_review(self, acme, log_folder):
        users.create_member(merchant_id=acme.id, username="mia", password="", role="manager")
        backup, prefix = Backup(), revoke_key()
        shutil.rmtree(log_folder, ignore_errors=True)

        output = backup.recover()

        for text in ("No revocation log", prefix, "mia", "erase_buyer"):
            assert text in output

    def test_signs_everyone_out_once(self, assistant, acme, stripe):
        invite(acme)
        member_of(acme, "viewer").see("/orders/")
        Backup().load()
        stripe.fault("error_before", account=acme.account, method="GET", status=500, times=None)

        assert "still paused" in after_restore()[1]

        assert not Session.objects.exists()
        assert not models.OAuthAccessToken.objects.exists()
        assert models.Buyer.objects.get().session_key != assistant.connection.buyer.session_key
        assert models.Invitation.objects.get().status == "revoked"
        member_of(acme, "viewer").see("/orders/")
        after_restore()
        assert Session.objects.exists()
