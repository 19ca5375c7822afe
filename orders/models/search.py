"""The dictionaries of buyers' names and products' words, for spelling suggestions."""

from __future__ import annotations

from django.contrib.postgres.fields import ArrayField
from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.search import SearchVectorField
from django.db import models

from orders.search_words import MAX_WORD_LENGTH


class NameWord(models.Model):
    """A word from a buyer's name, used to match misspellings.

    `neighbours` holds the word and each variant with one letter deleted.
    """

    word = models.CharField(primary_key=True, max_length=MAX_WORD_LENGTH)
    neighbours = ArrayField(models.CharField(max_length=MAX_WORD_LENGTH))

    class Meta:
        indexes = [GinIndex(fields=["neighbours"], name="names_by_neighbours")]

    def __str__(self) -> str:
        return self.word


class ProductWord(models.Model):
    """A word that a merchant's products have or had, outside their descriptions.

    Triggers add the words. They are not unique, so that two imports never wait for each other.
    """

    id = models.BigAutoField(primary_key=True)
    merchant_id = models.TextField(db_collation="C")
    word = models.TextField(db_collation="C")
    # Those of `__word__` without accents, and `=merchant`. Indexing them needs no extension.
    trigrams = SearchVectorField()

    class Meta:
        default_permissions = ()
        indexes = [
            models.Index(fields=["word", "merchant_id"], name="product_words_by_word"),
            GinIndex(
                fields=["trigrams"], name="product_words_by_trigrams", gin_pending_list_limit=128
            ),
        ]

    def __str__(self) -> str:
        return self.word
