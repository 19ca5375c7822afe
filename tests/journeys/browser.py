"""A real browser for journeys: Chromium from the machine, and axe to look at every page.

A `Visitor` is one person at one screen. What a person would not see is noticed for them: errors
in the console (a script or style that the content security policy refused is one), scripts that
threw, and requests that left for anywhere but the service. All of these end the test.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import pytest
from django.conf import settings
from playwright.sync_api import Browser, FloatRect, Locator, Page, Playwright, Request, ViewportSize

from tests import patience
from tests.journeys.accessibility import violations

DESKTOP = ViewportSize(width=1280, height=860)
PHONE = ViewportSize(width=390, height=844)
# Where a tour examines every page. At a phone's width the rules are the same, but for the layout.
WIDTHS = [
    pytest.param(DESKTOP, id="desktop"),
    pytest.param(PHONE, id="phone", marks=pytest.mark.full_proof),
]
NAMES = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
FLAGS = [
    "--no-sandbox",  # tests may run as root, where Chromium's own sandbox refuses to start
    "--disable-gpu",
    "--disable-dev-shm-usage",
    "--disable-background-networking",
    "--disable-component-update",
    "--no-first-run",
    "--js-flags=--max-opt=1",  # pages close before optimising their scripts pays off
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",  # nothing leaves the machine
    "--font-render-hinting=none",  # the same picture on every machine
]
# Chromium reports every answer of 400 and above here as well; journeys look at those themselves.
ANSWERED = "Failed to load resource: the server responded with a status of"
HIGHEST = 1_400  # pixels of a page that a picture holds
PATIENCE = patience.PATIENCE * 1000  # milliseconds that something may take to appear


class Inaccessible(AssertionError):
    """Somebody cannot use the page: axe names what stands in the way, and where."""


def program() -> str:
    """Return the browser's path. Raises `AssertionError` with the line that says what to do."""
    given = os.environ.get("CHROMIUM")
    found = next(filter(None, map(shutil.which, [given] if given else NAMES)), None)
    assert found, "no Chromium on this machine: run `sh sarvex/dev/chromium.sh`"
    return found


def launch(playwright: Playwright) -> Browser:
    """Start a headless Chromium."""
    return playwright.chromium.launch(executable_path=program(), args=FLAGS, headless=True)


@dataclass
class Visitor:
    """One person with a browser window of their own: cookies, history, and nobody else's."""

    page: Page
    url: str
    complaints: list[str] = field(default_factory=list)
    clicks: int = 0  # on buttons and links, and searches that were sent
    password: str = ""  # typed into each form that asks for it

    def go(self, path: str) -> int:
        """Open an address of the service, and return the status that it answered with."""
        response = self.page.goto(self.url + path)
        assert response is not None
        return response.status

    def see(self, text: str) -> Locator:
        """Return what shows the text, having waited until it is visible."""
        found = self.page.get_by_text(text).first
        found.wait_for(state="visible")
        return found

    def fill(self, label: str, value: str) -> None:
        """Write into the field that is labelled so."""
        self.page.get_by_label(label, exact=True).fill(value)

    def choose(self, label: str, option: str) -> None:
        """Choose an option of the list that is labelled so."""
        self.page.get_by_label(label, exact=True).select_option(label=option)

    def search(self, text: str) -> None:
        """Type into the search box that every page has, and press Enter."""
        box = self.page.get_by_role("searchbox", name="Find a purchase")
        box.fill(text)
        with self.page.expect_navigation():
            box.press("Enter")
        self.clicks += 1

    def press(self, name: str | re.Pattern[str]) -> None:
        """Press the button of that name, once."""
        self.clicks += 1
        button = self.page.get_by_role("button", name=name, exact=True).first
        self._type_password(button)
        button.click()

    def _type_password(self, button: Locator) -> None:
        """Fill in the password if the button's form asks for it and the test has typed none."""
        button.wait_for()
        password = button.locator("xpath=ancestor::form//input[@name='current_password']")
        if password.count() and not password.input_value():
            password.fill(self.password)
            button.scroll_into_view_if_needed()

    def press_twice(self, name: str, *, between: Callable[[], object] = lambda: None) -> None:
        """Press the button as an impatient hand does: twice, a tenth of a second apart.

        Playwright's own double click is so fast that Chromium sends a form only once.
        """
        button = self.page.get_by_role("button", name=name, exact=True)
        self._type_password(button)
        button.hover()  # scrolls to it, and waits until it stands still
        box = button.bounding_box()
        assert box is not None
        at = (box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)
        self.page.mouse.click(*at)
        self.page.wait_for_timeout(100)
        between()
        self.page.mouse.click(*at)

    def follow(self, name: str | re.Pattern[str]) -> None:
        """Follow the link of that name. It may be in the menu, or in one of the menu's groups."""
        link = self.page.get_by_role("link", name=name, exact=True).first
        self.page.wait_for_load_state()
        if not link.is_visible():
            self._reveal(name)
        self.clicks += 1
        link.click()

    def _reveal(self, name: str | re.Pattern[str]) -> None:
        """Open the menu and the group that hide a link."""
        link = self.page.get_by_role("link", name=name, exact=True, include_hidden=True)
        if self.page.locator("#menu", has=link).count() and not self.page.is_visible("#menu"):
            self.press("Menu")
        group = self.page.locator(".more details:not([open])", has=link)
        if group.count():
            self.clicks += 1
            group.locator("summary").click()

    @property
    def text(self) -> str:
        """All that the page shows."""
        return self.page.locator("body").inner_text()

    def sign_in(self, path: str, username: str, password: str) -> None:
        """Sign in at one of the two web faces; the fields are labelled alike at both."""
        self.go(path)
        self.fill("Email or username", username)
        self.fill("Password", password)
        self.password = password
        self.press("Sign in")

    def act_as(self, person) -> None:
        """Use a person's session. Unlike `Person.enter`, this loads no page."""
        cookie = {"name": settings.SESSION_COOKIE_NAME, "value": person.session_id, "url": self.url}
        self.page.context.add_cookies([cookie])
        self.password = person.password

    def examine(self) -> None:
        """Demand that everybody can use this page, and that it fits.

        Raises:
            Inaccessible
        """
        # The dark colours are the same at any width.
        if found := violations(self.page, also_dark=self.page.viewport_size != PHONE):
            raise Inaccessible(f"{self.page.url}:\n" + "\n".join(found))
        wide = self.page.evaluate(
            "document.documentElement.scrollWidth - document.documentElement.clientWidth"
        )
        assert wide <= 0, f"{self.page.url} is {wide} pixels wider than the window"

    def picture(self, path: Path) -> None:
        """Write down what the page looks like, as far down as one would scroll once."""
        path.parent.mkdir(parents=True, exist_ok=True)
        high = self.page.evaluate("document.documentElement.scrollHeight")
        size = self.page.viewport_size or DESKTOP
        clip = FloatRect(x=0, y=0, width=size["width"], height=min(high, HIGHEST))
        self.page.screenshot(path=path, full_page=True, clip=clip, animations="disabled")

    def show(self, name: str) -> None:
        """Keep a picture for the documents, when they are being made (`make screenshots`)."""
        if folder := os.environ.get("SARVEX_PICTURES"):
            width = "phone" if self.page.viewport_size == PHONE else "desktop"
            self.picture(Path(folder) / f"{name}-{width}.png")


def visitor(
    browser: Browser, url: str, *, size: ViewportSize = DESKTOP, scripts: bool = True
) -> Visitor:
    """Give somebody a window. `scripts=False` is a browser that runs none."""
    context = browser.new_context(
        viewport=size,
        java_script_enabled=scripts,
        color_scheme="light",
        reduced_motion="reduce",
        locale="en-GB",
        timezone_id="UTC",
    )
    context.set_default_timeout(PATIENCE)
    page = context.new_page()
    someone = Visitor(page=page, url=url)

    def notice(request: Request) -> None:
        if not request.url.startswith(url):
            someone.complaints.append(f"asked elsewhere: {request.url}")

    page.on("request", notice)
    page.on("pageerror", lambda error: someone.complaints.append(f"a script threw: {error}"))
    page.on(
        "console",
        lambda line: (
            someone.complaints.append(f"the console says: {line.text}")
            if line.type in {"error", "warning"} and not line.text.startswith(ANSWERED)
            else None
        ),
    )
    return someone
