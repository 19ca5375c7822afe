"""Each intended purchase is charged once, even if the buyer or an assistant forgets it.

`SARVEX_SEEDS` selects the histories, as in `test_histories.py`.
"""

from datetime import timedelta

import pytest

from tests.adversarial.errands.history import History
from tests.adversarial.test_histories import seeds
from tests.orders.api.oauth.flows import ISSUER

STEPS = 20


@pytest.mark.sample("1")
@pytest.mark.parametrize("seed", seeds(quick=5))
def test_each_purchase_is_paid_once_to_its_address_within_budget(
    stripe, advance_clock, settings, seed
):
    settings.SENDS_MAIL, settings.SARVEX_URL, settings.SARVEX_OAUTH_CLIENT_LIMIT = True, ISSUER, 0
    settings.SARVEX_DUPLICATE_WAIT = timedelta(milliseconds=10)
    history = History(seed, stripe, advance_clock)
    try:
        history.play(STEPS)
        history.finish()
    except Exception as error:
        error.add_note("\n".join([f"SARVEX_SEEDS={seed}:", *history.log]))
        raise
