"""Choose the best parts of a query that no product matches in full."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import combinations, islice

from orders.stores.matching.terms import Term

Part = tuple[Term, ...]

MAX_TERMS = 5  # each one doubles the parts to try
# The weights of "clock", "wall", "kitchen" and "red" in "red wall clock for the kitchen".
NOUN, MODIFIER, CONTEXT, DETAIL = 7, 4, 2, 1


def best_parts(
    keywords: Sequence[Term], details: Sequence[Term], has_match: Callable[[Part], bool]
) -> list[Part]:
    """Return the heaviest part that has a match, then its rivals of over half that weight.

    `keywords` starts with the likeliest noun. Every part has a keyword, because a colour or a
    number alone relates no product to the query.
    """
    if not any(has_match((term,)) for term in keywords):
        return []
    weights = {term: CONTEXT if term.is_context else MODIFIER for term in keywords}
    weights |= {keywords[0]: NOUN} | dict.fromkeys(details, DETAIL)
    terms = list(islice((term for term in weights if has_match((term,))), MAX_TERMS))
    scores = {
        part: sum(weights[term] for term in part)
        for size in range(len(terms))
        for part in combinations(terms, size + 1)
        if part[0] in keywords
    }
    best = next(filter(has_match, sorted(scores, key=lambda part: -scores[part])))
    rivals = [part for part in scores if scores[best] / 2 < scores[part] <= scores[best]]
    return [best, *(part for part in rivals if not set(part) <= set(best))]
