"""The simulated cart against the carts that were recorded from WooCommerce 11.0.1."""

import pytest
import requests

from tests.conformance.woocommerce_cases import cases, set_up

# Errors are compared by their codes.
PROSE = ("message", "params", "details")


def differences(value, recorded, path=""):
    """Compare a simulated response with as much of the real one as the recording kept."""
    if isinstance(value, dict) and isinstance(recorded, dict):
        if recorded.get("shortened"):
            value = value | {"body": value["body"].get("totals"), "shortened": True}
        for name in recorded.keys() - PROSE:
            yield from differences(value.get(name), recorded[name], f"{path}.{name}")
    elif isinstance(value, list) and isinstance(recorded, list) and len(value) == len(recorded):
        for index, pair in enumerate(zip(value, recorded, strict=True)):
            yield from differences(*pair, f"{path}[{index}]")
    elif value != recorded:
        yield f"{path} is {value!r}, not {recorded!r}"


@pytest.mark.parametrize("name", cases())
def test_the_simulator_responds_as_the_shop_did(woo, name):
    set_up(woo, cases()[name])
    headers = {}

    for exchange in cases()[name]["quote_exchanges"]:
        request, recorded = exchange["request"], exchange["response"]
        method, route = request["method"], request["path"].removeprefix("/wp-json/")
        if route.startswith("wc/v3/"):
            response = woo.request(method, route, params=request.get("query"))
        else:
            url, body = woo.url + request["path"], request.get("body")
            response = requests.request(method, url, json=body, headers=headers, timeout=60)
            headers = headers or {"Cart-Token": response.headers["Cart-Token"]}
        body, expected = response.json(), recorded["body"]
        if route == "wc/v3/products":  # The shop's order depends on when each was imported.
            body, expected = (sorted(rows, key=lambda row: row["id"]) for rows in (body, expected))

        assert response.status_code == recorded["status"]
        assert not (found := "\n".join(differences(body, expected))), found
