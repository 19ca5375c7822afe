"""ConfirmationTokens, which carry the Payment Element's entries to one payment intent."""

from __future__ import annotations

from .calls import Call
from .errors import state_error
from .forms import non_empty
from .records import ConfirmationToken, PaymentIntent

PARAM = "confirmation_token"
LIFETIME = 12 * 3600


def requested(call: Call, intent: PaymentIntent) -> ConfirmationToken | None:
    """Return the request's token, if any, after checking that it can confirm the intent."""
    token_id = non_empty(call.form, PARAM)
    if token_id is None:
        return None
    token = call.account.confirmation_tokens.require(PARAM, token_id, param=PARAM, status=400)
    # Stripe publishes no error codes for these.
    if token.payment_intent is not None:
        raise state_error(f"The ConfirmationToken {token.id} has already been used.", param=PARAM)
    if call.now >= token.expires_at:
        raise state_error(f"The ConfirmationToken {token.id} has expired.", param=PARAM)
    if token.setup_future_usage != intent.setup_future_usage:
        raise state_error(
            f"The provided setup_future_usage ({intent.setup_future_usage or 'null'}) does not "
            f"match the expected setup_future_usage ({token.setup_future_usage or 'null'})."
        )
    if not set(token.allowed_types.split()) <= set(intent.allowed_payment_method_types or ()):
        raise state_error("The provided payment method types do not match the expected ones.")
    return token
