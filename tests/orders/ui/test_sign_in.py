"""Sign-in lockouts and revoking a user's access, in both UIs."""

from __future__ import annotations

import secrets
from io import StringIO

import pytest
from django.contrib.auth.models import User
from django.core.management import call_command
from django.test import Client
from django_otp.plugins.otp_totp.models import TOTPDevice

from orders.models import ApiKey, Member
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser, member_of, staff_of

SIGN_INS = ("/orders/sign-in", "/admin/login/")


def failed_sign_ins(path: str, ips: list[str]) -> list[int]:
    """Submit a wrong password for one username from each IP address, and return the statuses."""
    form = {"username": f"nobody-{secrets.token_hex(4)}", "password": "wrong"}
    return [Client().post(path, form, REMOTE_ADDR=ip).status_code for ip in ips]


@pytest.mark.parametrize("path", SIGN_INS)
class TestWrongPasswords:
    def test_are_counted_by_ipv6_network(self, database: str, path: str) -> None:
        statuses = failed_sign_ins(
            path, [f"2001:db8:1:2:{number:x}::{number:x}" for number in range(1, 8)]
        )

        assert statuses == [200] * 4 + [429] * 3

    def test_from_other_networks_are_counted_separately(self, database: str, path: str) -> None:
        assert (
            failed_sign_ins(path, [f"2001:db8:1:{number:x}::1" for number in range(6)]) == [200] * 6
        )
        assert (
            failed_sign_ins(path, [f"::ffff:192.0.2.{number}" for number in range(6)]) == [200] * 6
        )

    def test_from_ipv4_and_its_ipv6_mapping_are_counted_together(
        self, database: str, path: str
    ) -> None:
        assert failed_sign_ins(path, ["192.0.2.1", "::ffff:192.0.2.1"] * 3) == [200] * 4 + [429] * 2

    def test_overlong_username_gets_the_usual_error(self, database: str, path: str) -> None:
        response = Client().post(path, {"username": "x" * 300, "password": "wrong"})

        assert response.status_code == 200
        assert b"Incorrect email, username or password" in response.content


class TestRevokePerson:
    def revoke(self, user: SignedInUser, *options: str) -> str:
        """Run the command and return its output."""
        output = StringIO()
        call_command("revoke_person", user.username, *options, stdout=output)
        return output.getvalue()

    @pytest.mark.parametrize("kind", ["member", "staff"])
    def test_ends_sessions_and_blocks_sign_in(self, acme: Shop, kind: str) -> None:
        user = member_of(acme, "manager") if kind == "member" else staff_of("finance")
        account = User.objects.get(username=user.username)
        TOTPDevice.objects.create(user=account, confirmed=False)
        assert user.client.get(user.home).status_code == 200

        assert "cannot sign in any more" in self.revoke(user)

        assert user.client.get(user.home).status_code == 302
        form = {"username": user.username, "password": user.password}
        for path in SIGN_INS:
            assert b"Incorrect email, username or password" in Client().post(path, form).content
        assert not TOTPDevice.objects.filter(user=account).exists()
        User.objects.filter(pk=account.pk).update(is_active=True)
        assert user.client.get(user.home).status_code == 302, "the old session is valid again"

    def test_revokes_the_api_keys_that_the_user_created(self, acme: Shop) -> None:
        manager = member_of(acme, "manager")
        form = {"role": "merchant", "name": "own", "intent": secrets.token_hex(16)}
        assert manager.confirm("/orders/keys/new", form).status_code == 200
        key = ApiKey.objects.get(merchant_id=acme.id, name="own")

        valid = ApiKey.objects.filter(pk=key.pk, revoked_at=None)

        assert f"known to this user: {key.prefix}" in self.revoke(manager, "--keep-api-keys")
        assert valid.exists()
        assert f"this user created them: {key.prefix}" in self.revoke(manager)
        assert not valid.exists()
        assert acme.get(f"/merchants/{acme.id}/orders").status == 200, "other keys still work"
        [entry] = acme.mutations(mutation_type="end_access")[1:]
        assert entry["handler_response"] == {"username": manager.username}

    def test_can_be_done_by_finance_for_a_member(self, acme: Shop) -> None:
        viewer = member_of(acme, "viewer")
        row = Member.objects.get(user__username=viewer.username)
        path = f"/admin/orders/member/{row.pk}/end-access/"

        assert staff_of("support").client.get(path).status_code == 403
        page = staff_of("finance").do(path)

        assert "was removed and signed out" in page
        assert viewer.client.get("/orders/").status_code == 302
