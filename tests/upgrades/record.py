"""Regenerate `recorded/` from the git history, after a release or a change to a scenario:

    .venv/bin/python -m pytest tests/upgrades/record.py

Add `-k 0.4.0` for one release. Other test runs do not collect this file.
"""

from datetime import UTC, datetime

import pytest

from tests.upgrades import archives
from tests.upgrades.environment import environment_at
from tests.upgrades.recording import Recording
from tests.upgrades.stored_data import new_database

# Long ago, so that a test that depends on the data's real age fails at once. No date changes for
# hours afterwards, in UTC or for the merchants.
START = datetime(2025, 6, 10, 2, tzinfo=UTC)


@pytest.mark.timeout(900)
def test_record(release, installation_of, interface, tmp_path):
    sarvex, journal = installation_of(release), tmp_path / "sandbox.json"
    with environment_at(START.timestamp(), journal) as environment, new_database() as database:
        sarvex.migrate(database, environment=environment)
        recording = Recording(sarvex, database, environment, release=release, current=interface)
        archives.save(release, recording, journal)
