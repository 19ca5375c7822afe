"""A completion's replay has the first response's bytes, whatever has changed since."""

import pytest
from django.core.management import call_command

from orders.api.protocols import caches
from tests.protocols.entry_points import ENTRY_POINTS
from tests.protocols.ucp import set_network_id
from tests.support.shops.stores import add_product

pytestmark = pytest.mark.slow


@pytest.mark.sample("agent-ucp")
@pytest.mark.parametrize("protocol", ["ucp", "acp"])
@pytest.mark.parametrize("creator", ["agent", "merchant"])
def test_settings_do_not_change_a_replay(acme, settings, protocol, creator):
    add_product(acme, stock=None)
    agent = ENTRY_POINTS[protocol](acme)
    checkout_id = agent.open() if creator == "agent" else acme.checkout()
    agent.read(checkout_id)
    first = agent.complete(checkout_id, key="key").response

    set_network_id(acme, "profile_test_1")
    call_command("set_agent_settings", acme.id, "--terms=https://shop.example/new-terms")
    settings.SARVEX_URL = "https://pay.example"
    caches.clear_all()

    assert first.json()["status"] == "completed"
    assert agent.complete(checkout_id, key="key").response.content == first.content
