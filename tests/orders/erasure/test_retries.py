"""A retry reads its stored response before an erasure, and caches it afterwards."""

from idempotency import replay_cache
from tests.orders.erasure.scans import erase
from tests.restores import bought

EMAIL = "racing@example.com"


def test_a_racing_retry_does_not_bring_the_buyer_back(acme, monkeypatch):
    keep = replay_cache.keep

    def erase_first(**entry):
        monkeypatch.setattr(replay_cache, "keep", keep)
        erase(acme.id, f"--email={EMAIL}", "--force", "--yes")
        keep(**entry)

    monkeypatch.setattr(replay_cache, "keep", lambda **_: None)
    checkout, key, _ = bought(acme, buyer={"email": EMAIL})
    monkeypatch.setattr(replay_cache, "keep", erase_first)
    assert EMAIL in acme.complete(checkout, key).content.decode()

    retry = acme.complete(checkout, key)

    assert retry.replayed
    assert EMAIL not in retry.content.decode()
