"""Declarative JSON objects. One declaration provides both the serialiser and the schema.

    class Shipment(Document):
        carrier: str | None                       # the row's attribute of this name
        number: str = source("tracking_number")   # another attribute, or a function of the row
        checked: bool = GIVEN                     # passed as `Shipment.of(row, checked=True)`
        note: str = OPTIONAL                      # the same, but omitted unless it is passed

`orders.api.openapi.document_schemas` builds the OpenAPI schemas from these declarations.
`Annotated[int, "In minor units."]` gives a field its description.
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
    """The source of a field's value: an attribute path, or a function of the row."""

    read: str | Callable[[Any], Any]


class Component(NamedTuple):
    """The name of the OpenAPI schema that describes a stored JSON value."""

    name: str


GIVEN: Any = Source("given")
OPTIONAL: Any = Source("optional")
SAME_ROW: Any = Source("")  # a nested object's fields are read from the same row


def source(read: str | Callable[[Any], Any]) -> Any:
    """Read a field from another attribute of the row, or with a function of the row."""
    return Source(read)


def time_text(moment: datetime | None) -> str | None:
    """Return a time as RFC 3339 in UTC with milliseconds, or None."""
    if moment is None:
        return None
    return moment.astimezone(UTC).isoformat("T", "milliseconds").replace("+00:00", "Z")


class Document:
    """An API object. Times are RFC 3339 in UTC. Empty strings become null in nullable fields."""

    members: ClassVar[dict[str, Any]]  # field types, in declaration order
    optional: ClassVar[frozenset[str]]
    page_members: ClassVar[dict[str, Any]] = {}  # types of further fields in a page of these
    _expression: ClassVar[str]
    _names: ClassVar[dict[str, Any]]  # the expression's globals
    _render: ClassVar[Callable[[Any], dict[str, Any]]]

    def __init_subclass__(cls) -> None:
        """Compile the declarations into a single function, for speed."""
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
        """Serialise a row. `given` supplies the fields that are not read from the row."""
        document = cls._render(row)
        if given:
            document.update(given)
        return document

    @classmethod
    def _value(cls, name: str, type_: Any, field_source: Source) -> str:
        """Return the Python expression for a field's JSON value."""
        if field_source is GIVEN:
            return "None"
        type_, may_be_null = without_null(type_)
        if get_origin(type_) is Literal and len(get_args(type_)) == 1:
            return repr(get_args(type_)[0])
        if is_document(type_) and field_source is SAME_ROW:
            cls._names |= type_._names
            return str(type_._expression)
        value = f"row.{field_source.read}"
        if callable(field_source.read):
            value = f"{cls._register(f'read_{name}', field_source.read)}(row)"
        if type_ is datetime:
            return f"time_text({value})"
        if is_document(type_):
            inner = f"{cls._register(f'render_{name}', type_._render)}(inner)"
            return f"None if (inner := {value}) is None else {inner}"
        if get_origin(type_) is list and is_document(get_args(type_)[0]):
            render = cls._register(f"render_{name}", get_args(type_)[0]._render)
            return f"[{render}(inner) for inner in {value}]"
        if may_be_null and isinstance(type_, type) and issubclass(type_, str):
            return f"{value} or None"
        return value

    @classmethod
    def _register(cls, name: str, function: Any) -> str:
        """Add a function to the expression's globals, and return its name."""
        name = f"{cls.__name__}_{name}"
        cls._names[name] = function
        return name


def without_null(type_: Any) -> tuple[Any, bool]:
    """Return a field's type without `Annotated` and None, and whether it is nullable."""
    if get_origin(type_) is Annotated:
        type_ = get_args(type_)[0]
    if get_origin(type_) not in {Union, UnionType}:
        return type_, False
    types = [option for option in get_args(type_) if option is not NoneType]
    # A union of several types is returned unchanged.
    return (without_null(types[0])[0], True) if len(types) == 1 else (type_, False)


def is_document(type_: Any) -> bool:
    return isinstance(type_, type) and issubclass(type_, Document)
