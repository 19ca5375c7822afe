"""Template filters for the back office."""

from __future__ import annotations

from django import template

from orders.admin import showing

register = template.Library()

register.filter("state", showing.state)
register.filter("moment", showing.moment)
register.filter("money", showing.money)
register.filter("as_json", showing.as_json)


@register.filter
def person(actor: str) -> str:
    return actor.removeprefix("staff:")
