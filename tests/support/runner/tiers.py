"""A pytest plugin that selects tests by tier, and reports the tiers that a run left out.

The closest marker decides: on the parameter, the test, its class, or in the `pytestmark` of its
file or of a folder's `__init__.py`. A test without one is fast.
"""

from __future__ import annotations

import re
import runpy
from functools import cache

import pytest

from tests.support.runner import proof

TIERS = {
    "fast": "rules, the payment flow and one journey for each feature",
    "slow": "further cases, pages, races, crashes and restores",
    "system": "tests that need a browser, a proxy, git or other programs",
}
TARGETS = {"fast": "make test", "slow": "make test-slow", "system": "make test-system"}
FULL_PROOF = "full_proof"

_MARKER = re.compile(rf"pytest\.mark\.({'|'.join(TIERS)})\b")
_PYTESTMARK = re.compile(r"^pytestmark = .*(?:\n[ )\]].*)*", re.MULTILINE)


def pytest_addoption(parser):
    parser.addoption(
        "--tier",
        "--suite",
        action="append",
        choices=list(TIERS),
        help="run this tier; can be repeated, and is ignored when paths are given",
    )


def pytest_configure(config):
    for name, description in TIERS.items():
        config.addinivalue_line("markers", f"{name}: {description}")
    config.addinivalue_line("markers", f"{FULL_PROOF}: runs with SARVEX_PROOF=full only")


def pytest_report_header(config):
    return f"tiers: {', '.join(selected(config))}; proof: {proof.LEVEL}"


def pytest_ignore_collect(collection_path, config):
    """Skip the import of a file that has no test of the selected tiers."""
    if collection_path.match("test_*.py") and _tiers_in(collection_path).isdisjoint(
        selected(config)
    ):
        return True
    return None


def pytest_collectstart(collector):
    """Apply a folder's markers, such as a timeout. pytest ignores `pytestmark` in `__init__.py`."""
    if isinstance(collector, pytest.Package):
        markers = runpy.run_path(str(collector.path / "__init__.py")).get("pytestmark", [])
        for marker in markers if isinstance(markers, list) else [markers]:
            collector.add_marker(marker)


def pytest_collection_modifyitems(config, items):
    tiers, kept, left_out = selected(config), [], []
    for item in items:
        needs_full_proof = item.get_closest_marker(FULL_PROOF) and not proof.IS_FULL
        (kept if _tier_of(item) in tiers and not needs_full_proof else left_out).append(item)
    config.hook.pytest_deselected(items=left_out)
    items[:] = kept


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter, config):
    yield
    if config.option.file_or_dir:
        return
    left_out = {TARGETS[tier]: TIERS[tier] for tier in TIERS if tier not in selected(config)}
    hint = " (`make test-all` runs all three tiers)" if left_out else ""
    left_out["make conformance"] = "checks against the providers' and protocols' schemas"
    if not proof.IS_FULL:
        left_out["make proof"] = "the whole crash matrix, more repetitions and the longest tests"
    terminalreporter.line(f"\nLeft out{hint}:")
    for target, description in left_out.items():
        terminalreporter.line(f"  {target:18}{description}")


def selected(config):
    return list(TIERS) if config.option.file_or_dir else config.option.tier or list(TIERS)


def _tier_of(item):
    for node in item.iter_parents():
        for marker in reversed(node.own_markers):  # a parameter's markers come last
            if marker.name not in TIERS:
                continue
            # Otherwise no tier would run the test: its own tier skips the file.
            if marker.name not in _tiers_in(item.path):
                raise pytest.UsageError(f"{item.nodeid}: write its tier's marker in its own file")
            return marker.name
    return _default_tier(item.path)


@cache
def _tiers_in(path):
    return {_default_tier(path), *_MARKER.findall(path.read_text("utf-8"))}


@cache
def _default_tier(path):
    """Read the tier of a file or of its nearest marked folder, without importing them."""
    if not path.exists():
        return "fast"
    for assignment in _PYTESTMARK.findall(path.read_text("utf-8")):
        if marker := _MARKER.search(assignment):
            return marker[1]
    folder = path.parent.parent if path.name == "__init__.py" else path.parent
    return _default_tier(folder / "__init__.py")
