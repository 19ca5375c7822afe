"""In every protocol, an unknown outcome is neither a decline nor a 5xx."""

from __future__ import annotations

from datetime import timedelta
from functools import partial

import pytest
from django.db import OperationalError, connection

from idempotency.models import IdempotencyRecord
from tests.protocols.buyers import BUYERS, DECLINED, PAID, PENDING
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product

pytestmark = pytest.mark.slow


@pytest.fixture(params=BUYERS)
def buyer(request, acme):
    add_product(acme)
    return BUYERS[request.param](acme)


@pytest.mark.sample("mcp")
def test_a_lost_response_is_pending_until_the_retry_finds_the_charge(acme, buyer):
    token = acme.token("drop_after", amount=3000)
    complete = partial(buyer.complete, buyer.open(), new_key(), token)

    assert [complete().meaning, complete().meaning] == [PENDING, PAID]
    assert acme.provider().summary().charges == 1


@pytest.mark.sample("ucp")
@pytest.mark.fast("ucp")
def test_a_database_that_fails_after_the_charge_leaves_it_pending(acme, buyer):
    complete = partial(buyer.complete, buyer.open(), new_key(), "pm_card_visa")

    def fail_once_charged(execute, *arguments):
        if acme.provider().summary().charges:
            raise OperationalError("server closed the connection unexpectedly")
        return execute(*arguments)

    with connection.execute_wrapper(fail_once_charged):
        assert complete().meaning == PENDING
    acme.let_time_pass(120)

    assert complete().meaning == PAID
    assert acme.provider().summary().charges == 1


def test_a_decline_is_reported_as_declined(acme, buyer):
    token = acme.token("decline", amount=3000)

    assert buyer.complete(buyer.open(), new_key(), token).meaning == DECLINED


@pytest.mark.parametrize(("protocol", "hours"), [("acp", 24), ("ucp", 48)])
def test_keys_last_as_long_as_the_protocol_requires(acme, settings, protocol, hours):
    settings.SARVEX_REPLAY_WINDOW = timedelta(hours=1)
    add_product(acme)
    buyer = BUYERS[protocol](acme)
    buyer.complete(buyer.open(), new_key(), "pm_card_visa")

    records = IdempotencyRecord.objects.filter(merchant=acme.id)
    windows = [record.expires_at - record.answered_at for record in records]
    assert windows == [timedelta(hours=hours)] * 3  # creation, completion and its stored response
