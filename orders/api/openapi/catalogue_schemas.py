"""The catalogue's four resources, and the OpenAPI descriptions of their routes."""

from __future__ import annotations

from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from drf_spectacular.utils import extend_schema, extend_schema_view

from orders.api.openapi.document_schemas import page_of
from orders.api.openapi.responses import (
    BODY_ERRORS,
    KEY_ERRORS,
    describe_responses,
    describe_route,
    ok,
    page,
)
from orders.api.openapi.schemas import PAGE, key_parameter, query, request_example
from orders.api.validation import catalogue_documents as bodies
from orders.api.validation.inputs import StrictSerializer
from orders.base.json_documents import Document
from orders.models import DiscountCode, Merchant, Product, ShippingOption, TaxRate
from orders.stores.catalogue.entries import Entry, entry_type
from orders.stores.quotes import ListedProduct

_ID = "01a22f726d8e7a52a99dbd92ab696624"
_ACME = Merchant(id="acme", currency="usd")


@dataclass(frozen=True, slots=True, kw_only=True)
class Resource:
    """One kind of entry in the API. `key` is the field that its URL has."""

    example: Entry
    example_fields: tuple[str, ...]
    document: type[Document]
    create_input: type[StrictSerializer]
    change_input: type[StrictSerializer]
    key: str = "id"
    change_errors: tuple[str, ...] = ()

    @property
    def model(self) -> type[Entry]:
        return type(self.example)

    @property
    def name(self) -> str:
        return str(self.model._meta.verbose_name)

    @property
    def collection(self) -> str:
        return f"{self.name.replace(' ', '-')}s"


PRODUCTS = Resource(
    example=Product(merchant=_ACME, sku="TEE-M", name="Black tee", unit_amount=1500, stock=40),
    example_fields=("sku", "name", "unit_amount", "stock"),
    document=bodies.ProductDocument,
    create_input=bodies.ProductInput,
    change_input=bodies.ProductChangeInput,
    key="sku",
    change_errors=("stock_changed",),
)
SHIPPING_OPTIONS = Resource(
    example=ShippingOption(
        merchant=_ACME, id=f"shp_{_ID}", name="Standard", countries=["US"], amount=500
    ),
    example_fields=("name", "countries", "amount"),
    document=bodies.ShippingOptionDocument,
    create_input=bodies.ShippingOptionInput,
    change_input=bodies.ShippingOptionChangeInput,
)
TAX_RATES = Resource(
    example=TaxRate(
        merchant=_ACME, id=f"txr_{_ID}", country="US", state="NY", percentage=Decimal("8.875")
    ),
    example_fields=("country", "state", "percentage"),
    document=bodies.TaxRateDocument,
    create_input=bodies.TaxRateInput,
    change_input=bodies.TaxRateChangeInput,
)
DISCOUNT_CODES = Resource(
    example=DiscountCode(merchant=_ACME, id=f"dsc_{_ID}", code="WELCOME", percent_off=Decimal(10)),
    example_fields=("code", "percent_off"),
    document=bodies.DiscountCodeDocument,
    create_input=bodies.DiscountCodeInput,
    change_input=bodies.DiscountCodeChangeInput,
)

_LISTED = ListedProduct(sku="TEE-M", name="Black tee", currency="usd", unit_amount=1500, stock=40)
LIST_PRODUCTS = describe_route(
    "listProducts",
    "List products",
    page(
        "A page of listed products or, with `include=all`, of products.",
        bodies.ListedProductDocument,
        bodies.ListedProductDocument.of(_LISTED, stock=_LISTED.stock),
    )._replace(
        schema={"anyOf": [page_of(bodies.ListedProductDocument), page_of(bodies.ProductDocument)]}
    ),
    parameters=[
        query(
            "include",
            "With `all`, every product of the built-in catalogue in SKU order, also hidden and"
            " inactive ones. Not for agents.",
            {"type": "string", "enum": ["all"]},
        ),
        query("q", "Only products that match these words, or else similar ones with `near: true`."),
        query("sku", "Only the product with this SKU."),
        query("min_price", "The lowest `unit_amount`, in minor units.", int),
        query("max_price", "The highest `unit_amount`, in minor units.", int),
        query("in_stock", "If true, leave out products whose `stock` is 0.", bool),
        *PAGE,
    ],
    codes=("store_unavailable",),
)


def describe_list(resource: Resource) -> Any:
    example = resource.document.of(resource.example)
    return extend_schema(
        operation_id=f"list{resource.model.__name__}s",
        summary=f"List {resource.name}s",
        description=f"Returns the built-in catalogue's {resource.name}s, newest first.",
        parameters=PAGE,
        responses=describe_responses(
            page(f"A page of {resource.name}s.", resource.document, example)
        ),
    )


def describe_create(resource: Resource) -> Any:
    description = f"Adds a {resource.name} to the built-in catalogue."
    return _write(resource, "create", description, resource.create_input, resource.example_fields)


def describe_entry(resource: Resource) -> Any:
    """Return the decorator for the view of one entry."""
    name, model = resource.name, resource.model.__name__
    example = resource.document.of(resource.example)
    deleted = bodies.DeletedCatalogueEntryDocument.of(
        None, object=entry_type(resource.model), id=example[resource.key]
    )
    description = "Changes the given fields and keeps the others."
    return extend_schema_view(
        get=extend_schema(
            operation_id=f"read{model}",
            summary=f"Retrieve a {name}",
            description=f"Returns a {name} of the built-in catalogue.",
            responses=describe_responses(ok(f"The {name}.", resource.document, example)),
        ),
        post=_write(
            resource, "update", description, resource.change_input, resource.example_fields[-1:]
        ),
        delete=extend_schema(
            operation_id=f"delete{model}",
            summary=f"Delete a {name}",
            description=f"Deletes the {name}. Existing orders do not change.",
            responses=describe_responses(
                ok(f"The {name} was deleted.", bodies.DeletedCatalogueEntryDocument, deleted)
            ),
        ),
    )


def _write(
    resource: Resource,
    action: str,
    description: str,
    body: type[StrictSerializer],
    fields: tuple[str, ...],
) -> Any:
    example, status = resource.document.of(resource.example), 201 if action == "create" else 200
    return extend_schema(
        operation_id=f"{action}{resource.model.__name__}",
        summary=f"{action.capitalize()} a {resource.name}",
        description=description,
        parameters=[key_parameter(required=False)],
        request=body,
        examples=request_example({name: example[name] for name in fields}),
        responses=describe_responses(
            ok(f"The {resource.name}.", resource.document, example, status=status),
            codes=(*BODY_ERRORS, *KEY_ERRORS, *(() if status == 201 else resource.change_errors)),
        ),
    )
