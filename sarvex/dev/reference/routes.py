"""The route reference, from the OpenAPI document and the roles that each view allows."""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from django.urls import URLPattern, get_resolver
from django.urls.resolvers import RoutePattern

from orders.api import urls
from orders.api.openapi.document_schemas import SCHEMAS, Schema
from orders.api.openapi.responses import BODY_ERRORS, GLOBAL_ERRORS, KEY_ERRORS
from orders.errors import PROBLEM_TYPE
from sarvex.dev.reference.markdown import code_list, heading_link, link_pages, notes, prose, table
from sarvex.openapi import openapi_document

COMMON_ERRORS = {*GLOBAL_ERRORS, *BODY_ERRORS, *KEY_ERRORS, "idempotency_key_missing"}
TITLES = {"checkout": "Checkouts", "handlers": "Provider callbacks", "mutations": "Audit log"}
BOUNDS = (
    ("minimum", "maximum", "Range"),
    ("minLength", "maxLength", "Length"),
    ("minItems", "maxItems", "Items"),
    ("minProperties", "maxProperties", "Entries"),
)


class Schemas:
    """Renders JSON schemas, and collects the objects that they link to."""

    def __init__(self, *, link_objects: bool = True) -> None:
        self.components: Schema = json.loads(openapi_document())["components"]["schemas"]
        self.link_objects = link_objects
        self.page = ""  # the page being rendered
        self.linked: dict[str, str] = {}  # each object is described on the first page that needs it

    def resolve(self, schema: Schema) -> Schema:
        """Inline a reference. A referenced object gets its name as `title`."""
        [target] = schema.get("allOf", [schema])
        if name := target.get("$ref", "").removeprefix(SCHEMAS):
            return {**self.components[name], "description": "", **schema, "title": name}
        return schema

    def type_of(self, schema: Schema) -> str:
        schema = self.resolve(schema)
        if variants := schema.get("oneOf") or schema.get("anyOf"):
            return " or ".join(dict.fromkeys(map(self.type_of, variants)))
        if "next_cursor" in schema.get("properties", ()):
            return f"page of {self.type_of(schema['properties']['data']['items'])}"
        if "properties" in schema and "title" in schema and self.link_objects:
            self.linked.setdefault(schema["title"], self.page)
            return heading_link(f"{schema['title']} object")
        types = schema.get("type", "any")
        first, *others = [types] if isinstance(types, str) else types
        if "enum" in schema or "const" in schema:
            first = code_list(map(_literal, schema.get("enum") or [schema["const"]]))
        elif first == "array":
            first = f"list of {self.type_of(schema['items'])}"
        elif first == "string":
            first = schema.get("format", first)
        return " or ".join([first, *others])

    def row(self, name: str, schema: Schema, *, required: bool) -> tuple[str, ...]:
        # Their generic string length limit would only mislead.
        has_fixed_format = name == "currency" or schema.get("format") == "date-time"
        constraints = [] if has_fixed_format else list(_constraints(schema))
        description = " ".join([prose(schema.get("description", "")), *constraints])
        return f"`{name}`", self.type_of(schema), "Yes" if required else "", description

    def fields(self, schema: Schema) -> str:
        rows = [
            self.row(name, field, required=name in schema.get("required", ()))
            for name, field in schema.get("properties", {}).items()
        ]
        return table(("Field", "Type", "Required", "Description"), rows)

    def objects(self) -> dict[str, list[str]]:
        """Return the blocks that describe the linked objects, by page."""
        tables: dict[str, str] = {}
        while pending := [name for name in self.linked if name not in tables]:
            for name in pending:  # a table can link to more objects
                self.page = self.linked[name]
                tables[name] = self.fields(self.components[name])
        blocks: dict[str, list[str]] = defaultdict(lambda: ["## Objects"])
        for name in sorted(tables):
            description = prose(self.components[name].get("description") or "")
            blocks[self.linked[name]] += [f"### {name} object", description, tables[name]]
        return blocks


def render() -> dict[str, list[str]]:
    """Return the blocks of each page, by file name."""
    schemas, sections = Schemas(), _sections()
    pages: dict[str, list[str]] = {}
    rows = []
    for name, subjects in notes("pages").items():
        page = schemas.page = f"routes-{name.lower()}.md"
        pages[page] = [f"# {name} routes", notes("introductions")["subject"]]
        rows.append((f"[{name} routes]({page})", ", ".join(map(heading_link, subjects))))
        for subject in subjects:
            pages[page] += [f"## {subject}", notes("sections").get(subject, "")]
            for route in sections.pop(subject):
                pages[page] += _route(*route, schemas)
    if sections:
        raise LookupError(f"Give these subjects a page in notes.toml: {sorted(sections)}")
    for page, blocks in schemas.objects().items():
        pages[page] += blocks
    contents = [notes("introductions")["routes"], table(("Page", "Subjects"), sorted(rows))]
    return link_pages({"routes.md": [*contents, "## Other routes", _other_routes()], **pages})


def _sections() -> dict[str, list[tuple[str, Schema, list[str]]]]:
    """Return each route with its operation and roles, by subject."""
    paths, sections = json.loads(openapi_document())["paths"], defaultdict(list)
    for pattern in urls.urlpatterns:
        view: Any = getattr(pattern.callback, "view_class", None)
        if view is None:
            continue  # an HTML page
        path = re.sub(r"<\w+:(\w+)>", r"{\1}", f"/{pattern.pattern}")
        for method, operation in paths[path].items():
            tag = operation["tags"][0]
            roles = sorted(getattr(view, "roles", {}).get(method.upper(), ()))
            title = TITLES.get(tag, tag.replace("-", " ").capitalize())
            sections[title].append((f"{method.upper()} {path}", operation, roles))
    return dict(sections)


def _route(route: str, operation: Schema, roles: list[str], schemas: Schemas) -> Iterator[str]:
    yield from (f"### {operation['summary']}", f"`{route}`", prose(operation["description"]))
    facts = [f"Roles: {code_list(roles) or 'no API key is needed'}"]
    rows: list[tuple[str, ...]] = []
    for parameter in operation.get("parameters", ()):
        required = parameter.get("required", False)
        if parameter["name"] == "Idempotency-Key":
            facts.append(f"Idempotency key: {'required' if required else 'optional'}")
        elif parameter["in"] != "path":
            schema = parameter["schema"] | {"description": parameter.get("description", "")}
            name, *cells = schemas.row(parameter["name"], schema, required=required)
            rows.append((f"{name} ({parameter['in']})", *cells))
    content = operation.get("requestBody", {}).get("content", {})
    body = schemas.resolve(content.get("application/json", {}).get("schema", {}))
    if "oneOf" in body:
        facts.append(f"Body: {schemas.type_of(body)}")
    yield "\n".join(f"- {fact}" for fact in (*facts, *_responses(operation, schemas)))
    yield table(("Parameter", "Type", "Required", "Description"), rows)
    yield schemas.fields(body)


def _responses(operation: Schema, schemas: Schemas) -> Iterator[str]:
    errors: set[str] = set()
    for status, response in sorted(operation["responses"].items()):
        for media_type, media in response["content"].items():
            if media_type == PROBLEM_TYPE:
                errors.update(media["examples"])
            else:
                body = schemas.type_of(media["schema"])
                yield f"Returns {status} ({body}): {prose(response['description'])}"
    if errors := errors - COMMON_ERRORS:
        yield f"Errors: {code_list(sorted(errors))}"


def _constraints(schema: Schema) -> Iterator[str]:
    if schema.get("readOnly"):
        yield "Read-only."
    for low, high, label in BOUNDS:
        if low in schema and high in schema:
            yield f"{label}: {schema[low]:,} to {schema[high]:,}."
        elif high in schema:
            yield f"{label}: up to {schema[high]:,}."
        elif low in schema:
            yield f"{label}: at least {schema[low]:,}."
    if schema.get("default") not in (None, "", [], {}):
        yield f"Default: `{_literal(schema['default'])}`."


def _literal(value: object) -> str:
    return value if value and isinstance(value, str) else json.dumps(value)


def _other_routes() -> str:
    """List the routes that the OpenAPI document omits."""
    described = notes("routes")
    served = {
        f"/{pattern.pattern}"
        for pattern in get_resolver().url_patterns
        if isinstance(pattern, URLPattern) and isinstance(pattern.pattern, RoutePattern)
        if pattern not in urls.urlpatterns
    }
    if missing := served - described.keys():
        raise LookupError(f"Describe these routes in notes.toml: {sorted(missing)}")
    rows = [(f"`GET {path}`", description) for path, description in described.items()]
    return table(("Route without an API key", "Returns"), rows)
