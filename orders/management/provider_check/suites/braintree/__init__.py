"""Braintree's probes."""

from __future__ import annotations

from dataclasses import replace

from orders.management.provider_check.probes import Suite
from orders.management.provider_check.suites.braintree import cards, payments, reports
from orders.management.provider_check.suites.braintree.sandbox import good_nonce, graphql_verdicts

suite = Suite(
    probes=[
        replace(probe, check=graphql_verdicts()(probe.check)) if probe.check else probe
        for part in (cards, payments, reports)
        for probe in part.suite.probes
    ],
    risk={"deviceData": '{"correlation_id":"0123456789abcdef0123456789abcdef"}'},
    token=good_nonce,
)
