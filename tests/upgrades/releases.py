"""The releases that Sarvex upgrades from. After adding one to `RELEASES`, run `record.py`."""

from __future__ import annotations

import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.support.runner.proof import IS_FULL

ROOT = Path(__file__).resolve().parents[2]
# In a release's tree, this links to the packages that it needs in place of the current ones.
PACKAGES = ".packages"


@dataclass(frozen=True)
class Release:
    version: str
    commit: str
    stored_format: int

    @property
    def has_agent_features(self) -> bool:
        """Whether it has mandates, stores, agent protocols and providers other than Stripe."""
        return self.stored_format >= 3

    @property
    def has_buyer_features(self) -> bool:
        """Whether it has OAuth, budgets, parcels and refunds by item."""
        return self.stored_format >= 4

    @property
    def has_eu_features(self) -> bool:
        """Whether it has withdrawals, tax classes, assigned refunds and refunds from stores."""
        return self.stored_format >= 5

    @property
    def has_counter_features(self) -> bool:
        """Whether it has payment links, exchanges, cash refunds and recovered orders."""
        return self.stored_format >= 6

    @property
    def is_live(self) -> bool:
        """Whether this test run executes its code, and repeats every case for it."""
        return IS_FULL or self == RELEASES[-1]

    @property
    def archive(self) -> Path:
        return Path(__file__).with_name("recorded") / f"{self.version}.json.xz"

    def extract(self, folder: Path) -> Path:
        """Write the release's tree from this clone's history into `folder`, and return it."""
        archive = subprocess.run(
            ["git", "archive", self.commit, ":!docs/images", ":!tests"],
            cwd=ROOT,
            capture_output=True,
        )
        if archive.returncode:
            pytest.fail(
                f"The upgrade test needs commit {self.commit} (version {self.version}). In a "
                f"shallow clone, run `git fetch --unshallow`.\n{archive.stderr.decode()}",
                pytrace=False,
            )
        subprocess.run(["tar", "-x"], input=archive.stdout, cwd=folder, check=True)
        packages = Path(sys.prefix, "releases")
        assert packages.is_dir(), "run `make test-system` once: it installs the releases' packages"
        (folder / PACKAGES).symlink_to(packages)
        return folder


RELEASES = (
    Release("0.1.0", "2a2f3ab", stored_format=1),
    Release("0.2.0", "71603a1", stored_format=2),
    Release("0.3.0", "490129ab", stored_format=3),
    Release("0.4.0", "1bece316", stored_format=4),
    Release("0.5.0", "0d5a07ec", stored_format=5),
    Release("0.6.0", "b5364176", stored_format=6),
)


def only_releases(condition):
    """Mark a test to run for the releases that meet the condition."""
    releases = list(filter(condition, RELEASES))
    return pytest.mark.parametrize(
        "release", releases, indirect=True, scope="session", ids=lambda release: release.version
    )
