"""The generated handler reference matches the protocol."""

import re

import pytest

from orders.handlers.base import Handler
from orders.handlers.defaults import (
    DECLARATIONS,
    INHERITED_METHODS,
    OPTIONAL_ATTRIBUTES,
    OPTIONAL_METHODS,
)
from sarvex.dev.handler_reference import PAGE, render

pytestmark = pytest.mark.slow


def documented(heading):
    section = PAGE.read_text().partition(f"### {heading}")[2].partition("###")[0]
    return set(re.findall(r"^\| `(\w+).*?` \| \w", section, re.MULTILINE))


def test_is_current():
    assert PAGE.read_text() == render(), "run `python -m sarvex.dev.handler_reference`"


def test_describes_every_member():
    members = {name for name in (*vars(Handler), *Handler.__annotations__) if name[0] != "_"}
    optional = {*OPTIONAL_ATTRIBUTES, *OPTIONAL_METHODS, *INHERITED_METHODS, *DECLARATIONS}

    assert documented("Optional members") == optional
    assert documented("Required members") == members - optional
