"""Distribute whole test files across processes, slowest first.

A file's tests share servers and seeded data, which are then set up only once. A slow file that
started last would leave the other core idle.
"""

from __future__ import annotations

import pytest
from xdist.remote import Producer
from xdist.scheduler import LoadScopeScheduling

# Slowest first. Other files follow in collection order.
SLOWEST = (
    "tests/journeys/",
    "tests/crashes/",
    "tests/upgrades/",
    "tests/wheel/",
    "tests/failover/",
    "tests/frameworks/",
    "tests/dev/",
    "tests/metrics/",
    "tests/adversarial/",
    "tests/orders/payments/test_payment_migrations.py",
    "tests/orders/ui/",
    "tests/orders/admin/",
)
# Each group runs in one process, because it shares a slow fixture.
TOGETHER = (
    ("tests/upgrades/",),
    ("tests/wheel/",),
    ("tests/journeys/",),
    ("tests/dev/test_run.py", "tests/dev/test_manage.py"),
    tuple(
        f"tests/crashes/test_{name}.py"
        for name in ("matrix", "harness", "back_office", "order_pages", "crashtest", "last_items")
    ),
)


class WholeFiles(LoadScopeScheduling):  # type: ignore[misc]
    """Schedules whole files in collection order."""

    def __init__(self, config: pytest.Config, log: Producer) -> None:
        config.option.loadscopereorder = False  # xdist would sort by test count, not duration
        super().__init__(config, log)

    def _split_scope(self, nodeid: str) -> str:
        path = nodeid.partition("::")[0]
        return next((group[0] for group in TOGETHER if path.startswith(group)), path)


def longest_first(items: list[pytest.Item]) -> list[pytest.Item]:
    """Return the tests in scheduling order."""

    def rank(item: pytest.Item) -> int:
        ranks = [number for number, path in enumerate(SLOWEST) if item.nodeid.startswith(path)]
        return ranks[0] if ranks else len(SLOWEST)

    return sorted(items, key=rank)
