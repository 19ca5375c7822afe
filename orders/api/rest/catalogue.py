"""The API for products, shipping options, tax rates and discount codes."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, ClassVar
from urllib.parse import quote

from django.http import HttpResponse
from django.urls import path
from django.utils import timezone
from drf_spectacular.utils import extend_schema, extend_schema_view
from rest_framework.request import Request
from rest_framework.response import Response

from idempotency.responses import ActionResponse, Claim
from orders.api.authentication import AGENT, MERCHANT, OPERATOR, Forbidden
from orders.api.idempotent import to_http_response
from orders.api.openapi import catalogue_schemas as schemas
from orders.api.openapi.catalogue_schemas import (
    DISCOUNT_CODES,
    PRODUCTS,
    SHIPPING_OPTIONS,
    TAX_RATES,
)
from orders.api.path_ids import MERCHANT_PATH
from orders.api.protocols.products import product_filters, product_page
from orders.api.rest.endpoints import Endpoint
from orders.api.rest.lists import list_response
from orders.api.rest.optional_keys import claim_of, write_once
from orders.api.rest.orders import one_of
from orders.api.validation.catalogue_documents import DeletedCatalogueEntryDocument
from orders.api.validation.inputs import validated
from orders.core.responses import created, success_response
from orders.errors import NotFound
from orders.models import Merchant
from orders.stores.catalogue.entries import (
    Entry,
    create_entry,
    delete_entry,
    entry_type,
    update_entry,
)
from orders.stores.catalogue.search import filter_condition, search_products

READERS, WRITERS = frozenset({MERCHANT, OPERATOR}), frozenset({MERCHANT})


class CatalogueEndpoint(Endpoint):
    resource: ClassVar[schemas.Resource]

    def entries(self) -> Any:
        rows = self.resource.model._default_manager.select_related("merchant")
        return rows.filter(merchant=self.principal.merchant_id)

    def write_once(self, action: str, write: Callable[[Claim], ActionResponse]) -> HttpResponse:
        """Run `write`, or replay its response if the request repeats an idempotency key."""
        claim = claim_of(self, f"{action}_{entry_type(self.resource.model)}", self.body)
        return to_http_response(write_once(claim, lambda: write(claim)), key=claim.key)


class Collection(CatalogueEndpoint):
    roles = {"GET": READERS, "POST": WRITERS}

    def get(self, request: Request, merchant_id: str) -> Response:
        return list_response(self, self.entries(), self.resource.document.of)

    def post(self, request: Request, merchant_id: str) -> HttpResponse:
        resource = self.resource
        values = validated(resource.create_input, self.body)

        def create(claim: Claim) -> ActionResponse:
            entry = create_entry(
                resource.model,
                merchant=Merchant.objects.get(id=merchant_id),
                values=values,
                actor=claim.actor,
                claim=claim,
                now=timezone.now(),
            )
            name = quote(getattr(entry, resource.key), safe="")
            location = f"/merchants/{merchant_id}/{resource.collection}/{name}"
            return created(resource.document.of(entry), location=location)

        return self.write_once("create", create)


class OneEntry(CatalogueEndpoint):
    roles = {"GET": READERS, "POST": WRITERS, "DELETE": WRITERS}

    def entry(self) -> Entry:
        key, name = self.resource.key, self.kwargs[self.resource.key]
        entry: Entry | None = None if "\0" in name else self.entries().filter(**{key: name}).first()
        if entry is None:
            raise NotFound(f"The {self.resource.name} does not exist.")
        return entry

    def get(self, request: Request, **_: str) -> Response:
        return Response(self.resource.document.of(self.entry()))

    def post(self, request: Request, **_: str) -> HttpResponse:
        changes = validated(self.resource.change_input, self.body)

        def update(claim: Claim) -> ActionResponse:
            entry = update_entry(
                self.entry(), changes=changes, actor=claim.actor, claim=claim, now=timezone.now()
            )
            return success_response(self.resource.document.of(entry))

        return self.write_once("update", update)

    def delete(self, request: Request, **names: str) -> Response:
        delete_entry(self.entry(), actor=self.principal.actor, now=timezone.now())
        kind, name = entry_type(self.resource.model), names[self.resource.key]
        return Response(DeletedCatalogueEntryDocument.of(None, object=kind, id=name))


@extend_schema_view(post=schemas.describe_create(PRODUCTS))
class Products(Collection):
    resource = PRODUCTS
    roles = {"GET": READERS | {AGENT}, "POST": WRITERS}
    filters = frozenset({"q", "sku", "min_price", "max_price", "in_stock", "include"})

    @extend_schema(**schemas.LIST_PRODUCTS)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns the products for sale in the connected store, or else the built-in catalogue."""
        parameters = request.query_params.dict()
        if "include" not in parameters:
            return Response(product_page(self.principal, parameters))
        one_of("include", parameters["include"], ["all"])
        if self.principal.is_agent:
            raise Forbidden("include=all requires an API key with the merchant or operator role.")
        rows = search_products(Merchant.objects.get(id=merchant_id), parameters.get("q", ""))
        rows = rows.filter(filter_condition(product_filters(parameters), timezone.now()))
        if sku := parameters.get("sku"):
            rows = rows.filter(sku=sku)
        rows = rows.select_related("merchant")
        return list_response(self, rows, PRODUCTS.document.of, order=("sku",))


def _collection(resource: schemas.Resource) -> Any:
    view: Any = type(f"{resource.model.__name__}s", (Collection,), {"resource": resource})
    describe = extend_schema_view(
        get=schemas.describe_list(resource), post=schemas.describe_create(resource)
    )
    return describe(view).as_view()


def _one_entry(resource: schemas.Resource) -> Any:
    view = type(f"One{resource.model.__name__}", (OneEntry,), {"resource": resource})
    return schemas.describe_entry(resource)(view).as_view()


urlpatterns = [
    path(f"{MERCHANT_PATH}/products", Products.as_view()),
    path(f"{MERCHANT_PATH}/products/<path:sku>", _one_entry(PRODUCTS)),
    path(f"{MERCHANT_PATH}/shipping-options", _collection(SHIPPING_OPTIONS)),
    path(f"{MERCHANT_PATH}/shipping-options/<str:id>", _one_entry(SHIPPING_OPTIONS)),
    path(f"{MERCHANT_PATH}/tax-rates", _collection(TAX_RATES)),
    path(f"{MERCHANT_PATH}/tax-rates/<str:id>", _one_entry(TAX_RATES)),
    path(f"{MERCHANT_PATH}/discount-codes", _collection(DISCOUNT_CODES)),
    path(f"{MERCHANT_PATH}/discount-codes/<str:id>", _one_entry(DISCOUNT_CODES)),
]
