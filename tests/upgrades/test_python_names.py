"""Each release's modules, classes, functions, constants and arguments still exist."""

from pathlib import Path

import pytest

from tests.upgrades.python_names import breaks, documented_in
from tests.upgrades.releases import ROOT


def known_breaks(release):
    path = Path(__file__).with_name(f"removed_since_{release.version}.txt")
    lines = path.read_text().splitlines() if path.exists() else []
    for module, *names in (line.split() for line in lines if not line.startswith("#")):
        yield from [f"{module}:{name}" for name in names] or [module]


@pytest.mark.timeout(600)
def test_python_names_still_resolve(release, old):
    broken = set(breaks(old.python_names))

    assert old.python_names
    assert broken == set(known_breaks(release)), "see orders/aliases.py"


def test_only_documented_names_of_later_releases_are_public():
    public = {
        "orders.handlers.base:Handler.vault",
        "orders.handlers.issuing:AdjustableLimits.set_limits",
        "orders.stores.base:OrderNotes",
        "orders.stores.records",
    }
    internal = {"orders.buyers.budgets", "orders.stores.base:Unlisted", "sarvex.dev.run:main"}

    assert set(filter(documented_in(ROOT), public | internal)) == public
