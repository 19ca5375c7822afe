"""PayPal's probes."""

from orders.management.provider_check.probes import Suite
from orders.management.provider_check.suites.paypal import payments, payouts, reports, wallets
from orders.management.provider_check.suites.paypal.calls import approved_order

suite = Suite(
    probes=[probe for part in (payments, wallets, payouts, reports) for probe in part.suite.probes],
    token=approved_order,
)
