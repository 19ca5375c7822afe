"""Changes to user accounts are audited, without secrets."""

from __future__ import annotations

from django.contrib.auth.models import User
from django_otp.oath import totp
from django_otp.plugins.otp_totp.models import TOTPDevice

from audit.models import MutationAttempt
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser, member_of

NEW_PASSWORD = "an-uncommonly-long-one-7"


def audited(actor: str, mutation_type: str) -> list[dict[str, object]]:
    """Return the details of an actor's audit entries of one type."""
    rows = MutationAttempt.objects.filter(actor=actor, mutation_type=mutation_type)
    return [dict(entry.handler_response) for entry in rows.order_by("id")]


class TestAuditLog:
    def test_records_new_users(self, acme: Shop, finance: SignedInUser) -> None:
        manager = member_of(acme, "manager")
        created = [
            *audited("system:command", "create_staff"),
            *audited("system:command", "create_member"),
        ]
        assert {"username": finance.username, "group": "finance"} in created
        assert {"username": manager.username, "role": "manager"} in created

    def test_records_a_password_change_without_the_password(self, finance: SignedInUser) -> None:
        form = {
            "old_password": finance.password,
            "new_password1": NEW_PASSWORD,
            "new_password2": NEW_PASSWORD,
        }

        assert finance.client.post("/admin/password/", form).status_code == 302

        assert audited(finance.actor, "change_password") == [{}]
        assert User.objects.get(username=finance.username).check_password(NEW_PASSWORD)

    def test_records_enabling_and_disabling_a_second_factor(self, finance: SignedInUser) -> None:
        client, user = finance.client, User.objects.get(username=finance.username)
        client.post("/admin/second-factor/", {"step": "begin", "password": finance.password})
        device = TOTPDevice.objects.get(user=user)
        code = f"{totp(device.bin_key):06d}"
        client.post("/admin/second-factor/", {"step": "confirm", "code": code})
        TOTPDevice.objects.filter(user=user).update(last_t=-1)

        turn_off = {"step": "give-up", "code": code}
        assert "Enter your password" in finance.send("/admin/second-factor/", turn_off).text
        finance.confirm("/admin/second-factor/", turn_off)

        assert audited(finance.actor, "change_second_factor") == [
            {"second_factor": "set up"},
            {"second_factor": "given up"},
        ]
        assert not TOTPDevice.objects.filter(user=user).exists()
