"""Who may enter, and how: every change of it stands in the trail, without a secret."""

from __future__ import annotations

from django.contrib.auth.models import User
from django_otp.oath import totp
from django_otp.plugins.otp_totp.models import TOTPDevice

from audit.models import MutationAttempt
from tests.people import Person, member_of
from tests.shop import Shop

NEW = "an-uncommonly-long-one-7"


def lines(actor: str, mutation_type: str) -> list[dict[str, object]]:
    """Return what the trail holds of somebody's changes of one kind."""
    rows = MutationAttempt.objects.filter(actor=actor, mutation_type=mutation_type)
    return [dict(one.handler_response) for one in rows.order_by("id")]


class TestTheTrail:
    def test_tells_who_was_let_in(self, acme: Shop, finance: Person) -> None:
        manager = member_of(acme, "manager")
        made = [*lines("system:command", "create_staff"), *lines("system:command", "create_member")]
        assert {"username": finance.username, "group": "finance"} in made
        assert {"username": manager.username, "role": "manager"} in made

    def test_tells_a_new_password_of_staff_and_not_what_it_is(self, finance: Person) -> None:
        form = {"old_password": finance.password, "new_password1": NEW, "new_password2": NEW}

        assert finance.client.post("/admin/password/", form).status_code == 302

        assert lines(finance.actor, "change_password") == [{}]
        assert User.objects.get(username=finance.username).check_password(NEW)

    def test_tells_a_second_factor_that_is_set_up_and_given_up(self, finance: Person) -> None:
        client, user = finance.client, User.objects.get(username=finance.username)
        client.post("/admin/second-factor/", {"step": "begin", "password": finance.password})
        device = TOTPDevice.objects.get(user=user)
        code = f"{totp(device.bin_key):06d}"
        client.post("/admin/second-factor/", {"step": "confirm", "code": code})
        TOTPDevice.objects.filter(user=user).update(last_t=-1)

        turn_off = {"step": "give-up", "code": code}
        assert "Enter your password" in finance.send("/admin/second-factor/", turn_off).text
        finance.confirm("/admin/second-factor/", turn_off)

        assert lines(finance.actor, "change_second_factor") == [
            {"second_factor": "set up"},
            {"second_factor": "given up"},
        ]
        assert not TOTPDevice.objects.filter(user=user).exists()
