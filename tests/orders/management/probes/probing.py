"""Run `check_provider --probes` against a simulator, optionally with an assumption reversed."""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from io import BytesIO, StringIO
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.parse import urlsplit

import pytest
import urllib3
from django.conf import settings
from django.core.management import CommandError, call_command
from django.test import Client, override_settings

from orders.handlers.connections import POOLS
from orders.management.provider_check import attempts
from orders.merchants.probe_results import features_of
from orders.models import (
    Finding,
    Merchant,
    Operation,
    OrphanCharge,
    OrphanPayout,
    ProbeRun,
    ProviderEvent,
)
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.reconcile_provider import reconcile_provider


@dataclass
class Report:
    output: str
    progress: str
    error: str
    transcript: str
    row: ProbeRun | None

    @property
    def verdicts(self):
        return {result["name"]: result["verdict"] for result in self.row.results}

    @property
    def unconfirmed(self):
        """The verdict of each probe that has a check and does not agree."""
        checked = [result["name"] for result in self.row.results if result["has_check"]]
        return {name: self.verdicts[name] for name in checked if self.verdicts[name] != "agrees"}

    def features_that_are(self, safety):
        return [each.feature for each in features_of(self.row) if each.safety == safety]


def probe(shop, *arguments, person=None, meanwhile=None):
    """Run the probes. While the command waits, `meanwhile()` runs or else webhooks arrive.

    `person(prompt)` does a browser step. For `prompt["fields"]` it returns the `token` and `risk`
    of the handler's script, and for `prompt["url"]` the URL to which the provider sends it back.
    """
    rows, delays = ProbeRun.objects.filter(merchant=shop.id, handler=shop.handler), []
    failures = []

    def sleep(seconds):
        delays.append(seconds)
        try:
            if (row := rows.get()).prompt:
                delays.append(300)
                _reply(row, person(row.prompt))
            else:
                (meanwhile or shop.deliver_events)()
        except Exception as failure:  # the command would report it as a probe's result
            failures.append(failure)
            raise

    output, progress, error = StringIO(), StringIO(), ""
    with (
        pytest.MonkeyPatch.context() as patch,
        TemporaryDirectory() as folder,
        override_settings(SARVEX_URL=settings.SARVEX_URL or "https://testserver"),
    ):
        patch.setattr(attempts, "sleep", sleep)
        patch.setattr(attempts, "monotonic", lambda: sum(delays))
        path = Path(folder, "transcript.json")
        flags = [
            "--browser" if person else "--probes",
            "--wait=1",
            f"--transcript={path}",
            *arguments,
        ]
        try:
            call_command(
                "check_provider", shop.id, shop.handler, *flags, stdout=output, stderr=progress
            )
        except CommandError as failure:
            error = str(failure)
        transcript = path.read_text() if path.exists() else ""
    if failures:
        raise failures[0]
    return Report(output.getvalue(), progress.getvalue(), error, transcript, rows.first())


def _reply(row, reply):
    client = Client(headers={"User-Agent": "Mozilla/5.0 (the owner)"})
    if isinstance(reply, str):
        url = urlsplit(reply)
        assert client.get(f"{url.path}?{url.query}").status_code == 303
    elif reply:
        body = {"key": "1", "total": row.amount, "version": 0, "handler": row.handler}
        body |= {"email": row.prompt["email"], **reply}
        response = client.post(f"{row.path}/{row.prompt['step']}/card", body, "application/json")
        assert response.json() == {"url": row.path, "error": ""}


def pass_challenge(url):
    """Return the URL to which the simulated bank sends the buyer."""
    with urllib3.PoolManager(retries=False, timeout=30) as pool:
        response = pool.request("POST", url, fields={"result": "complete"}, encode_multipart=False)
    return response.headers["Location"]


def assert_left_no_trace(shop):
    shop.catch_up()
    now = datetime.now(UTC)
    discrepancies = reconcile_provider(
        merchant=Merchant.objects.get(id=shop.id),
        handler=shop.handler,
        begin=now - timedelta(minutes=5),
        end=now + timedelta(minutes=1),
        actor="system:test",
        counts=ReconciliationCounts(),
    )
    assert list(discrepancies) == []
    for model in (Finding, Operation, OrphanCharge, OrphanPayout):
        assert not model.objects.filter(merchant=shop.id).exists(), model
    assert not ProviderEvent.objects.filter(merchant=shop.id, processed_at=None).exists()


@dataclass
class Reversal:
    """Make a simulator contradict a probe, by rewriting the requests that match `on`."""

    probe: str
    on: str = ""  # searched in "METHOD /path?query body"
    request: tuple | None = None  # a pattern and its replacement, in the body
    response: tuple | None = None
    status: int | None = None
    without_header: str = ""
    prepare: Callable | None = None  # takes the shop, to set a simulator's option or fault
    verdict: str = "differs"

    def __str__(self):
        return self.probe

    def assert_noticed(self, shop, **options):
        if self.prepare:
            self.prepare(shop)
        with self.applied() as changes:
            report = probe(shop, f"--only={self.probe}", **options)
        assert self.prepare or any(changes), f"Nothing was reversed.\n{report.output}"
        assert report.verdicts[self.probe] == self.verdict, report.output
        return report

    @contextmanager
    def applied(self):
        send, changes = POOLS["http"].urlopen, []

        def rewrite(rule, text):
            changed = re.sub(*rule, text, flags=re.DOTALL) if rule else text
            changes.append(changed != text)
            return changed.encode()

        def urlopen(pool, method, url, body=None, headers=None, **options):
            text = body.decode() if isinstance(body, bytes) else body or ""
            if not re.search(self.on, f"{method} {url} {text}", re.DOTALL):
                return send(pool, method, url, body, headers, **options)
            headers = urllib3.HTTPHeaderDict(headers)
            headers.discard("Content-Length")
            changes.append(headers.pop(self.without_header, None))
            real = send(pool, method, url, rewrite(self.request, text) or None, headers, **options)
            content = rewrite(self.response, real.data.decode())
            real.headers.discard("Content-Length")
            changes.append(self.status not in (None, real.status))
            status = self.status or real.status
            return urllib3.HTTPResponse(
                BytesIO(content), real.headers, status, preload_content=False
            )

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(POOLS["http"], "urlopen", urlopen)
            yield changes
