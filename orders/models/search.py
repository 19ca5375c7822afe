"""The dictionary of buyers' names for spelling suggestions."""

from __future__ import annotations

from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import GinIndex
from django.db import models

from orders.search_words import LONGEST


class NameWord(models.Model):
    """A word of some buyer's name, by which a misspelt one is recognised.

    `neighbours` are the word and what is left of it without each of its letters.
    """

    word = models.CharField(primary_key=True, max_length=LONGEST)
    neighbours = ArrayField(models.CharField(max_length=LONGEST))

    class Meta:
        indexes = [GinIndex(fields=["neighbours"], name="names_by_neighbours")]

    def __str__(self) -> str:
        return self.word
