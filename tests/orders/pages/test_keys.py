"""Creating and revoking API keys, and changing settings, on the merchant's pages."""

from __future__ import annotations

import re
import secrets
from dataclasses import replace
from datetime import timedelta

import pytest
import time_machine
from django.test import Client
from django.utils import timezone

from orders.models import ApiKey
from tests.support.shops.shop import Shop
from tests.support.shops.users import CONFIRMED, member_of

API_KEY = re.compile(r"svx_(?:agent|merchant|operator)_[0-9a-f]{8}_[\w-]{43}")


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
    def test_has_no_default_role(self, acme: Shop, manager: Client) -> None:
        assert b'<option value="" selected>Choose' in manager.get("/orders/keys").content
        assert manager.post("/orders/keys/new", form(role="")).status_code == 400

    def test_resubmitted_form_returns_the_same_key(self, acme: Shop, manager: Client) -> None:
        fields = form()
        pages = [manager.post("/orders/keys/new", fields).content.decode() for _ in range(2)]
        [token], [replayed] = (set(API_KEY.findall(page)) for page in pages)
        assert token == replayed
        assert ApiKey.objects.filter(merchant_id=acme.id, name="bot-7").count() == 1
        assert acme.call("GET", f"/merchants/{acme.id}/operations", token=token).status == 200
        assert len(acme.mutations(mutation_type="create_api_key")) == 1

    def test_is_not_shown_again_after_five_minutes(self, acme: Shop, manager: Client) -> None:
        fields = form()
        token = API_KEY.search(manager.post("/orders/keys/new", fields).content.decode())
        assert token
        ApiKey.objects.filter(merchant_id=acme.id, name="bot-7").update(
            created_at=timezone.now() - timedelta(minutes=5)
        )
        page_text = manager.post("/orders/keys/new", fields, follow=True).content.decode()
        assert "This form already created the key" in page_text
        assert token[0] not in page_text

    def test_each_form_creates_a_different_key(self, acme: Shop, manager: Client) -> None:
        keys = {
            API_KEY.findall(manager.post("/orders/keys/new", form()).content.decode())[0]
            for _ in range(3)
        }
        assert len(keys) == 3

    def test_rejects_invalid_input(self, acme, manager):
        for changes in [
            {"name": "anna@pages"},
            {"name": "x" * 101},
            {"role": "owner"},
            {"intent": "guessable"},
        ]:
            assert manager.post("/orders/keys/new", form(**changes)).status_code == 400
            assert ApiKey.objects.filter(merchant_id=acme.id).count() == 3


class TestRevoking:
    def test_requires_confirmation_and_applies_once(self, acme: Shop) -> None:
        prefix = "_".join(acme.keys["operator"].split("_")[:3])
        path = f"/orders/keys/{prefix}/revoke"
        form = member_of(acme, "manager").opens(path)
        assert ApiKey.objects.get(prefix=prefix).revoked_at is None
        assert "is revoked" in form.send().text
        first = ApiKey.objects.get(prefix=prefix).revoked_at
        with time_machine.travel(timezone.now() + timedelta(minutes=30)):
            assert "is already revoked" in form.send().text
        assert ApiKey.objects.get(prefix=prefix).revoked_at == first
        assert len(acme.mutations(mutation_type="revoke_api_key")) == 1


class TestSettings:
    @pytest.mark.extended
    def test_accepts_only_a_valid_time_zone(self, acme: Shop, manager: Client) -> None:
        path = "/orders/settings/time-zone"
        assert manager.post(path, {"time_zone": "Mars/Olympus"}).status_code == 400
        response = manager.post(path, {"time_zone": "Asia/Kathmandu"}, follow=True)
        assert b"Time zone changed to Asia/Kathmandu." in response.content
        [entry] = acme.mutations(mutation_type="set_time_zone")
        assert entry["handler_response"]["after"] == "Asia/Kathmandu"
        assert entry["actor"].endswith("@pages")

    def test_password_change_ends_other_sessions(self, acme: Shop) -> None:
        viewer = member_of(acme, "viewer")
        current_session, other_session = viewer.client, replace(viewer).client
        page = current_session.post(
            "/orders/settings/password",
            {
                "old_password": viewer.password,
                "new_password1": "quite-another-8842",
                "new_password2": "quite-another-8842",
            },
            follow=True,
        )
        assert b"Password changed." in page.content
        assert other_session.get("/orders/").status_code == 302
        assert current_session.get("/orders/").status_code == 200
