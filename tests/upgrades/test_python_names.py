"""Each release's modules, classes, functions, constants and arguments still exist."""

from pathlib import Path

from tests.upgrades.python_names import breaks


def known_breaks(release):
    path = Path(__file__).with_name(f"removed_since_{release.version}.txt")
    lines = path.read_text().splitlines() if path.exists() else []
    for module, *names in (line.split() for line in lines if not line.startswith("#")):
        yield from [f"{module}:{name}" for name in names] or [module]


def test_python_names_still_resolve(release, release_tree):
    assert set(breaks(release_tree)) == set(known_breaks(release)), "see orders/aliases.py"
