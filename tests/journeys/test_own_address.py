"""Somebody says where they want to get mails."""

from __future__ import annotations

import re

import pytest
from playwright.sync_api import ViewportSize

from tests.journeys.browser import WIDTHS
from tests.journeys.conftest import Visit
from tests.orders.ui.faces import FACES, Face
from tests.shop import Shop


@pytest.mark.parametrize("face", FACES, ids=lambda face: face.name)
@pytest.mark.parametrize("size", WIDTHS)
def test_an_address_is_set(acme: Shop, visit: Visit, face: Face, size: ViewportSize) -> None:
    someone, person = visit(size=size), face.actor_at(acme)
    someone.act_as(person)
    someone.go("/admin/account/" if face.is_staff else "/orders/settings")

    someone.page.get_by_role("link", name=re.compile("^(Change e|E)-?mail")).click()
    email = f"{person.username}@example.com"
    someone.fill("Email", email)
    someone.fill("Current password", person.password)
    someone.examine()
    someone.show(f"own-address-{face.name.replace(' ', '-')}")
    someone.press("Save")

    someone.see(f"Your email is now {email}.")
