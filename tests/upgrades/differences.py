"""Find the changes to responses and OpenAPI documents that would break a client."""

from __future__ import annotations

# Wording may change between versions.
PROSE = {"detail", "title", "message", "sentence", "status_sentence", "status_advice"}
# These are equal whenever the same requests are sent; ids and times are not.
REPEATABLE = ("amount", "code", "currency", "decline_code", "object", "retryable", "status", "type")


def changed_fields(old, new, *, same_data, path=""):
    """Yield each field of `old` that `new` lacks, or has with another type or value."""
    name = path.rpartition(".")[2]
    if old is None:
        return
    if type(old) is not type(new) or (isinstance(old, list) and len(new) < len(old)):
        yield f"{path}: {old!r} became {new!r}"
    elif isinstance(old, dict | list):
        for key in old if isinstance(old, dict) else range(len(old)):
            if isinstance(old, dict) and key not in new:
                yield f"{path}.{key} is missing"
            else:
                yield from changed_fields(
                    old[key], new[key], same_data=same_data, path=f"{path}.{key}"
                )
    elif old != new and name not in PROSE and (same_data or name.startswith(REPEATABLE)):
        yield f"{path}: {old!r} became {new!r}"


def openapi_breaks(old, new):
    before, after = set(_facts(old)), set(_facts(new))
    fields = {location for location, _, _ in before}
    enums = {location for location, kind, _ in after if kind == "enum"}
    for location, kind, value in before - after:
        is_relaxed = kind == "requires" or (kind == "enum" and location not in enums)
        if not is_relaxed:
            yield f"{location} lost {kind} {value}"
    for location, kind, value in after - before:
        if kind == "requires" and location in fields and " response " not in location:
            yield f"{location} now requires {value}"


def _facts(document):
    """Yield (location, kind, value) for everything that a client can rely on."""
    for path, methods in (document["paths"] | document.get("webhooks", {})).items():
        for method, operation in methods.items():
            location = f"{method.upper()} {path}"
            yield location, "id", operation.get("operationId")
            yield from ((location, "tag", tag) for tag in operation.get("tags", ()))
            for parameter in operation.get("parameters", ()):
                name = f"{parameter['in']} {parameter['name']}"
                yield from _schema_facts(document, parameter["schema"], f"{location} {name}")
                if parameter.get("required"):
                    yield location, "requires", name
            # A webhook's body is sent by Sarvex, like a response.
            request = "request" if path in document["paths"] else "response body"
            bodies = {request: operation.get("requestBody", {})}
            bodies |= {f"response {code}": body for code, body in operation["responses"].items()}
            for name, body in bodies.items():
                for content in body.get("content", {}).values():
                    yield from _schema_facts(document, content["schema"], f"{location} {name} ")


def _schema_facts(document, schema, location):
    if reference := schema.get("$ref"):
        schema = document["components"]["schemas"][reference.rpartition("/")[2]]
    types = schema.get("type", [])
    yield from ((location, "type", name) for name in ([types] if isinstance(types, str) else types))
    yield from ((location, "enum", value) for value in schema.get("enum", ()))
    yield from ((location, "requires", name) for name in schema.get("required", ()))
    for part in schema.get("allOf", ()):
        yield from _schema_facts(document, part, location)
    parts = (*schema.get("oneOf", ()), *schema.get("anyOf", ()))
    alternatives = [set(_schema_facts(document, part, location)) for part in parts]
    for fact in set().union(*alternatives):
        # A client can choose an alternative, so a field is required only if all of them say so.
        if fact[1] != "requires" or all(fact in facts for facts in alternatives):
            yield fact
    for name, field in schema.get("properties", {}).items():
        yield location, "field", name
        yield from _schema_facts(document, field, f"{location}.{name}")
    if "items" in schema:
        yield from _schema_facts(document, schema["items"], f"{location}[]")
