"""Verify an email address with an emailed code. The first sign-in creates the buyer."""

from __future__ import annotations

import secrets
from dataclasses import dataclass
from datetime import datetime, timedelta

from django.db import transaction
from django.db.models import F, Q, QuerySet
from django.utils.crypto import constant_time_compare, salted_hmac

from orders.buyers import sign_in_limits
from orders.core import locks
from orders.mails.account_mails import queue_sign_in_code
from orders.models import Buyer, Merchant, SignInCode

DIGITS = 8
LIFETIME = timedelta(minutes=10)
MAX_GUESSES = 5
DOUBLE_CLICK = timedelta(seconds=10)
# Anyone can type an address, so the request is not attributed to a buyer.
REQUESTER = "system:buyer-sign-in"


@dataclass(frozen=True, slots=True, kw_only=True)
class Requester:
    browser: str  # the secret in its cookie
    ip_address: str
    is_known: bool  # it has signed in with this email address before


class TooManyCodes(Exception):
    def __init__(self, wait: timedelta) -> None:
        self.wait = wait


class WrongCode(Exception):
    """The browser can guess again."""


class NoLiveCode(Exception):
    """The browser's codes have expired, have been used or allow no more guesses."""


class NoNewAccounts(Exception):
    """The code was right, but the merchant has stopped accepting buyers."""


@transaction.atomic(durable=True)
def request_code(merchant: Merchant, email: str, requester: Requester, *, now: datetime) -> bool:
    """Mail a code to a canonical address. Return whether new buyers get one too.

    If they do not, their code is stored but not sent, so that no later response reveals them.

    Raises:
        TooManyCodes: whether or not there is such a buyer.
    """
    locks.named(f"sign-in:{merchant.id}")
    is_open = merchant.accepts_buyers
    is_open = is_open and not sign_in_limits.is_merchant_over_limit(merchant.id, now=now)
    live = _live_codes(merchant.id, email, requester.browser, now=now)
    if live.filter(used_at=None, created_at__gt=now - DOUBLE_CLICK).exists():
        return is_open
    client = sign_in_limits.KNOWN_BROWSER if requester.is_known else _hash(requester.ip_address)
    if wait := sign_in_limits.wait_before_sending(merchant.id, email, client=client, now=now):
        raise TooManyCodes(wait)
    code = f"{secrets.randbelow(10**DIGITS):0{DIGITS}}"
    SignInCode.objects.create(
        merchant=merchant,
        email=email,
        digest=_hash(requester.browser, code),
        browser=_hash(requester.browser),
        client=client,
        created_at=now,
    )
    with transaction.atomic():
        # Queued for everyone and then undone, so that the response takes as long either way.
        queue_sign_in_code(merchant, email, code=code, valid_for=LIFETIME, actor=REQUESTER)
        transaction.set_rollback(not (is_open or merchant.buyers.filter(email=email).exists()))
    return is_open


def last_requested_email(merchant_id: str, *, browser: str, now: datetime) -> str:
    """Return the address for which the browser has requested a code and not signed in, or ""."""
    codes = SignInCode.objects.filter(merchant=merchant_id, browser=_hash(browser), used_at=None)
    code = codes.filter(created_at__gt=now - sign_in_limits.HOUR).order_by("created_at").last()
    return code.email if code else ""


def enter_code(merchant: Merchant, email: str, code: str, *, browser: str, now: datetime) -> Buyer:
    """Accept any of the browser's live codes, because mails can arrive out of order.

    Raises:
        WrongCode, NoLiveCode, NoNewAccounts
    """
    with transaction.atomic(durable=True):
        live = _live_codes(merchant.id, email, browser, now=now)
        rows = list(live.select_for_update().order_by("id"))
        codes = SignInCode.objects.filter(id__in=[row.id for row in rows])
        if any(constant_time_compare(row.digest, _hash(browser, code)) for row in rows):
            codes.filter(used_at=None).update(used_at=now)
            return _buyer(merchant, email)
        codes.update(guesses=F("guesses") + 1)
    raise WrongCode if any(row.guesses + 1 < MAX_GUESSES for row in rows) else NoLiveCode


def prune_codes(*, now: datetime) -> None:
    """Delete the codes that no limit counts any more."""
    SignInCode.objects.filter(created_at__lte=now - sign_in_limits.DAY).delete()


def _buyer(merchant: Merchant, email: str) -> Buyer:
    if not (merchant.accepts_buyers or merchant.buyers.filter(email=email).exists()):
        raise NoNewAccounts
    return merchant.buyers.get_or_create(email=email)[0]


def _live_codes(
    merchant_id: str, email: str, browser: str, *, now: datetime
) -> QuerySet[SignInCode]:
    """A code outlives its use briefly: a second click discards the first one's session cookie."""
    codes = SignInCode.objects.filter(merchant=merchant_id, email=email, browser=_hash(browser))
    codes = codes.filter(Q(used_at=None) | Q(used_at__gt=now - DOUBLE_CLICK))
    return codes.filter(guesses__lt=MAX_GUESSES, created_at__gt=now - LIFETIME)


def _hash(*values: str) -> str:
    return salted_hmac("sarvex.sign-in-code", " ".join(values), algorithm="sha256").hexdigest()
