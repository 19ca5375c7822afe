"""Connecting warns about a recorded shop whose own checkout refuses guests."""

import json
from io import StringIO

from django.core.management import call_command

from tests.conformance.woocommerce_cases import load


def test_guest_checkout_off(acme, woo, monkeypatch):
    [read] = load("recorded_orders.json")["cases"]["guest_checkout_off"]["useful_reads"]
    path, output = read["request"]["path"], StringIO()
    woo.configure(guest_checkout=False)
    monkeypatch.setattr("sys.stdin", StringIO(json.dumps(woo.credentials())))

    call_command("set_store", acme.id, "woocommerce", stderr=output)

    assert "warning: Guest checkout is off in the store." in output.getvalue()
    [sent] = [request for request in woo.requests() if request["path"].endswith(path)]
    assert json.loads(sent["response"]).items() <= read["response"]["body"].items()
