"""A card's spending controls (https://docs.stripe.com/issuing/controls/spending-controls)."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from ..accounts import Account
from ..errors import invalid
from ..forms import Form, exclusive, many, one_of, positive, qualified, required
from ..rendering import Document
from .records import Authorization, IssuedCard

SUBJECTS = ("card_presences", "categories", "merchant_countries")
LISTS = tuple(f"{rule}_{subject}" for rule in ("allowed", "blocked") for subject in SUBJECTS)
INTERVALS = ("per_authorization", "daily", "weekly", "monthly", "yearly", "all_time")
# Applies to a card that is created without limits.
DEFAULT_LIMIT = {"amount": 50_000, "categories": [], "interval": "daily"}
# Applies to each authorization, whatever the card's limits.
MAX_USD = 1_000_000


def parse(form: Form, currency: str, current: Document | None = None) -> Document:
    """Return a card's controls, updated with the request's fields."""
    params = qualified(form, "spending_controls", (*LISTS, "spending_limits"))
    controls = dict(current or {**dict.fromkeys(LISTS), "spending_limits": [DEFAULT_LIMIT]})
    for subject in SUBJECTS:
        exclusive(
            params, f"spending_controls[allowed_{subject}]", f"spending_controls[blocked_{subject}]"
        )
    for name in LISTS:
        if (param := f"spending_controls[{name}]") in params:
            controls[name] = many(params, param) or None
    if (param := "spending_controls[spending_limits]") in params:
        limits = params[param] or {}
        if not isinstance(limits, dict):
            raise invalid(f"Invalid array: {param}", param=param)
        controls["spending_limits"] = [
            _limit(f"{param}[{index}]", limit) for index, limit in limits.items()
        ]
    return {**controls, "spending_limits_currency": currency}


def _limit(param: str, value: object) -> Document:
    limit = qualified({param: value}, param, ("amount", "categories", "interval"))
    required(limit, f"{param}[interval]")
    return {
        "amount": positive(limit, f"{param}[amount]"),
        "categories": many(limit, f"{param}[categories]"),
        "interval": one_of(limit, f"{param}[interval]", INTERVALS),
    }


def permit(account: Account, card: IssuedCard, authorization: Authorization, amount: int) -> bool:
    """Return whether the controls allow `amount` more. Undecided requests do not count."""
    controls, merchant = card.spending_controls, authorization.merchant_data
    values = (authorization.card_presence, merchant["category"], merchant["country"])
    for subject, value in zip(SUBJECTS, values, strict=True):
        allowed, blocked = controls[f"allowed_{subject}"], controls[f"blocked_{subject}"]
        if (allowed and value not in allowed) or (blocked and value in blocked):
            return False
    if card.currency == "usd" and authorization.amount + amount > MAX_USD:
        return False
    return all(
        _spent(account, authorization, limit) + amount <= limit["amount"]
        for limit in controls["spending_limits"]
        if _covers(limit, merchant)
    )


def _covers(limit: Document, merchant: Document) -> bool:
    return not limit["categories"] or merchant["category"] in limit["categories"]


def _spent(account: Account, authorization: Authorization, limit: Document) -> int:
    """Count strictly where Stripe documents nothing: no refunds, and captures on their own date."""
    if limit["interval"] == "per_authorization":
        return authorization.amount
    start = _period_start(limit["interval"], account.clock.now())
    return sum(
        record.held if isinstance(record, Authorization) else max(0, -record.amount)
        for record in account.activity_of(authorization.card)
        if record.created >= start and _covers(limit, record.merchant_data)
    )


def _period_start(interval: str, now: int) -> float:
    today = datetime.fromtimestamp(now - now % 86400, UTC)
    starts = {
        "daily": today,
        "weekly": today - timedelta(days=today.isoweekday() % 7),  # Sunday
        "monthly": today.replace(day=1),
        "yearly": today.replace(month=1, day=1),
    }
    return starts[interval].timestamp() if interval in starts else 0
