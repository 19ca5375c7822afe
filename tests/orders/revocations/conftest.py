import pytest

from orders.api import authentication
from orders.api.protocols import caches
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.database.cleaning import Snapshot
from tests.support.database.databases import forget_database, switch_timeline
from tests.support.database.restores import after_restore, close_all


class Backup(Snapshot):
    def __init__(self):
        forget_database()
        super().__init__()

    def load(self):
        self.restore()
        switch_timeline()
        close_all()

    def recover(self, *options):
        """Restore the backup, and return the output of `after_restore`."""
        self.load()
        output, error = after_restore(*options)
        assert not error, output
        authentication.clear_cache()
        caches.clear_all()
        return output


@pytest.fixture(scope="module")
def no_rows(alone):
    return Snapshot()


@pytest.fixture
def log_folder(no_rows, settings, tmp_path):
    """Start with an empty database and log, because `after_restore` reads all of both."""
    no_rows.restore()
    settings.SARVEX_REVOCATION_DIR = tmp_path / "revocations"
    return settings.SARVEX_REVOCATION_DIR


@pytest.fixture
def assistant(log_folder, acme):
    return Assistant.of(stocked(acme))
