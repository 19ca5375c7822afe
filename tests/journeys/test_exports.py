"""Numbers for whoever does the accounts: totals to look at, and files to take along."""

from __future__ import annotations

import csv
from datetime import timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from django.utils import timezone
from playwright.sync_api import ViewportSize

from orders.models import Merchant
from orders.reconciliation.read_balances import read_balance
from orders.sandbox.client import SandboxControl
from tests.journeys.browser import WIDTHS, Visitor
from tests.journeys.conftest import Visit
from tests.journeys.goods import fill
from tests.patience import PATIENCE
from tests.people import Person, member_of, staff_of
from tests.shop import Shop, open_shop


@pytest.fixture
def shop(stripe: SandboxControl) -> Shop:
    """Open a shop that has sold something in every state."""
    shop = open_shop("nordljus", time_zone="Europe/Stockholm")
    fill(shop, stripe)
    read_balance(Merchant.objects.get(id=shop.id), at_most=timedelta(seconds=PATIENCE))
    shop.bought()
    return shop


def person_of(face: str, shop: Shop) -> Person:
    return staff_of(face) if face == "finance" else member_of(shop, face)


@pytest.mark.parametrize("size", WIDTHS)
@pytest.mark.parametrize("face", ["viewer", "finance"])
def test_totals_and_exports_can_be_used_by_everybody(
    shop: Shop, visit: Visit, size: ViewportSize, face: str
) -> None:
    someone = visit(size=size)
    someone.act_as(person_of(face, shop))
    base, end = ("/admin/purchases/", "/") if face == "finance" else ("/orders/", "")
    for name in ("totals", "exports"):
        someone.go(f"{base}{name}{end}?merchant={shop.id}")
        someone.page.locator("main details summary").first.click()
        someone.examine()
        someone.show(f"{name}-{face}")


def test_a_month_of_money_movements_takes_two_clicks(
    shop: Shop, visitor: Visitor, tmp_path: Path
) -> None:
    member_of(shop, "viewer").enter(visitor)

    visitor.follow("Exports")
    with visitor.page.expect_download() as waiting:
        visitor.press("Export")

    last_month = timezone.localdate(timezone=ZoneInfo("Europe/Stockholm")).replace(
        day=1
    ) - timedelta(days=1)
    name = f"money-movements-{shop.id}-{last_month:%Y-%m}-01-{last_month:%Y-%m-%d}.csv"
    assert waiting.value.suggested_filename == name
    path = tmp_path / "movements.csv"
    waiting.value.save_as(path)
    assert list(csv.DictReader(path.read_text("utf-8-sig").splitlines())) == []
