"""Let a charge drop its token's details and its browser data when it ends, or in an erasure.

Only a trigger function is replaced, so no table is locked.
"""

from __future__ import annotations

from importlib import import_module

from django.db import migrations

previous = import_module("orders.migrations.0125_erasure")

# The token of a charge that has ended can be erased, but not exchanged for another.
REQUEST_CHANGE = """
    NEW.handler_request IS DISTINCT FROM OLD.handler_request
    AND NOT (OLD.status <> NEW.status AND NEW.status IN ('succeeded', 'failed', 'cancelled')
        AND NEW.handler_request - 'token' - 'browser' = OLD.handler_request - 'token' - 'browser')
    AND NOT (is_erasing() AND OLD.status IN ('succeeded', 'failed', 'cancelled')
        AND NEW.handler_request - ARRAY['buyer', 'reason', 'return_url', 'token', 'browser']
            = OLD.handler_request - ARRAY['buyer', 'reason', 'return_url', 'token', 'browser']
        AND (NEW.handler_request -> 'token' IS NOT DISTINCT FROM OLD.handler_request -> 'token'
            OR coalesce(NEW.handler_request ->> 'token', '') LIKE '%[erased]%'))
"""


def _function(request_change: str) -> str:
    lifecycle = (*previous.OPERATIONS, previous.OPERATION_FIELDS)
    return str(previous._function(*lifecycle, also_forbidden=request_change))


class Migration(migrations.Migration):
    dependencies = [("orders", "0138_continue_hand_offs")]
    operations = [migrations.RunSQL(_function(REQUEST_CHANGE), _function(previous.REQUEST_CHANGE))]
