"""Count the rows that each of a preview's notes applies to."""

from __future__ import annotations

from collections import Counter, defaultdict

MAX_EXAMPLES = 5


class RowNotes:
    def __init__(self) -> None:
        self._counts: Counter[str] = Counter()
        self._examples: defaultdict[str, set[int]] = defaultdict(set)

    def add(self, subject: str, row: int) -> None:
        """`subject` names a kind of row in the plural, without a full stop."""
        self._counts[subject] += 1
        if self._counts[subject] <= MAX_EXAMPLES:
            self._examples[subject].add(row)  # a row can have several products

    def sentences(self) -> list[str]:
        sentences = []
        for subject, count in self._counts.items():
            rows = ", ".join(map(str, sorted(self._examples[subject])))
            more = ", …" if count > MAX_EXAMPLES else ""
            sentences.append(f"{subject}: {count:,} (row{'s' if count > 1 else ''} {rows}{more}).")
        return sentences
