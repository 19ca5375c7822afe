"""JSON objects whose members are declared once: what renders them also describes them.

    class Shipment(Document):
        carrier: str | None                       # the row's attribute of this name
        number: str = source("tracking_number")   # another attribute, or a function of the row
        checked: bool = GIVEN                     # what `Shipment.of(row, checked=True)` says
        note: str = OPTIONAL                      # the same, and left out when it is not said

`orders.api.openapi.document_schemas` makes the schemas of the OpenAPI document from the same
declarations:
`Annotated[int, "In minor units."]` describes a member there.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, datetime
from types import NoneType, UnionType
from typing import (
    Annotated,
    Any,
    ClassVar,
    Literal,
    NamedTuple,
    Union,
    get_args,
    get_origin,
    get_type_hints,
)


class Source(NamedTuple):
    """From where a member is read: the path of an attribute, or a function of the row."""

    read: str | Callable[[Any], Any]


class Component(NamedTuple):
    """Of which schema of the OpenAPI document a stored JSON value is."""

    name: str


GIVEN: Any = Source("given")
OPTIONAL: Any = Source("optional")
SAME_ROW: Any = Source("")  # the members of an inner object are read from the same row


def source(read: str | Callable[[Any], Any]) -> Any:
    """Read a member from another attribute of the row, or by a function of the row."""
    return Source(read)


def time_text(moment: datetime | None) -> str | None:
    """Return a time as RFC 3339 in UTC with milliseconds, or None."""
    if moment is None:
        return None
    return moment.astimezone(UTC).isoformat("T", "milliseconds").replace("+00:00", "Z")


class Document:
    """A JSON object of the API. Times are RFC 3339 in UTC; empty text is null where null may be."""

    members: ClassVar[dict[str, Any]]  # with their types, in their order
    optional: ClassVar[frozenset[str]]
    _expression: ClassVar[str]
    _names: ClassVar[dict[str, Any]]  # what the expression uses
    _render: ClassVar[Callable[[Any], dict[str, Any]]]

    def __init_subclass__(cls) -> None:
        """Make one function of the declarations, as fast as one that was written by hand."""
        types = get_type_hints(cls, include_extras=True)
        cls.members = {name: types[name] for name in types if name not in Document.__annotations__}
        sources = {name: getattr(cls, name, Source(name)) for name in cls.members}
        cls.optional = frozenset(name for name in sources if sources[name] is OPTIONAL)
        cls._names = {"time_text": time_text}
        values = [
            f"{name!r}: {cls._value(name, cls.members[name], sources[name])}"
            for name in cls.members
            if name not in cls.optional
        ]
        cls._expression = f"{{{', '.join(values)}}}"
        cls._render = eval(f"lambda row: {cls._expression}", cls._names)  # noqa: S307 (only ours)

    @classmethod
    def of(cls, row: Any, **given: Any) -> dict[str, Any]:
        """Return the document of a row, with the members that the row does not have."""
        document = cls._render(row)
        if given:
            document.update(given)
        return document

    @classmethod
    def _value(cls, name: str, type_: Any, member: Source) -> str:
        """Return the expression of a member's value, as JSON has it."""
        if member is GIVEN:
            return "None"
        type_, may_be_null = without_null(type_)
        if get_origin(type_) is Literal and len(get_args(type_)) == 1:
            return repr(get_args(type_)[0])
        if is_document(type_) and member is SAME_ROW:
            cls._names |= type_._names
            return str(type_._expression)
        value = f"row.{member.read}"
        if callable(member.read):
            value = f"{cls._named(f'read_{name}', member.read)}(row)"
        if type_ is datetime:
            return f"time_text({value})"
        if is_document(type_):
            inner = f"{cls._named(f'render_{name}', type_._render)}(inner)"
            return f"None if (inner := {value}) is None else {inner}"
        if get_origin(type_) is list and is_document(get_args(type_)[0]):
            render = cls._named(f"render_{name}", get_args(type_)[0]._render)
            return f"[{render}(inner) for inner in {value}]"
        if may_be_null and isinstance(type_, type) and issubclass(type_, str):
            return f"{value} or None"
        return value

    @classmethod
    def _named(cls, name: str, function: Any) -> str:
        """Give a function a name that the expression can call it by."""
        name = f"{cls.__name__}_{name}"
        cls._names[name] = function
        return name


def without_null(type_: Any) -> tuple[Any, bool]:
    """Return a member's type without its description and None, and whether it may be None."""
    if get_origin(type_) is Annotated:
        type_ = get_args(type_)[0]
    if get_origin(type_) not in {Union, UnionType}:
        return type_, False
    types = [one for one in get_args(type_) if one is not NoneType]
    # A choice of several is given as it is.
    return (without_null(types[0])[0], True) if len(types) == 1 else (type_, False)


def is_document(type_: Any) -> bool:
    """Whether a member is a document of its own."""
    return isinstance(type_, type) and issubclass(type_, Document)
