import pytest
from django.conf import settings

from tests.orders.mails.conftest import mails  # noqa: F401
from tests.support.buyers.budgets import Assistant, stocked


@pytest.fixture(autouse=True)
def queues_mail(monkeypatch):
    """Queue emails without sending them, unless the test has the `mails` fixture."""
    monkeypatch.setattr(settings, "SENDS_MAIL", True)
    monkeypatch.setattr(settings, "OUTBOX_APART", ["mail.due", "mail.queued"])


@pytest.fixture
def assistant(acme):
    return Assistant.of(stocked(acme))
