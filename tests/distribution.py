"""Which process runs which tests: files stay whole, and those that take longest come first.

A file's tests share servers and seeded data, which are made once that way; and a long file that
begins last would keep one core busy while the other has nothing left to do.
"""

from __future__ import annotations

import pytest
from xdist.remote import Producer
from xdist.scheduler import LoadScopeScheduling

# Folders and files, the longest first; all others follow as they were collected.
LONGEST = (
    "tests/journeys/",
    "tests/crashes/",
    "tests/upgrades/",
    "tests/wheel/",
    "tests/failover/",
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
    """Hands out files in the order of collection."""

    def __init__(self, config: pytest.Config, log: Producer) -> None:
        config.option.loadscopereorder = False  # by the number of tests, which says little
        super().__init__(config, log)

    def _split_scope(self, nodeid: str) -> str:
        path = nodeid.partition("::")[0]
        return next((group[0] for group in TOGETHER if path.startswith(group)), path)


def longest_first(items: list[pytest.Item]) -> list[pytest.Item]:
    """Return the tests in the order in which they are handed out."""

    def place(item: pytest.Item) -> int:
        found = [number for number, path in enumerate(LONGEST) if item.nodeid.startswith(path)]
        return found[0] if found else len(LONGEST)

    return sorted(items, key=place)
