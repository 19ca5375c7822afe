"""The `complete_once` of 0.3.0 leaves the checkout to its caller's function."""

from django.utils import timezone

from idempotency.responses import Claim
from orders.api.mcp.attempts import complete_once


def test_the_callers_function_runs_for_an_unknown_checkout(acme):
    claim = Claim(
        merchant=acme.id,
        key="first",
        actor="agent:default",
        fingerprint="0" * 64,
        route="complete_checkout",
        subject="cs_" + "0" * 32,
        request_id="request",
    )

    assert complete_once(claim, lambda chosen: chosen.key, now=timezone.now()) == "first"
