"""Execute GraphQL documents over plain records, without a schema.

A record's field is a value, or a function of the field's arguments.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from ..simulator import Rejected, Request, Response

Record = dict[str, Any]


def failure(message: str, code: str, **extensions: Any) -> Response:
    """Return a top-level error, which Shopify sends with status 200."""
    error = {"message": message, "extensions": {"code": code, **extensions}}
    return Response.json(200, {"errors": [error]})


def withhold(data: Record, names: Collection[str], *path: str) -> Iterator[Record]:
    """Replace protected customer data with null, and yield an error for each field."""
    for name, value in data.items():
        if name in names:
            data[name] = None
            message = f"This app is not approved to use the {name} field."
            extensions = {"code": "ACCESS_DENIED"}
            yield {"message": message, "path": [*path, name], "extensions": extensions}
        elif isinstance(value, dict):
            yield from withhold(value, names, *path, name)


@lru_cache(maxsize=64)
def _definitions(document: str) -> Any:
    from graphql import GraphQLError, parse  # slow to import

    try:
        return parse(document, no_location=True).definitions
    except GraphQLError as error:
        raise ValueError(error.message) from error


@dataclass(frozen=True, slots=True)
class Operation:
    """A request for one root field."""

    root: Any
    fragments: dict[str, Any]
    variables: Record

    @classmethod
    def of(cls, request: Request) -> Operation | None:
        """Return the request's operation, or None if it is malformed."""
        body: Any = request.json()
        try:
            operation, *fragments = _definitions(body["query"])
            (root,) = operation.selection_set.selections
            named = {fragment.name.value: fragment for fragment in fragments}
            return cls(root, named, dict(body.get("variables") or {}))
        except LookupError, TypeError, ValueError, AttributeError:
            return None

    @property
    def field(self) -> str:
        return str(self.root.name.value)

    @property
    def arguments(self) -> Record:
        return self._arguments(self.root)

    @property
    def key(self) -> Any:
        """The idempotency key, from the `@idempotent` directive or an argument."""
        for directive in self.root.directives or ():
            if directive.name.value == "idempotent":
                return self._arguments(directive).get("key")
        return self.arguments.get("idempotencyKey")

    def select(self, value: Any) -> Record:
        """Return the response's `data`, given the root field's value."""
        return {self.field: self._complete(value, [self.root])}

    def _arguments(self, node: Any) -> Record:
        from graphql import Undefined, value_from_ast_untyped  # slow to import

        values = {
            argument.name.value: value_from_ast_untyped(argument.value, self.variables)
            for argument in node.arguments or ()
        }
        return {name: value for name, value in values.items() if value is not Undefined}

    def _complete(self, value: Any, nodes: list[Any]) -> Any:
        if value is None or nodes[0].selection_set is None:
            return value
        if isinstance(value, list):
            return [self._complete(item, nodes) for item in value]
        fields: dict[str, list[Any]] = {}
        for node in nodes:
            self._collect(node, fields)
        result = {}
        for name, selections in fields.items():
            if name not in value:
                raise Rejected(failure(f"Field '{name}' doesn't exist", "undefinedField"))
            item = value[name]
            item = item(self._arguments(selections[0])) if callable(item) else item
            result[name] = self._complete(item, selections)
        return result

    def _collect(self, node: Any, fields: dict[str, list[Any]]) -> None:
        for selection in node.selection_set.selections:
            if selection.kind == "fragment_spread":
                self._collect(self.fragments[selection.name.value], fields)
            else:
                fields.setdefault(selection.name.value, []).append(selection)
