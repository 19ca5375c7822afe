"""A separate installation with a web server, a worker and beat."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from sarvex.dev import servers
from tests.metrics.scrapes import TOKEN, Scrape, scrape
from tests.orders.api.conftest import shared_shop
from tests.support.database.databases import own_database
from tests.support.deployment.processes import api_bases, running, web_process

__all__ = ["shared_shop"]

CELERY = [str(Path(sys.executable).parent / "celery"), "-A", "sarvex", "--skip-checks"]


@dataclass(frozen=True)
class Installation:
    """A running installation's URL and home folder."""

    url: str
    home: Path

    def scrape(self) -> Scrape:
        return scrape(self.url)


@pytest.fixture(scope="module")
def installation(
    stripe_url: str, tmp_path_factory: pytest.TempPathFactory, worker_id: str
) -> Iterator[Installation]:
    folder = tmp_path_factory.mktemp("installation")
    with installed(folder, name=f"sarvex_installation_{worker_id}", stripe=stripe_url) as instance:
        yield instance


@contextmanager
def installed(folder: Path, *, name: str, stripe: str, **env: str) -> Iterator[Installation]:
    """Run an installation with its own database and Redis."""
    home = Path(os.environ["SARVEX_HOME"]) / name
    home.mkdir(exist_ok=True)
    with ExitStack() as stack:
        database_url = stack.enter_context(own_database(name))
        redis_url = servers.start(home, kept=False, database=False).redis_url
        stack.callback(servers.stop, home)
        env = {
            "SARVEX_HOME": str(folder),
            "REDIS_URL": redis_url,
            "SARVEX_METRICS_TOKEN": TOKEN,
            **env,
        }
        web = web_process(folder, database=name, stripe=stripe, workers=2, **env)
        url = stack.enter_context(web)
        env |= {"DATABASE_URL": database_url, **api_bases(stripe)}
        for name, command in {
            "worker": [*CELERY, "worker", "--concurrency", "2"],
            "beat": [*CELERY, "beat", "--schedule", str(folder / "beat")],
            "webhooks": [sys.executable, "manage.py", "deliver_webhooks", "--skip-checks"],
        }.items():
            log = folder / f"{name}.log"
            stack.enter_context(running(command, url=f"{url}/healthz", log=log, env=env))
        yield Installation(url, folder)
