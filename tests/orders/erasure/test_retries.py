"""A request reads the buyer before an erasure, and stores its response afterwards."""

import pytest

from idempotency import replay_cache
from orders.payments.retries import keys
from tests.orders.erasure.scans import erase
from tests.protocols.acp import Acp
from tests.protocols.ucp import stock_shop
from tests.support.database.restores import bought
from tests.support.shops.shop import new_key

EMAIL = "racing@example.com"


def test_a_racing_retry_does_not_bring_the_buyer_back(acme, monkeypatch):
    keep = replay_cache.put

    def erase_first(**entry):
        monkeypatch.setattr(replay_cache, "put", keep)
        erase(acme.id, f"--email={EMAIL}", "--force", "--yes")
        keep(**entry)

    monkeypatch.setattr(replay_cache, "put", lambda **_: None)
    checkout, key, _ = bought(acme, buyer={"email": EMAIL})
    monkeypatch.setattr(replay_cache, "put", erase_first)
    assert EMAIL in acme.complete(checkout, key).content.decode()

    retry = acme.complete(checkout, key)

    assert retry.replayed
    assert EMAIL not in retry.content.decode()


@pytest.mark.sample("pm_card_chargeDeclined")
@pytest.mark.slow
@pytest.mark.parametrize("card", ["pm_card_visa", "pm_card_chargeDeclined"])
def test_a_racing_completion_does_not_store_the_buyer(acme, monkeypatch, card):
    stock_shop(acme, ships=False)
    client, key, change_once = Acp(acme), new_key(), keys.change_once
    session_id = client.create(buyer={"email": EMAIL}).json()["id"]

    def erase_first(claim, *arguments, **options):
        if claim.route == "store_response":
            monkeypatch.setattr(keys, "change_once", change_once)
            erase(acme.id, f"--email={EMAIL}", "--force", "--yes")
        return change_once(claim, *arguments, **options)

    monkeypatch.setattr(keys, "change_once", erase_first)
    client.complete(session_id, card, key=key)

    retry = client.complete(session_id, card, key=key)

    assert (retry.status, retry.replayed) == (200, True)
    assert EMAIL not in retry.content.decode()
