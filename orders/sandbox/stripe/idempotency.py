"""Stripe's v1 idempotency, as https://docs.stripe.com/api/idempotent_requests describes it.

Once an endpoint starts executing, its result is stored under the key, even if it is an error. It is
replayed for the same endpoint and parameters. Validation errors, conflicts with a request in
progress, 401 and 429 are not stored.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable

from .errors import invalid, key_in_use, key_reused
from .records import StoredResponse

MAX_KEY_LENGTH = 255
DAY = 24 * 3600


def fingerprint(method: str, path: str, pairs: Iterable[tuple[str, str]]) -> str:
    """Return a hash of an endpoint and its parameters, which `forms.parse` has sorted."""
    request = repr((method, path, tuple(pairs)))
    return hashlib.blake2b(request.encode("utf-8", "surrogatepass"), digest_size=12).hexdigest()


class Keys:
    def __init__(self) -> None:
        self.kept: dict[str, StoredResponse] = {}  # oldest first
        self.seen: set[str] = set()  # includes expired keys
        self.changed: list[StoredResponse] = []
        self._in_progress: dict[str, str] = {}  # key → fingerprint

    def begin(
        self, key: str, digest: str, *, now: int, keep_for: int = DAY
    ) -> StoredResponse | None:
        """Reserve the key for a request, or return its stored result.

        Raises: ApiError 400 if a different request used the key, or 409 if the key is in use.
        """
        if len(key) > MAX_KEY_LENGTH:
            raise invalid(f"Idempotency keys have {MAX_KEY_LENGTH} characters at most")
        if not (key.isascii() and key.isprintable()):
            raise invalid("Idempotency keys are made of visible ASCII characters")
        self.seen.add(key)
        self._evict(now - keep_for)
        result = self.kept.get(key)
        in_progress = self._in_progress.get(key)
        if (result and result.fingerprint != digest) or (in_progress and in_progress != digest):
            raise key_reused(key)
        if in_progress:
            raise key_in_use(key)
        if result is None:
            self._in_progress[key] = digest
        return result

    def release(self, key: str) -> None:
        """Release the key. Without a stored result, a retry executes again."""
        self._in_progress.pop(key, None)

    def keep(self, result: StoredResponse) -> None:
        """Store a key's first result."""
        self.kept[result.key] = result
        self.changed.append(result)

    def newer_than(self, time: int) -> list[StoredResponse]:
        """Return the results stored after a Unix time."""
        return [result for result in self.kept.values() if result.created > time]

    def _evict(self, before: int) -> None:
        while self.kept:
            oldest_key = next(iter(self.kept))
            if self.kept[oldest_key].created > before:
                return
            del self.kept[oldest_key]
