"""Adyen's probes. The test values are from https://docs.adyen.com/development-resources/testing."""

from __future__ import annotations

from orders.handlers.adyen.addresses import from_shipping
from orders.management.provider_check.probes import Suite
from orders.management.provider_check.purchase import ADDRESS, USER_AGENT
from orders.management.provider_check.suites.adyen import payments, reports

suite = Suite(
    probes=[*payments.suite.probes, *reports.suite.probes],
    token=lambda _: payments.card(),
    risk={
        "billingAddress": from_shipping(ADDRESS),
        "browserInfo": {
            "acceptHeader": "*/*",
            "colorDepth": 24,
            "javaEnabled": False,
            "language": "en-US",
            "screenHeight": 1080,
            "screenWidth": 1920,
            "timeZoneOffset": 0,
            "userAgent": USER_AGENT,
        },
    },
)
