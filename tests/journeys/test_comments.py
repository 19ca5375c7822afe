"""Somebody comments on a purchase, and another one of the same side follows it up."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.utils import timezone
from playwright.sync_api import ViewportSize

from tests.journeys.browser import WIDTHS
from tests.journeys.conftest import Visit
from tests.orders.ui.faces import FACES, Face
from tests.orders.ui.purchases.test_comments import address
from tests.shop import Shop


@pytest.mark.parametrize("face", FACES, ids=lambda face: face.name)
@pytest.mark.parametrize("size", WIDTHS)
def test_a_comment_is_written_and_followed_up(
    acme: Shop, visit: Visit, face: Face, size: ViewportSize
) -> None:
    someone, person, checkout_id = visit(size=size), face.actor_at(acme), acme.checkout()
    someone.act_as(person)
    someone.go(address(person, checkout_id))

    someone.page.get_by_label("Comment", exact=True).fill("Calls again on Monday")
    tomorrow = timezone.localdate() + timedelta(days=1)
    someone.page.get_by_label("Follow up on").fill(f"{tomorrow}")
    someone.press("Add comment")
    someone.see("Calls again on Monday")
    someone.examine()
    someone.show(f"comments-{face.name.replace(' ', '-')}-{size['width']}")

    someone.press("Done")
    someone.see(f"done by {person.username}")
