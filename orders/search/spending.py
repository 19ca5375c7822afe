"""Find mandates, cards, beneficiaries, payouts and confirmation intents.

A text that matches none of them costs one query.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from django.db.models import Q

from orders.base.id_formats import SPENDING_ID, looks_like_an_id
from orders.models import Beneficiary, Card, CardAuthorization, ConfirmationIntent, Mandate, Payout
from orders.search.lookups import IdMatches
from orders.search.merchant_scope import Merchants, owned_by, probing

Spending = Mandate | Card | Beneficiary | Payout | ConfirmationIntent
MODELS: dict[str, type[Spending]] = {
    "mnd": Mandate,
    "crd": Card,
    "ben": Beneficiary,
    "pyt": Payout,
    "ci": ConfirmationIntent,
}
LAST_FOUR = re.compile(r"(?:[•*.]+ ?)?([0-9]{4})")
MAX_MATCHES = 50  # of each type
MIN_NAME_LENGTH = 3


def spending_matches(text: str, named: IdMatches, *, merchants: Merchants) -> list[Spending]:
    """Return these merchants' matching objects, by type and then newest first.

    `named` holds the rows that match the text as an id or key. Their subjects match too.
    """
    ids = {text, *_subjects(named)}
    if not SPENDING_ID.fullmatch(text):
        ids.update(_ids_by_text(text, merchants))
    ids = set(filter(SPENDING_ID.fullmatch, ids))
    matches: list[Spending] = []
    for prefix, model in MODELS.items():
        if own := [pk for pk in ids if pk.startswith(f"{prefix}_")]:
            rows = model.objects.filter(owned_by(merchants), id__in=own)
            matches += rows.order_by("-id")[:MAX_MATCHES]
    return matches


def _subjects(named: IdMatches) -> Iterable[str]:
    yield from (operation.subject_id for operation in named.operations)
    yield from (key.result_id or key.subject for key in named.keys if not key.operation_id)
    yield from (getattr(row, "subject", "") for row in named.others)  # an event's


def _ids_by_text(text: str, merchants: Merchants) -> Iterable[str]:
    spellings = sorted({text, text.lower(), text.upper()})
    beneficiaries = Q(destination__in=spellings)
    if len(text) >= MIN_NAME_LENGTH and not looks_like_an_id(text):
        beneficiaries |= Q(name__icontains=text)
    agents = sorted({*spellings, text.removeprefix("agent:")})
    conditions: list[tuple[type[Spending], Q]] = [
        (Mandate, Q(agent__in=agents) & probing(merchants)),
        (Beneficiary, beneficiaries),
        (Payout, Q(reference__in=spellings)),
    ]
    if digits := LAST_FOUR.fullmatch(text):
        conditions.append((Card, Q(last4=digits[1]) & probing(merchants)))
    if text.startswith(("iauth_", "ipi_", "cau_")):
        authorizations = CardAuthorization.objects.filter(Q(reference=text) | Q(id=text))
        conditions.append((Card, Q(id__in=authorizations.values("card"))))
    if text.startswith("ipi_"):
        conditions.append((Card, Q(transactions__reference=text)))
    first, *others = (
        model.objects.filter(condition, owned_by(merchants))
        .order_by("-id")
        .values_list("id", flat=True)[:MAX_MATCHES]
        for model, condition in conditions
    )
    return first.union(*others, all=True)
