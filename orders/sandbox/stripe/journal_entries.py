"""Convert Stripe accounts to and from journal entries."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import fields
from typing import Any

from .accounts import Account, entry_of
from .idempotency import DAY
from .journal_upgrade import upgrade
from .records import TYPES_BY_PREFIX, Event, StoredResponse


def snapshot(account: Account) -> Iterator[dict[str, Any]]:
    for records in account.tables.values():
        for record in records:
            yield entry_of(account, [record], [], [])
    for result in account.keys.newer_than(account.clock.now() - DAY):
        yield entry_of(account, [], [result], [])
    for event in account.events:
        yield entry_of(account, [], [], [event])


def restore(account: Account, entry: dict[str, Any]) -> None:
    upgrade(account, entry)
    for prefix, record_type in TYPES_BY_PREFIX.items():
        if prefix not in entry:
            continue
        # An older journal can contain fields that have since been removed.
        known = {field.name for field in fields(record_type)}
        for values in entry[prefix]:
            account.put(record_type(**{name: values[name] for name in known & values.keys()}))
    for values in entry.get("keys", ()):
        result = StoredResponse(**{**values, "body": values["body"].encode()})
        account.keys.kept[result.key] = result
        account.keys.seen.add(result.key)
    for values in entry.get("events", ()):
        account.put_event(Event(**{**values, "body": values["body"].encode()}))
