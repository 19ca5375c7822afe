"""Browsers for journeys, and a picture of what they showed when one fails."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from typing import Any

import pytest
from django.db import connection
from playwright.sync_api import Browser, ViewportSize, sync_playwright

from sarvex.dev.servers import CHECKOUT
from tests.journeys import browser as browsers
from tests.journeys.browser import DESKTOP, PHONE, Visitor
from tests.journeys.goods import Bought, buy
from tests.people import member_of
from tests.shop import Shop

PICTURES = CHECKOUT / ".sarvex" / "test" / "pictures"
FAILED = pytest.StashKey[bool]()

Visit = Callable[..., Visitor]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, Any, Any]:
    """Let fixtures know whether the test that they served has failed."""
    report = yield
    item.stash[FAILED] = item.stash.get(FAILED, False) or report.failed
    return report


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    """Run one Chromium for all journeys of a process.

    Playwright's synchronous interface keeps an event loop in this thread for as long as it is
    started, and Django refuses SQL where a loop runs, lest a coroutine hold it up. Nothing here is
    a coroutine: a test asks the browser and the database in turn. So Django is told to allow it,
    and both end with the last journey, before a test that brings a loop of its own.

    Where a loop runs, Django's connection is another one: that from before goes back to the pool,
    or nobody would close it.
    """
    connection.close()
    with pytest.MonkeyPatch.context() as patch, sync_playwright() as playwright:
        patch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
        chromium = browsers.launch(playwright)
        yield chromium
        chromium.close()


@pytest.fixture
def visit(browser: Browser, web: str, request: pytest.FixtureRequest) -> Iterator[Visit]:
    """Give out windows at the real web server; nobody may have had a complaint in any of them."""
    opened: list[Visitor] = []

    def open_window(*, size: ViewportSize = DESKTOP, scripts: bool = True) -> Visitor:
        opened.append(browsers.visitor(browser, web, size=size, scripts=scripts))
        return opened[-1]

    yield open_window
    for number, someone in enumerate(opened):
        if request.node.stash.get(FAILED, False):
            path = PICTURES / f"{request.node.name}-{number}.png"
            someone.picture(path)
            print(f"{someone.page.url} looked like {path}")
        someone.page.context.close()
    assert [line for someone in opened for line in someone.complaints] == []


@pytest.fixture
def visitor(visit: Visit) -> Visitor:
    """Sit somebody down at a desk."""
    return visit()


@pytest.fixture
def phone(visit: Visit) -> Visitor:
    """Give somebody a phone."""
    return visit(size=PHONE)


@pytest.fixture
def order(acme: Shop) -> Bought:
    """Sell something for 35.00 USD."""
    return buy(acme, buyer={"name": "Åsa Lindqvist", "email": "asa@example.com"})


@pytest.fixture
def manager(acme: Shop, visitor: Visitor) -> Visitor:
    """Sit a manager down, signed in."""
    visitor.act_as(member_of(acme, "manager"))
    return visitor


@pytest.fixture
def viewer(acme: Shop, visitor: Visitor) -> Visitor:
    """Sit a viewer down, signed in."""
    visitor.act_as(member_of(acme, "viewer"))
    return visitor
