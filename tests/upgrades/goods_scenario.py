"""Orders whose refunded amounts and items disagree, in each way that a release allows."""

from __future__ import annotations

import csv
from decimal import Decimal

from tests.support.shops.vat_shop import units
from tests.upgrades.scenario import DETAILS, Scenario

BEANS, MUG = 1650, 990  # with 10 % tax
BASKET = {
    "line_items": [
        {"sku": "BEANS", "name": "Beans", "quantity": 2, "unit_amount": 1500},
        {"sku": "MUG", "name": "Mug", "quantity": 2, "unit_amount": 900},
    ],
    "tax_amount": 480,
    "shipping_address": DETAILS["shipping_address"],
}


class GoodsScenario(Scenario):
    """Each order has two bags of beans, two mugs and 5.00 of shipping."""

    def run_on(self, release):
        self.release = release
        self.create_manager()
        self._refunds_by_amount()
        if release.has_agent_features:
            self.start("part-captured", capture="manual")
            self.order_action("capture", amount=2 * BEANS + 500)
        if release.has_buyer_features:
            self._refunds_by_item()
            self._returns()
        self.deliver_provider_events("refund")
        return self

    def start(self, name, **fields):
        self.current = self.buy(name, **BASKET, **fields)

    def order_action(self, action, *, status=200, **body):
        path = f"{self.base}/orders/{self.current['order_id']}/{action}"
        return self.post(f"step-{len(self.exchanges)}", path, body, status=status)

    def _refund_in_dashboard(self, amount):
        payment = self.current["payment"]["reference"]
        self.stripe.dashboard_refund(payment, amount, account=self.account)

    def _bounce(self, **body):
        self.stripe.end_refund(self.order_action("refund", **body)["reference"], "failed")
        self.deliver_provider_events("refund.failed")

    def _refunds_by_amount(self):
        self.start("small-amount")
        self.order_action("refund", amount=300)
        self.start("amount")
        self.order_action("refund", amount=2 * MUG)
        self.start("shipped")
        self.order_action("ship")
        self.order_action("refund", amount=MUG)
        self.start("dashboard")
        self._refund_in_dashboard(2 * BEANS)
        self.start("bounced-amount")
        self._bounce(amount=MUG)
        self.start("all-back")
        self.order_action("refund", amount=MUG)
        self.order_action("refund")

    def _refunds_by_item(self):
        self.start("items")
        self.order_action("refund", line_items=units(0, 1), shipping_amount=500)
        self.start("fee")
        self.order_action("refund", line_items=units(0, 2), amount=2 * MUG - 400)
        self.start("fee-and-dashboard")
        self.order_action("refund", line_items=units(0, 2), amount=2 * MUG - 400)
        self._refund_in_dashboard(BEANS)
        self.start("bounced-items-repaid")
        self._bounce(line_items=units(0, 2))
        self.order_action("refund", amount=2 * MUG)
        self.start("bounced-items-overpaid")
        self._bounce(line_items=units(0, 2))
        self.order_action("refund", amount=2 * MUG + 50)

    def _returns(self):
        choice = {"deduct_unassigned": True} if self.release.has_eu_features else {}
        for name, deducted in (("deducted", 400), ("covered", MUG)):
            self.start(name)
            self.order_action("ship")
            request = self.order_action(
                "requests", type="return", line_items=units(0, 1), status=201
            )
            self.order_action("refund", amount=deducted)
            self.order_action(f"requests/{request['id']}/accept", **choice)

    def read_orders(self, sarvex):
        return {name: self.get(sarvex, f"orders/{id_}") for name, id_ in self.orders.items()}

    def read_reports(self, sarvex):
        """Return the rows of the reports that the release has."""
        reports = {"movements": [], "month": {}}

        def download(path, **form):
            response = sarvex.request("POST", path, user=self.manager, form=form)
            assert response.headers["Content-Type"].startswith("text/csv"), response.content
            return list(csv.DictReader(response.content.decode("utf-8-sig").splitlines()))

        if self.release.has_agent_features:
            form = {"file": "money-movements", "period": self.month, "numbers": "point"}
            rows = download("/orders/exports", **form)
            names = {order_id: name for name, order_id in self.orders.items()}
            reports["movements"] = sorted(
                [names[row["order_id"]], row["gross"], Decimal(row["sales_tax"])]
                for row in rows
                if row["order_id"]
            )
        if self.release.has_buyer_features:
            rows = download(f"/orders/month-end?month={self.month}")
            [total] = (row for row in rows if row["type"] == "total")
            figures = ("sales", "refunds", "tax_collected", "tax_refunded", "tax")
            reports["month"] = {name: total[name] for name in figures}
        return reports
