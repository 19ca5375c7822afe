"""An agent without a payment token gives the buyer a link, and then finds the order."""

from dataclasses import replace

import pytest

from orders.core.buyer_links import read_link
from tests.protocols.entry_points import ENTRY_POINTS, Mcp, Rest
from tests.protocols.mcp import result_of
from tests.stores import add_product


@pytest.fixture(params=ENTRY_POINTS)
def agent(request, acme):
    add_product(acme, stock=None)
    return ENTRY_POINTS[request.param](acme)


def document_of(result):
    document = result.response.json()
    return result_of(result.response) if "jsonrpc" in document else document


def link_of(agent, checkout_id):
    return document_of(agent.read(checkout_id))["buyer_url" if agent.has_fields else "continue_url"]


def test_each_caller_gets_its_own_link(acme, agent):
    other = type(agent)(replace(acme, keys={"agent": acme.another_key("agent", "other")}))
    checkout_id = acme.checkout()

    links = [
        read_link(link_of(caller, checkout_id).split("/buyer/")[1]) for caller in (agent, other)
    ]

    assert [link.checkout_id for link in links] == [checkout_id] * 2
    assert [link.is_for("agent:other") for link in links] == [False, True]


def test_an_operator_gets_no_link(acme):
    operator, checkout_id = replace(acme, keys={"agent": acme.keys["operator"]}), acme.checkout()

    assert [link_of(protocol(operator), checkout_id) for protocol in (Rest, Mcp)] == [None, None]
