"""The buyer search expression that preceded the `search` column. Only migrations use it."""

from __future__ import annotations

from django.contrib.postgres.search import SearchVectorField
from django.db.models import Field, Func

# Everything in ASCII that is neither a letter nor a digit. Other scripts have no word boundaries
# that every locale agrees on, so their characters are all parts of words.
_BETWEEN_WORDS = r"[\x01-\x2f\x3a-\x40\x5b-\x60\x7b-\x7f]+"
# The maximum length of a name plus an email address. A term of that length still fits an index.
LONGEST = 460


class BuyerWords(Func):
    """The words of the buyer's name and email in lower case, as a text search vector."""

    template = (
        "(array_to_tsvector(array_remove(regexp_split_to_array(lower(left("
        "coalesce(%(expressions)s ->> 'name', '') || ' ' || coalesce(%(expressions)s ->> 'email',"
        rf" ''), {LONGEST})), '{_BETWEEN_WORDS}'), '')))"
    )
    output_field: Field = SearchVectorField()  # type: ignore[type-arg]
