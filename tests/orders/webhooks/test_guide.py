"""Run the sample code in docs/merchants/webhooks.md."""

from __future__ import annotations

import re
from typing import Any

import pytest

from orders.models import Merchant
from orders.models.webhooks import new_webhook_secret
from orders.webhooks.publish import publish_events
from sarvex.dev.servers import CHECKOUT
from tests.clients.wires import connect
from tests.orders.webhooks.test_send import emit_events
from tests.support.shops.shop import Shop

pytestmark = pytest.mark.slow

GUIDE = (CHECKOUT / "docs/merchants/webhooks.md").read_text("utf-8")
PYTHON = re.compile(r"^```python\n(.*?)^```$", re.MULTILINE | re.DOTALL)


@pytest.fixture
def stored_events() -> dict[str, Any]:
    """The events that the shop has stored."""
    return {}


class TestTheGuide:
    def test_polling_loop_catches_up(self, acme: Shop, stored_events: dict[str, Any]) -> None:
        emit_events(Merchant.objects.get(id=acme.id), 250)
        while publish_events():
            pass
        names: dict[str, Any] = {
            "client": connect(acme),
            "SECRET": new_webhook_secret(),
            "store_once": stored_events.setdefault,
        }
        for code in PYTHON.findall(GUIDE):
            exec(code, names)  # noqa: S102 (our own documentation)

        newest = names["catch_up"](0)

        assert [event["sequence"] for event in stored_events.values()] == list(range(1, 251))
        assert newest == 250
        assert names["receive"](b"{}", {}) == 400
