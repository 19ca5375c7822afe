"""API keys by hand: made once for each form, shown that once, and taken back."""

from __future__ import annotations

import re
import secrets
from dataclasses import replace
from datetime import timedelta

import time_machine
from django.test import Client
from django.utils import timezone

from orders.models import ApiKey
from tests.people import CONFIRMED, member_of
from tests.shop import Shop

WHOLE = re.compile(r"svx_(?:agent|merchant|operator)_[0-9a-f]{8}_[\w-]{43}")


def form(**changes: str) -> dict[str, str]:
    """Return the form for a new key, filled in."""
    return {
        "role": "agent",
        "name": "bot-7",
        "intent": secrets.token_hex(16),
        **CONFIRMED,
        **changes,
    }


class TestANewKey:
    def test_has_no_role_that_nobody_chose(self, acme: Shop, manager: Client) -> None:
        assert b'<option value="" selected>Choose' in manager.get("/orders/keys").content
        assert manager.post("/orders/keys/new", form(role="")).status_code == 400

    def test_is_the_same_for_a_form_that_is_sent_twice(self, acme: Shop, manager: Client) -> None:
        filled = form()
        pages = [manager.post("/orders/keys/new", filled).content.decode() for _ in range(2)]
        [whole], [again] = (set(WHOLE.findall(page)) for page in pages)
        assert whole == again
        assert ApiKey.objects.filter(merchant_id=acme.id, name="bot-7").count() == 1
        assert acme.call("GET", f"/merchants/{acme.id}/operations", token=whole).status == 200
        assert len(acme.mutations(mutation_type="create_api_key")) == 1

    def test_is_not_shown_again_a_while_later(self, acme: Shop, manager: Client) -> None:
        filled = form()
        whole = WHOLE.search(manager.post("/orders/keys/new", filled).content.decode())
        assert whole
        ApiKey.objects.filter(merchant_id=acme.id, name="bot-7").update(
            created_at=timezone.now() - timedelta(minutes=5)
        )
        page_text = manager.post("/orders/keys/new", filled, follow=True).content.decode()
        assert "This form already created the key" in page_text
        assert whole[0] not in page_text

    def test_of_another_form_is_another(self, acme: Shop, manager: Client) -> None:
        keys = {
            WHOLE.findall(manager.post("/orders/keys/new", form()).content.decode())[0]
            for _ in range(3)
        }
        assert len(keys) == 3

    def test_is_not_made_of_odd_words(self, acme, manager):
        for changes in [
            {"name": "anna@pages"},
            {"name": "x" * 101},
            {"role": "owner"},
            {"intent": "guessable"},
        ]:
            assert manager.post("/orders/keys/new", form(**changes)).status_code == 400
            assert ApiKey.objects.filter(merchant_id=acme.id).count() == 3


class TestRevoking:
    def test_is_asked_about_and_then_done_once(self, acme: Shop) -> None:
        prefix = "_".join(acme.keys["operator"].split("_")[:3])
        address = f"/orders/keys/{prefix}/revoke"
        form = member_of(acme, "manager").opens(address)
        assert ApiKey.objects.get(prefix=prefix).revoked_at is None
        assert "is revoked" in form.send().text
        first = ApiKey.objects.get(prefix=prefix).revoked_at
        with time_machine.travel(timezone.now() + timedelta(minutes=30)):
            assert "is already revoked" in form.send().text
        assert ApiKey.objects.get(prefix=prefix).revoked_at == first
        assert len(acme.mutations(mutation_type="revoke_api_key")) == 1


class TestSettings:
    def test_hold_a_time_zone_that_there_is(self, acme: Shop, manager: Client) -> None:
        address = "/orders/settings/time-zone"
        assert manager.post(address, {"time_zone": "Mars/Olympus"}).status_code == 400
        response = manager.post(address, {"time_zone": "Asia/Kathmandu"}, follow=True)
        assert b"Time zone changed to Asia/Kathmandu." in response.content
        [line] = acme.mutations(mutation_type="set_time_zone")
        assert line["handler_response"]["after"] == "Asia/Kathmandu"
        assert line["actor"].endswith("@pages")

    def test_change_a_password_and_end_other_sign_ins(self, acme: Shop) -> None:
        viewer = member_of(acme, "viewer")
        here, elsewhere = viewer.client, replace(viewer).client
        page = here.post(
            "/orders/settings/password",
            {
                "old_password": viewer.password,
                "new_password1": "quite-another-8842",
                "new_password2": "quite-another-8842",
            },
            follow=True,
        )
        assert b"Password changed." in page.content
        assert elsewhere.get("/orders/").status_code == 302
        assert here.get("/orders/").status_code == 200
