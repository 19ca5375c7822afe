"""Serve the public OpenAPI document. It takes a second to build, so each process caches it."""

from __future__ import annotations

from functools import cache
from threading import Lock

import orjson
from django.http import HttpResponse
from drf_spectacular.generators import SchemaGenerator
from drf_spectacular.renderers import OpenApiJsonRenderer
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.views import APIView

_building = Lock()


class OpenApiDocument(APIView):
    """The document depends only on the code, and is the same for every request."""

    authentication_classes = []

    @extend_schema(exclude=True)
    def get(self, request: Request) -> HttpResponse:
        with _building:  # concurrent requests wait for one build
            document = openapi_document()
        return HttpResponse(document, content_type=OpenApiJsonRenderer.media_type)


@cache
def openapi_document() -> bytes:
    schema = SchemaGenerator().get_schema(request=None, public=True)  # type: ignore[no-untyped-call]
    return orjson.dumps(schema, default=str)
