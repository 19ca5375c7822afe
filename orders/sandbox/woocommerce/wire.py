"""The conventions of WordPress's REST API: parameters, errors, paging and `_fields`."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

from .shop import Record, Shop

DATE = re.compile(r"\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d(:\d\d)?)?")
BOOLEANS = {"true": True, "1": True, "false": False, "0": False}


@dataclass(slots=True)
class Reply:
    body: Any
    status: int = 200
    headers: dict[str, str] = field(default_factory=dict)


class ApiError(Exception):
    def __init__(self, status: int, code: str, message: str, **details: Any) -> None:
        super().__init__(message)
        self.status, self.code = status, code
        self.data: Any = {"status": status, **details}

    @property
    def reply(self) -> Reply:
        return Reply({"code": self.code, "message": str(self), "data": self.data}, self.status)


def invalid_param(name: str, reason: str, code: str = "rest_invalid_type") -> ApiError:
    details = {name: {"code": code, "message": reason, "data": None}}
    message = f"Invalid parameter(s): {name}"
    return ApiError(400, "rest_invalid_param", message, params={name: reason}, details=details)


def no_route() -> ApiError:
    return ApiError(404, "rest_no_route", "No route was found matching the URL and request method.")


def parse_query(pairs: Iterable[tuple[str, str]]) -> Record:
    """Read a query as PHP does: the last of a repeated name wins, and `a[]` makes an array."""
    query: Record = {}
    for name, value in pairs:
        if match := re.fullmatch(r"([^\[]+)\[([^\]]*)\]", name):
            if not isinstance(query.get(match[1]), dict):
                query[match[1]] = {}
            query[match[1]][match[2] or str(len(query[match[1]]))] = value
        else:
            query[re.sub("[. ]", "_", name)] = value
    return query


class Params:
    """The query and the JSON body together. Unknown parameters are ignored."""

    def __init__(self, values: Mapping[str, Any]) -> None:
        self.values = values

    def __contains__(self, name: str) -> bool:
        return self.values.get(name) is not None

    def text(self, name: str, default: str = "") -> str:
        value = self.values[name] if name in self else default
        if not isinstance(value, str):
            raise invalid_param(name, f"{name} is not of type string.")
        return value

    def choice(self, name: str, choices: Collection[str], default: str = "") -> str:
        value = self.text(name, default)
        if name in self:
            _check_choice(name, value, choices)
        return value

    def integer(self, name: str, default: int = 0) -> int:
        value = str(self.values.get(name, default))
        if not re.fullmatch(r"-?\d+(\.0+)?", value):
            raise invalid_param(name, f"{name} is not of type integer.")
        return int(value.partition(".")[0])

    def boolean(self, name: str, *, default: bool = False) -> bool:
        value = str(self.values.get(name, default)).lower()
        if value not in BOOLEANS:
            raise invalid_param(name, f"{name} is not of type boolean.")
        return BOOLEANS[value]

    def strings(self, name: str, choices: Collection[str] | None = None) -> list[str]:
        """Read an array, or a list that commas or spaces separate."""
        value = self.values.get(name, "")
        if isinstance(value, dict):
            value = list(value.values())
        elif not isinstance(value, list):
            value = re.split(r"[\s,]+", str(value))
        items = [str(item) for item in value if item != ""]
        for item in items:
            _check_choice(name, item, items if choices is None else choices)
        return items

    def record(self, name: str) -> Record:
        value = self.values.get(name) or {}
        if not isinstance(value, dict):
            raise invalid_param(name, f"{name} is not of type object.")
        return value

    def records(self, name: str) -> list[Record]:
        value = self.values.get(name) or []
        if not isinstance(value, list) or not all(isinstance(item, dict) for item in value):
            raise invalid_param(name, f"{name} is not of type array.")
        return value


def _check_choice(name: str, value: str, choices: Collection[str]) -> None:
    if value not in choices:
        reason = f"{name} is not one of {', '.join(choices)}."
        raise invalid_param(name, reason, "rest_not_in_enum")


def _time_bound(shop: Shop, params: Params, name: str) -> float:
    text = params.text(name)
    try:
        parsed = datetime.fromisoformat(text if DATE.fullmatch(text) else "")
    except ValueError:
        raise invalid_param(name, "Invalid date.", "rest_invalid_date") from None
    # A time with a zone first becomes the shop's local time, even if it is then read as UTC.
    if parsed.tzinfo is not None:
        parsed = parsed.astimezone(shop.zone)
    zone = UTC if params.boolean("dates_are_gmt") else shop.zone
    return parsed.replace(tzinfo=zone, microsecond=0).timestamp()


def _filtered(shop: Shop, params: Params, records: list[Record]) -> list[Record]:
    for prefix, column in (("", "created"), ("modified_", "modified")):
        if f"{prefix}after" in params:
            bound = _time_bound(shop, params, f"{prefix}after")
            records = [record for record in records if record[column] > bound]
        if f"{prefix}before" in params:
            bound = _time_bound(shop, params, f"{prefix}before")
            records = [record for record in records if record[column] < bound]
    if included := params.strings("include"):
        return [record for record in records if str(record["id"]) in included]
    excluded = params.strings("exclude")
    return [record for record in records if str(record["id"]) not in excluded]


SORT_KEYS: dict[str, Callable[[Record], Any]] = {
    "date": lambda record: (record["created"], record["id"]),
    "id": lambda record: record["id"],
    "include": lambda record: record["id"],
    "title": lambda record: record.get("name", "").lower(),
    "slug": lambda record: record.get("name", "").lower(),
    # The database leaves ties in any order, so they are not in the order of their ids here.
    "modified": lambda record: (record["modified"], -record["id"]),
}


def list_posts(
    shop: Shop, params: Params, records: list[Record], render: Callable[[Record], Record]
) -> Reply:
    """Filter, sort and page products, coupons, orders or refunds."""
    key = SORT_KEYS[params.choice("orderby", SORT_KEYS, "date")]
    descending = params.choice("order", ("asc", "desc"), "desc") == "desc"
    records = sorted(_filtered(shop, params, records), key=key, reverse=descending)
    return paginate(params, records, render)


def paginate(params: Params, records: list[Record], render: Callable[[Record], Record]) -> Reply:
    size, page = params.integer("per_page", 10), params.integer("page", 1)
    if not 1 <= size <= 100:
        reason = "per_page must be between 1 (inclusive) and 100 (inclusive)"
        raise invalid_param("per_page", reason, "rest_out_of_bounds")
    if page < 1:
        raise invalid_param("page", "page must be greater than or equal to 1", "rest_out_of_bounds")
    start = abs(params.integer("offset")) or (page - 1) * size
    headers = {
        "X-WP-Total": str(len(records)),
        "X-WP-TotalPages": str(math.ceil(len(records) / size)),
    }
    return Reply([render(record) for record in records[start : start + size]], headers=headers)


def select_fields(body: Any, fields: list[str]) -> Any:
    """Apply `_fields`. A dotted name reaches into an object, and empties an array."""
    if not fields:
        return body
    if isinstance(body, list):
        return [select_fields(item, fields) for item in body]
    selected = {}
    for name, value in body.items():
        nested = [path.partition(".")[2] for path in fields if path.startswith(f"{name}.")]
        if name in fields:
            selected[name] = value
        elif nested:
            selected[name] = select_fields(value, nested) if isinstance(value, dict) else []
    return selected
