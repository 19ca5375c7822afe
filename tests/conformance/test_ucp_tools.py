"""UCP's MCP tools against the published OpenRPC document and schemas."""

import json

import pytest

from orders.api.ucp.capabilities import VERSIONS
from orders.api.ucp.tools import TOOLS
from tests.conformance.test_ucp import FOLDER, checked, validator
from tests.orders.api.ucp.test_tools import UcpTools
from tests.protocols.ucp import ADDRESS, Ucp, cart, payment, profile, stock_shop
from tests.shop import Reply


@pytest.mark.parametrize("version", VERSIONS)
def test_the_tools_have_the_published_names_and_arguments(version):
    path = FOLDER / "ucp" / version / "services" / "shopping" / "mcp.openrpc.json"
    published = {
        method["name"]: [param["name"] for param in method["params"] if param["required"]]
        for method in json.loads(path.read_text())["methods"]
        if method["name"].endswith(("_checkout", "_order"))
    }

    assert {tool.name: tool.input_schema["required"] for tool in TOOLS} == published


@pytest.mark.parametrize("version", VERSIONS)
def test_results_in_every_state(acme, version):
    stock_shop(acme)
    tools, ready = UcpTools(Ucp.of(acme, profile(version))), cart(address=ADDRESS)

    def check(document, *expected):
        assert checked(Reply(200, {}, json.dumps(document).encode()), version) == expected
        return document

    def complete(checkout, key, token):
        return tools.call("complete_checkout", key, id=checkout, checkout=payment(token))

    def create():
        return tools.call("create_checkout", checkout=ready)["id"]

    checkout = check(tools.call("create_checkout", checkout=cart()), "incomplete", "missing")["id"]
    check(tools.call("update_checkout", id=checkout, checkout=ready), "ready_for_complete")
    check(complete(checkout, "a", "pm_card_chargeDeclined"), "ready_for_complete", "payment_failed")
    paid = check(complete(checkout, "b", "pm_card_visa"), "completed")
    check(tools.call("get_checkout", id=checkout), "completed")
    order = tools.call("get_order", id=paid["order"]["id"])
    validator(version, "shopping/order.json").validate(order)
    check(tools.call("cancel_checkout", "c", id=create()), "canceled")
    check(tools.call("get_order", id="nothing"), None, "not_found")
    check(
        complete(create(), "d", "pm_card_authenticationRequired"),
        "requires_escalation",
        "requires_3ds",
    )
    check(complete(create(), "e", "pm_sandbox_error_before"), "complete_in_progress")
