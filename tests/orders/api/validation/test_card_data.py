"""Raw card data never reaches the database."""

import pytest

from orders.api.validation.card_data import has_card_data
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    "token",
    [
        "4111111111111111",
        "4111-1111-1111-1111",
        '{"type": "scheme", "number": "4111 1111 1111 1111"}',
        '{"card": {"cardNumber": 5555555555554444}}',
        '{"storedPaymentMethodId": "M5N7TQ4TG5PFWR50", "cvc": "737"}',
    ],
)
def test_is_rejected_before_anything_is_stored(acme, token):
    response = acme.complete(acme.checkout(), new_key(), token)

    assert (response.status, list(response.json()["errors"])) == (400, ["payment.token"])
    assert acme.operations() == []


@pytest.mark.parametrize(
    "token",
    [
        "pm_card_visa",
        "8415995487234100",
        "5O190127TN364715T",
        '{"encryptedCardNumber": "test_4111111111111111", "encryptedSecurityCode": "test_737"}',
    ],
)
def test_is_not_seen_in_real_tokens(token):
    assert not has_card_data(token)
