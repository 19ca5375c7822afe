import pytest

from tests.orders.revocations.conftest import log_folder as log_folder
from tests.orders.revocations.conftest import no_rows as no_rows


@pytest.fixture(autouse=True)
def sends_mail(log_folder, settings):
    """Queue emails, and leave them unsent."""
    settings.SENDS_MAIL, settings.OUTBOX_APART = True, ["mail.queued"]
