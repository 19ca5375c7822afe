"""Fetch and parse `/metrics`."""

from __future__ import annotations

from dataclasses import dataclass

import requests
from prometheus_client.parser import text_string_to_metric_families

from tests.support.runner.timeouts import TEST_TIMEOUT

TOKEN = "a-token-for-scrapers"


@dataclass(frozen=True)
class Scrape:
    """The samples of one scrape."""

    text: str

    def value(self, series: str, **labels: object) -> float:
        """Return the sum of the series of that name that have these labels; 0 without any."""
        wanted = {name: str(value) for name, value in labels.items()}
        lines = [line for line in self.text.splitlines() if line.startswith(series)]
        return sum(
            sample.value
            for family in text_string_to_metric_families("\n".join(lines))
            for sample in family.samples
            if sample.name == series and wanted.items() <= sample.labels.items()
        )


def scrape(url: str, token: str = TOKEN) -> Scrape:
    """Fetch a web server's metrics, as Prometheus does."""
    response = requests.get(
        f"{url}/metrics", headers={"Authorization": f"Bearer {token}"}, timeout=TEST_TIMEOUT
    )
    assert response.status_code == 200, response.text
    return Scrape(response.text)
