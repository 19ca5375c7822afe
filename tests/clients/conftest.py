import pytest

from sarvex_sdk import retries, transport
from tests.clients.wires import Clock


@pytest.fixture
def clock(monkeypatch):
    clock = Clock()
    monkeypatch.setattr(retries, "time", clock)
    monkeypatch.setattr(transport, "time", clock)
    return clock
