"""One stack whose processes die on request, for all crash tests of a process."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.crashes.stack import DURATIONS, CrashStack, own_stack
from tests.support.deployment.processes import LONG_DATABASE_WAITS


@pytest.fixture(scope="package")
def stack(
    database: str, stripe_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[CrashStack]:
    """Run web, worker and beat with crash points."""
    folder = tmp_path_factory.mktemp("crashes")
    name, durations = f"{database}_crashes", DURATIONS | LONG_DATABASE_WAITS
    with own_stack(name, folder, stripe=stripe_url, durations=durations) as running:
        yield running
