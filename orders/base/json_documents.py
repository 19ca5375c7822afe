"""Declarative JSON objects. One declaration provides both the serialiser and the schema.

    class Shipment(Document):
        carrier: str | None                       # the row's attribute of this name
        number: str = source("tracking_number")   # another attribute, or a function of the row
        checked: bool = GIVEN                     # passed as `Shipment.of(row, checked=True)`
        note: str = OPTIONAL                      # the same, but omitted unless it is passed

`orders.api.openapi.document_schemas` builds the OpenAPI schemas from these declarations.
`Annotated[int, "In minor units."]` gives a field its description. DRF's serializers would dominate
a purchase's CPU time.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, datetime
from operator import attrgetter
from types import NoneType, UnionType
from typing import (
    Annotated,
    Any,
    ClassVar,
    Literal,
    NamedTuple,
    Union,
    cast,
    get_args,
    get_origin,
    get_type_hints,
)

Reader = Callable[[Any], Any]


class Source(NamedTuple):
    """The source of a field's value: an attribute path, or a function of the row."""

    read: str | Reader


class Component(NamedTuple):
    """The name of the OpenAPI schema that describes a stored JSON value."""

    name: str


GIVEN: Any = Source("given")
OPTIONAL: Any = Source("optional")
SAME_ROW: Any = Source("")  # a nested object's fields are read from the same row


def source(read: str | Reader) -> Any:
    """Read a field from another attribute of the row, or with a function of the row."""
    return Source(read)


def time_text(moment: datetime | None) -> str | None:
    """Return a time as RFC 3339 in UTC with milliseconds, or None."""
    if moment is None:
        return None
    return moment.astimezone(UTC).isoformat("T", "milliseconds").replace("+00:00", "Z")


class Document:
    """An API object. Times are RFC 3339 in UTC. Empty strings become null in nullable fields."""

    field_types: ClassVar[dict[str, Any]]  # field types, in declaration order
    optional: ClassVar[frozenset[str]]
    page_fields: ClassVar[dict[str, Any]] = {}  # types of further fields in a page of these
    _readers: ClassVar[tuple[tuple[str, Reader], ...]]

    def __init_subclass__(cls) -> None:
        types = get_type_hints(cls, include_extras=True)
        cls.field_types = {
            name: types[name] for name in types if name not in Document.__annotations__
        }
        sources = {name: getattr(cls, name, Source(name)) for name in cls.field_types}
        cls.optional = frozenset(name for name in sources if sources[name] is OPTIONAL)
        cls._readers = tuple(
            (name, _reader(type_, sources[name]))
            for name, type_ in cls.field_types.items()
            if name not in cls.optional
        )

    @classmethod
    def of(cls, row: Any, **given: Any) -> dict[str, Any]:
        """Serialise a row. `given` supplies the fields that are not read from the row."""
        document = {name: read(row) for name, read in cls._readers}
        document.update(given)
        return document


def _reader(type_: Any, field_source: Source) -> Reader:
    """Return the function that reads a field's JSON value from a row."""
    if field_source is GIVEN:
        return lambda _: None
    type_, may_be_null = without_null(type_)
    if get_origin(type_) is Literal and len(get_args(type_)) == 1:
        (constant,) = get_args(type_)
        return lambda _: constant
    if is_document(type_) and field_source is SAME_ROW:
        return cast("Reader", type_.of)
    read = field_source.read if callable(field_source.read) else attrgetter(field_source.read)
    if type_ is datetime:
        return lambda row: time_text(read(row))
    if is_document(type_):
        return lambda row: None if (nested := read(row)) is None else type_.of(nested)
    if get_origin(type_) is list and is_document(item_type := get_args(type_)[0]):
        return lambda row: [item_type.of(item) for item in read(row)]
    if may_be_null and isinstance(type_, type) and issubclass(type_, str):
        return lambda row: read(row) or None
    return read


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
