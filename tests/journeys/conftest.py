"""Browser fixtures. A failed test saves a screenshot of each window."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from typing import Any

import pytest
from django.db import connection
from playwright.sync_api import Browser, ViewportSize, sync_playwright

from sarvex.dev.servers import CHECKOUT
from tests.journeys import browser as browsers
from tests.journeys.browser import DESKTOP, PHONE, Visitor
from tests.journeys.goods import SampleOrder, buy
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of

SCREENSHOTS = CHECKOUT / ".sarvex" / "test" / "pictures"
FAILED = pytest.StashKey[bool]()

Visit = Callable[..., Visitor]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, Any, Any]:
    """Record whether the test failed, for fixture teardown."""
    report = yield
    item.stash[FAILED] = item.stash.get(FAILED, False) or report.failed
    return report


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    """Share one Chromium among a process's browser tests.

    Playwright's synchronous API runs an event loop in this thread, and Django blocks SQL under a
    running loop. These tests use no coroutines, so it is safe to disable that check. The loop and
    the override end with this package, before any test that starts its own loop.

    Django opens a new connection under a running loop, so the current one is returned to the pool
    first. It would leak otherwise.
    """
    connection.close()
    with pytest.MonkeyPatch.context() as patch, sync_playwright() as playwright:
        patch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
        chromium = browsers.launch(playwright)
        yield chromium
        chromium.close()


@pytest.fixture
def visit(browser: Browser, web: str, request: pytest.FixtureRequest) -> Iterator[Visit]:
    """Yield a factory of browser sessions, and fail the test if any of them recorded an error."""
    sessions: list[Visitor] = []

    def open_window(*, size: ViewportSize = DESKTOP, **options) -> Visitor:
        sessions.append(browsers.visitor(browser, web, size=size, **options))
        return sessions[-1]

    yield open_window
    for number, session in enumerate(sessions):
        if request.node.stash.get(FAILED, False):
            path = SCREENSHOTS / f"{request.node.name}-{number}.png"
            session.save_screenshot(path)
            print(f"{session.page.url}: screenshot saved to {path}")
        session.page.context.close()
    assert [error for session in sessions for error in session.errors] == []


@pytest.fixture
def visitor(visit: Visit) -> Visitor:
    """Open a desktop browser session."""
    return visit()


@pytest.fixture
def phone(visit: Visit) -> Visitor:
    return visit(size=PHONE)


@pytest.fixture
def order(acme: Shop) -> SampleOrder:
    """Create an order for 35.00 USD."""
    return buy(acme, buyer={"name": "Åsa Lindqvist", "email": "asa@example.com"})


@pytest.fixture
def manager(acme: Shop, visitor: Visitor) -> Visitor:
    visitor.act_as(member_of(acme, "manager"))
    return visitor


@pytest.fixture
def viewer(acme: Shop, visitor: Visitor) -> Visitor:
    visitor.act_as(member_of(acme, "viewer"))
    return visitor
