"""The classes of a provider's error, as in docs/providers/writing-a-handler.md, for table tests."""

from __future__ import annotations

from orders.handlers.base import Result

# The result, `misconfigured` and `may_complete_late`.
DECLINED = (Result.DECLINED, False, False)
NOT_SENT = (Result.NOT_SENT, False, False)
MISCONFIGURED = (Result.NOT_SENT, True, False)
UNKNOWN = (Result.UNKNOWN, False, False)
MAY_COMPLETE_LATE = (Result.UNKNOWN, False, True)


def class_of(outcome):
    return outcome.result, outcome.misconfigured, outcome.may_complete_late
