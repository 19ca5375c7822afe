"""The road of money: which functions a request passes, and that it passes none of them twice."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from types import FrameType
from typing import Any

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.payments.test_rows_written import partial_refund, purchase
from tests.shop import Shop

HOUSE = Path(__file__).parents[3]
FOLDERS = (
    "checkouts",
    "fulfilment",
    "refunds",
    "mandates",
    "cards",
    "payouts",
    "payments",
    "handlers",
)
ROAD = tuple(f"orders/{folder}/" for folder in FOLDERS)
# A refund has two more steps: it claims its key under locks, and `hold_refund` checks the amount.
MOST = {purchase: 16, partial_refund: 18}


def passed(ask: Callable[[], Any]) -> list[str]:
    """Return the functions of the road that call others of it, as often as they are entered."""
    entered: list[FrameType] = []
    calling: set[int] = set()

    def note(frame: FrameType, event: str, _: Any) -> None:
        if event != "call" or not _name(frame):
            return
        caller = frame.f_back
        while caller is not None and not _name(caller):
            caller = caller.f_back
        if caller is not None and caller.f_code is not frame.f_code:
            calling.add(id(caller))
        entered.append(frame)

    sys.setprofile(note)
    try:
        ask()
    finally:
        sys.setprofile(None)
    return [_name(frame) for frame in entered if id(frame) in calling]


def _name(frame: FrameType) -> str:
    """Return a function's file and name, or nothing for what is not on the road or has no name.

    Making an object is no step of it.
    """
    code = frame.f_code
    path = Path(code.co_filename)
    if not path.is_relative_to(HOUSE) or code.co_name.startswith(("<", "__")):
        return ""
    file = str(path.relative_to(HOUSE))
    return f"{file} {code.co_qualname}" if file.startswith(ROAD) else ""


@pytest.mark.parametrize("ready", [purchase, partial_refund])
def test_is_short_and_straight(
    ready: Callable[[Shop], Callable[[], Any]], acme: Shop, stripe: SandboxControl
) -> None:
    acme.bought()  # the first purchase makes what all others use
    road = passed(ready(acme))

    print("\n".join(road))
    assert [name for name, times in Counter(road).items() if times > 1] == []
    assert len(road) <= MOST[ready]
