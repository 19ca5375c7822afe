"""A user comments on a purchase and completes the follow-up."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.utils import timezone
from playwright.sync_api import ViewportSize

from tests.journeys.browser import WIDTHS
from tests.journeys.conftest import Visit
from tests.orders.ui.purchases.test_comments import comments_path
from tests.orders.ui.sites import SITES, Site
from tests.support.shops.shop import Shop


@pytest.mark.extended
@pytest.mark.parametrize("site", SITES, ids=lambda site: site.name)
@pytest.mark.parametrize("size", WIDTHS)
def test_a_comment_is_written_and_followed_up(
    acme: Shop, visit: Visit, site: Site, size: ViewportSize
) -> None:
    visitor, user, checkout_id = visit(size=size), site.actor_at(acme), acme.checkout()
    visitor.act_as(user)
    visitor.go(comments_path(user, checkout_id))

    visitor.page.get_by_label("Comment", exact=True).fill("Calls again on Monday")
    tomorrow = timezone.localdate() + timedelta(days=1)
    visitor.page.get_by_label("Follow up on").fill(f"{tomorrow}")
    visitor.press("Add comment")
    visitor.see("Calls again on Monday")
    visitor.examine()
    visitor.show(f"comments-{site.name.replace(' ', '-')}-{size['width']}")

    visitor.press("Done")
    visitor.see(f"done by {user.username}")
