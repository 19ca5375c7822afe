"""The dictionary of buyers' names for spelling suggestions."""

from __future__ import annotations

from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import GinIndex
from django.db import models

from orders.search_words import LONGEST


class NameWord(models.Model):
    """A word from a buyer's name, used to match misspellings.

    `neighbours` holds the word and each variant with one letter deleted.
    """

    word = models.CharField(primary_key=True, max_length=LONGEST)
    neighbours = ArrayField(models.CharField(max_length=LONGEST))

    class Meta:
        indexes = [GinIndex(fields=["neighbours"], name="names_by_neighbours")]

    def __str__(self) -> str:
        return self.word
