"""Template filters for the back office."""

from __future__ import annotations

from django import template

from orders.admin import formatting

register = template.Library()

register.filter("state", formatting.state_badge)
register.filter("moment", formatting.utc_time)
register.filter("money", formatting.money)
register.filter("as_json", formatting.as_json)


@register.filter
def person(actor: str) -> str:
    return actor.removeprefix("staff:")
