"""Correct the schemas that drf-spectacular derives from the request bodies' serializers."""

from __future__ import annotations

from typing import Any

import orjson
from drf_spectacular.generators import SchemaGenerator
from drf_spectacular.plumbing import ResolvedComponent
from rest_framework.serializers import ListField, ListSerializer

from orders.api.openapi.document_schemas import Schema
from orders.api.validation.inputs import MAX_METADATA_KEYS, Metadata, StrictSerializer
from orders.core.charge_details import SAVED


def describe_inputs(result: Schema, generator: SchemaGenerator, **_: Any) -> Schema:
    """Add the fields' limits, and require only what the API does."""
    schemas = result["components"]["schemas"]
    for name, schema in schemas.items():
        form = generator.registry[name, ResolvedComponent.SCHEMA].object
        if isinstance(form, StrictSerializer):
            for field_name, field in form.fields.items():
                _describe_field(schema["properties"][field_name], field)
    payment = schemas["PaymentInput"]
    payment["required"].remove("token")
    payment["if"] = {"properties": {"handler": {"const": SAVED}}}
    payment["else"] = {"required": ["token"]}
    return result


def _describe_field(schema: Schema, field: Any) -> None:
    if "default" in schema:  # openapi-typescript would make the field required
        default = orjson.dumps(schema.pop("default")).decode()
        schema["description"] = f"{schema.get('description', '')} Defaults to {default}.".strip()
    if isinstance(field, ListField | ListSerializer):
        if not field.allow_empty:
            schema["minItems"] = 1
        if max_length := getattr(field, "max_length", None):
            schema["maxItems"] = max_length
    if isinstance(field, Metadata):
        schema["maxProperties"] = MAX_METADATA_KEYS
