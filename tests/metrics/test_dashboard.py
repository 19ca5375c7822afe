"""Every query in `docs/dashboard.json` returns data from a real Prometheus."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from typing import Any

import pytest
import requests
import yaml

from orders.sandbox.client import SandboxControl
from sarvex.dev.servers import CHECKOUT
from tests.metrics.conftest import Installation
from tests.metrics.scrapes import TOKEN
from tests.support.deployment.processes import free_port, running
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key, open_shop
from tests.support.spending.cards import new_card
from tests.support.spending.mandates import purchase

pytestmark = pytest.mark.system

DASHBOARD = json.loads((CHECKOUT / "docs" / "dashboard.json").read_text("utf-8"))
QUERIES = {
    f"{panel['title']}: {target['legendFormat']}": target["expr"]
    for panel in DASHBOARD["panels"]
    for target in panel.get("targets", [])
}


class Prometheus:
    """A client of a Prometheus server configured as in docs/operators/monitoring.md."""

    def __init__(self, url: str) -> None:
        self.url = url

    def query(self, expression: str) -> list[Any]:
        """Run an instant query and return its series."""
        expression = expression.replace("$__rate_interval", "5m")
        response = requests.get(
            f"{self.url}/api/v1/query", params={"query": expression}, timeout=TEST_TIMEOUT
        ).json()
        assert response["status"] == "success", response
        series: list[Any] = response["data"]["result"]
        return series


@pytest.fixture(scope="module")
def prometheus(
    installation: Installation, stripe_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Prometheus]:
    """Run Prometheus and let it scrape some purchases."""
    folder = tmp_path_factory.mktemp("prometheus")
    target = installation.url.removeprefix("http://")
    (folder / "token").write_text(TOKEN)
    (folder / "prometheus.yml").write_text(
        yaml.safe_dump(
            {
                "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                "rule_files": [str(CHECKOUT / "docs" / "alerts.yml")],
                "scrape_configs": [
                    {
                        "job_name": "sarvex",
                        "authorization": {"credentials_file": str(folder / "token")},
                        "static_configs": [{"targets": [target]}],
                    }
                ],
            }
        )
    )
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    command = [
        "prometheus",
        f"--config.file={folder}/prometheus.yml",
        f"--storage.tsdb.path={folder}/data",
        f"--web.listen-address=127.0.0.1:{port}",
    ]
    with running(command, url=f"{url}/-/ready", log=folder / "prometheus.log"):
        client = Prometheus(url)
        buy_until_seen(client, installation, SandboxControl(stripe_url))
        yield client


def buy_until_seen(
    prometheus: Prometheus, installation: Installation, sandbox: SandboxControl
) -> None:
    """Make purchases until the replay series has a rate, by which time all others do too."""
    shop = open_shop("acme", sandbox=sandbox).at(installation.url)
    card = new_card(shop, max_total=100)
    deadline = time.monotonic() + TEST_TIMEOUT
    replayed = 'sarvex_http_request_duration_seconds_count{idempotency="replayed"}'
    while not prometheus.query(f"sum(rate({replayed}[5m])) > 0"):
        assert time.monotonic() < deadline
        purchase(shop, card.mandate)  # over its limit
        card.decide(card.swipe(1))
        checkout, key = shop.checkout(), new_key()
        shop.complete(checkout, key)
        shop.complete(checkout, key)
        time.sleep(1)


class TestTheDashboard:
    @pytest.mark.parametrize("title", QUERIES)
    def test_every_query_returns_data(self, prometheus: Prometheus, title: str) -> None:
        assert prometheus.query(QUERIES[title])

    def test_shows_zero_charges_without_an_order(self, prometheus: Prometheus) -> None:
        (difference,) = prometheus.query(QUERIES["Charges without an order: charges"])
        assert difference["value"][1] == "0"


class TestTheAlerts:
    @pytest.mark.extended
    def test_evaluate_without_firing(self, prometheus: Prometheus) -> None:
        rules = requests.get(f"{prometheus.url}/api/v1/rules", timeout=TEST_TIMEOUT).json()
        alerts = [rule for group in rules["data"]["groups"] for rule in group["rules"]]

        assert {rule["health"] for rule in alerts} == {"ok"}
        assert [rule["name"] for rule in alerts if rule["state"] == "firing"] == []
