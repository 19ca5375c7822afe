"""Use a release, and record its data and behaviour for comparison with the current code."""

from __future__ import annotations

import re
import secrets

import redis
from django.conf import settings

from tests.support.shops.shop import Reply
from tests.support.shops.users import filled_in
from tests.upgrades.agent_scenario import AgentScenario, StoreScenario
from tests.upgrades.buyer_scenario import BuyerScenario
from tests.upgrades.counter_scenario import CounterScenario
from tests.upgrades.eu_scenario import EuScenario
from tests.upgrades.goods_scenario import GoodsScenario
from tests.upgrades.lenient_scenario import REASON, LenientScenario
from tests.upgrades.releases import RELEASES
from tests.upgrades.restore_scenario import RestoreScenario
from tests.upgrades.scenario import PASSWORD, Scenario
from tests.upgrades.stored_data import alter_first_audit_entry, new_database

# Each user is named after its role or group.
MEMBER, STAFF = "manager", "finance"
API_PATHS = ("/merchants", "/checkout")


def user_for(path):
    return STAFF if path.startswith("/admin") else MEMBER if path.startswith("/orders") else ""


class Recording:
    """Fills `database` through the release `sarvex`. Tests work on copies of it.

    Only the latest release records POSTs to the pages that the `current` interface still has.
    """

    def __init__(self, sarvex, database, environment, *, release, current):
        self.database, self.environment = database, environment
        covered_routes = () if release == RELEASES[-1] else current["routes"]
        with redis.from_url(settings.REDIS_URL) as cache:
            cache.flushdb()
        if release.has_counter_features:
            self.restore_scenario = RestoreScenario.run_in(database, sarvex, environment)
        with sarvex.using(database, environment):
            self.interface = sarvex.call("describe")
            self.openapi = sarvex.request("GET", "/openapi.json").json()
            self._run_scenarios(sarvex, environment.stripe, release)
            self._create_users(sarvex)
            self.forms = self._open_forms(sarvex, release)
            if release.stored_format == 1:
                # Its chain is replaced on upgrade, and old entries must not count as sealed late.
                alter_first_audit_entry(database, "recorded_at = recorded_at - interval '1 day'")
            sarvex.call("task", "audit.seal_trail")
            self.scenario.buy("not-sealed")
            self.paths = sarvex.call("sample_paths", self._path_values(sarvex))
        with redis.from_url(settings.REDIS_URL) as cache:
            keys = cache.keys("sarvex:replay:*")
            self.cache = {key: cache.get(key) for key in keys}
        with new_database(copy_of=database) as copy, sarvex.using(copy, environment):
            self.exports = self.export(sarvex)
            self.responses = self.visit(sarvex, [("GET", path) for _, path in self.paths])
            self.goods_orders = self.goods_scenario.read_orders(sarvex)
            self.goods_reports = self.goods_scenario.read_reports(sarvex)
            self.responses |= self.visit(sarvex, self._writes(covered_routes))
        for key, response in self.responses.items():
            if not key[1].startswith(API_PATHS):  # only their status is compared
                self.responses[key] = Reply(response.status, {}, b"")

    def _run_scenarios(self, sarvex, stripe, release):
        kind = AgentScenario if release.has_agent_features else Scenario
        self.scenario = kind(sarvex, stripe)
        self.webhook_secret = self._create_webhook_endpoint()
        self.scenario.run()
        if release.has_buyer_features:
            choices = {"default_address": True} if release.has_eu_features else {}
            self.buyer_scenario = BuyerScenario(sarvex, stripe).run(**choices)
        self.goods_scenario = GoodsScenario(sarvex, stripe).run_on(release)
        if release.has_eu_features:
            self.eu_scenario = EuScenario(sarvex, stripe).run()
            self.refunding_store = StoreScenario(sarvex, stripe).run().refund_in_shop()
        if release.has_counter_features:
            self.counter_scenario = CounterScenario(sarvex, stripe).run()
            self.lenient_scenario = LenientScenario(sarvex, stripe).run()
            self.store_with_reason = StoreScenario(sarvex, stripe).run()
            self.store_with_reason.act("refund", "synced", {"amount": 500, "reason": REASON})

    def _writes(self, covered_routes):
        for route, path in self.paths:
            is_page = user_for(path) and self.responses["GET", path].status == 200
            if not (is_page and route in covered_routes):
                yield "POST", path
        yield from (("DELETE", path) for _, path in self.paths if not user_for(path))

    def _create_webhook_endpoint(self):
        if "webhooks" not in self.openapi:
            return None
        path, body = (
            f"{self.scenario.base}/webhook-endpoints",
            {"url": self.environment.receiver.url},
        )
        created = self.scenario.post(
            "hook", path, body, status=201, headers=self.scenario.headers()
        )
        del self.scenario.exchanges["hook"]  # it has no key, so it is not replayed
        return created["secret"]

    def _create_users(self, sarvex):
        password = f"--password={PASSWORD}"
        sarvex.command("create_member", self.scenario.merchant, MEMBER, "--role", MEMBER, password)
        sarvex.command("create_staff", STAFF, "--group", STAFF, password)

    def _open_forms(self, sarvex, release):
        """Return the path and fields of each action form, left open during the upgrade."""
        forms, page_of = {}, "purchases" if release.stored_format >= 6 else "orders/order"
        for action in ("capture", "void", "ship", "refund"):
            capture = "manual" if action in ("capture", "void") else "automatic"
            order_id = self.scenario.buy(f"form-{action}", capture=capture)["order_id"]
            path = f"/admin/{page_of}/{order_id}/{action}/"
            page = sarvex.request("GET", path, user=STAFF)
            assert page.status == 200, path
            forms[action] = path, filled_in(page.content.decode())
        return forms

    def _path_values(self, sarvex):
        scenario = self.scenario
        spare_key = sarvex.command("create_api_key", scenario.merchant, "--role=agent", "--json")
        return {
            "merchant_id": scenario.merchant,
            "order_id": scenario.orders["detailed"],
            "handler": "stripe",
            "key": "detailed",
            "name": "runbook.md",
            "intent": secrets.token_hex(16),
            "prefix": re.search("svx_[a-z]+_[0-9a-f]{8}", spare_key)[0],
        }

    def visit(self, sarvex, requests):
        """Return the response to each (method, path), sent signed in and without parameters."""
        return {
            (method, path): sarvex.request(
                method, path, user=user_for(path), headers=self.scenario.headers(), follow=False
            )
            for method, path in requests
        }

    def export(self, sarvex, requests=None):
        """Return the responses that are CSV files, by (method, path, chosen file)."""
        files = {}
        for method, path, file in requests or self._export_requests(sarvex):
            unfiltered = path.partition("?")[0] + "?"
            if not file and path != unfiltered and (method, unfiltered, "") not in files:
                continue  # a filter does not turn a page into a file
            form = (
                {"file": file, "period": self.scenario.month, "numbers": "point"} if file else None
            )
            response = sarvex.request(method, path, user=user_for(path), form=form)
            if response.headers["Content-Type"].startswith("text/csv"):
                files[method, path, file] = response
        return files

    def _export_requests(self, sarvex):
        filters = (
            "", "status=confirmed", "payment=captured", "payment_status=refunded", "q=zoe",
            "text=zoe", "least=36&most=50", "until=2020-01-01", "created_before=2020-01-01",
        )  # fmt: skip
        for _, path in self.paths:
            if "/exports" in path:
                page = sarvex.request("GET", path, user=user_for(path)).content.decode()
                choices = re.search(r'name="file".*?</select>', page, re.DOTALL)[0]
                for file in re.findall(r'value="([\w-]+)"', choices):
                    yield "POST", path, file
            elif "/export" in path:
                for query in filters:
                    # The releases ignored this filter on their other exports.
                    if query.startswith("payment_status=") and "/admin/export/" not in path:
                        continue
                    yield "GET", f"{path}?{query}", ""
                    yield "POST", f"{path}?{query}", ""
