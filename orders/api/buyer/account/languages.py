"""Choose the language of the account's pages, and remember it for the buyer's emails."""

from __future__ import annotations

import re
from urllib.parse import parse_qs

from django.http import HttpRequest
from django.utils import translation

from orders.api.buyer.languages import browser_locale
from orders.base.emails import is_same_email
from orders.base.locales import active_locale, first_locale
from orders.core.buyers.buyer_links import ID_PREFIX
from orders.core.buyers.connection_buyers import buyer_id_of
from orders.models import Buyer, CheckoutSession, Merchant

CHECKOUT_PATH = re.compile(rf"/buyer/(?:pay/)?(?:{ID_PREFIX})?([0-9A-Za-z]+)")


def choose_account_language(
    request: HttpRequest, merchant: Merchant | None, buyer: Buyer | None = None
) -> None:
    """A sign-in has the language of the checkout or consent page that it returns to.

    Given the buyer, another person's checkout does not count.
    """
    path, _, query = (request.GET.get("next") or request.get_full_path()).partition("?")
    tags = parse_qs(query).get("ui_locales", [""])[0].split()
    if merchant and (match := CHECKOUT_PATH.match(path)):
        checkouts = CheckoutSession.objects.filter(merchant=merchant, id=ID_PREFIX + match[1])
        tags += [each.locale for each in checkouts if buyer is None or _is_own(each, buyer)]
    tags += [browser_locale(request), *(row.locale for row in (buyer, merchant) if row)]
    translation.activate(first_locale(*tags).lower())


def remember_language(buyer: Buyer) -> None:
    if buyer.locale != (locale := active_locale()):
        Buyer.objects.filter(id=buyer.id).exclude(email="").update(locale=locale)


def _is_own(checkout: CheckoutSession, buyer: Buyer) -> bool:
    is_owner = buyer_id_of((checkout.pricing or {}).get("agent", "")) in ("", buyer.id)
    return is_owner and is_same_email(checkout.buyer.get("email", buyer.email), buyer.email)
