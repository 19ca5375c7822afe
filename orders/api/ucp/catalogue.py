"""UCP's catalogue operations, for any transport: search, lookup and product detail."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from idempotency.responses import ActionResponse
from orders.api.protocols.products import reading_products
from orders.api.ucp import products
from orders.api.ucp.callers import Caller
from orders.api.ucp.capabilities import LOOKUP, SEARCH
from orders.api.ucp.checkouts import render_links
from orders.api.ucp.errors import ProtocolError
from orders.api.ucp.fields import Field
from orders.api.ucp.messages import error as error_message
from orders.api.ucp.operations import requires
from orders.core.responses import success_response
from orders.errors import Invalid, NotFound
from orders.stores.base import ProductFilter
from orders.stores.feeds.short_ids import full_sku
from orders.stores.product_groups import Match, ProductReader
from orders.stores.quotes import ListedProduct

Messages = list[dict[str, str]]

DEFAULT_LIMIT, MAX_LIMIT = 10, 50
MAX_IDS = MAX_CATEGORIES = MAX_OPTIONS = 20
MAX_TEXT, MAX_CURSOR, MAX_INTEGER = 1000, 20_000, 2**53
EVERYTHING = "*"
NEAR = {
    "type": "warning",
    "code": "near_match",
    "content": "Nothing matches the query exactly. These products resemble it.",
}


class EmptySearch(ProtocolError):
    """Some clients read this error only from `messages`."""

    def __init__(self) -> None:
        content = f"Send a query or a filter. The query {EVERYTHING} lists every product."
        super().__init__(400, "invalid_request", content, path="$.query")

    def document(self) -> dict[str, Any]:
        return super().document() | {
            "messages": [error_message(self.code, self.content, self.path)]
        }


@requires(SEARCH)
def search(caller: Caller, body: Any) -> ActionResponse:
    root = Field(body)
    query, filters = root["query"].text(MAX_TEXT), _read_filters(root)
    if not (query or filters):
        raise EmptySearch
    pagination = root["pagination"]
    limit = min(_integer(pagination["limit"], 1) or DEFAULT_LIMIT, MAX_LIMIT)
    # Some clients send the cursor beside the query, and would get the first page for ever.
    cursor = pagination["cursor"].text(MAX_CURSOR) or root["cursor"].text(MAX_CURSOR)
    with reading_products(caller.principal) as reader:
        filters, messages = _in_store_currency(filters, root, reader)
        try:
            page = reader.search(
                "" if query == EVERYTHING else query, filters, cursor=cursor, limit=limit
            )
        except Invalid as error:
            raise pagination["cursor"].error(error.detail) from error
    following = {"cursor": page.next_cursor} if page.next_cursor else {}
    return success_response(
        {
            "ucp": caller.agreement.envelope(SEARCH),
            "products": [_search_result(match, filters) for match in page.matches],
            "pagination": {"has_next_page": bool(following), **following},
            "messages": [*messages, NEAR] if page.near and page.matches else messages,
        }
    )


@requires(LOOKUP)
def lookup(caller: Caller, body: Any) -> ActionResponse:
    root = Field(body)
    field = root["ids"]
    ids = list(dict.fromkeys(id_.text(MAX_TEXT, required=True) for id_ in field.items(MAX_INTEGER)))
    if not ids:
        raise field.error("Must have at least one item.")
    if len(ids) > MAX_IDS:
        raise ProtocolError(
            400, "request_too_large", f"Send at most {MAX_IDS} ids.", path=field.path
        )
    matches, filters, messages = _look_up(caller, root, ids)
    by_product: dict[str, dict[str, Match]] = {}
    for id_, match in matches.items():
        if found := products.available_first(filter(filters.accepts, match.found)):
            by_product.setdefault(match.product_id, {})[id_] = replace(match, found=found)
    messages += [
        {"type": "info", "code": "not_found", "content": id_} for id_ in ids if id_ not in matches
    ]
    return success_response(
        {
            "ucp": caller.agreement.envelope(LOOKUP),
            "products": [_lookup_result(*entry) for entry in by_product.items()],
            "messages": messages,
        }
    )


@requires(LOOKUP)
def get_product(caller: Caller, body: Any) -> ActionResponse:
    root = Field(body)
    id_, wanted = root["id"].text(MAX_TEXT, required=True), _read_selection(root["selected"])
    preferences = [name.text(MAX_TEXT) for name in root["preferences"].items(MAX_OPTIONS)]
    matches, filters, messages = _look_up(caller, root, [id_])
    if (match := matches.get(id_)) is None:
        raise NotFound("No such product.")
    wanted = {} if match.is_exact else wanted
    selected = products.relaxed(match.found, wanted, preferences)
    shown = products.available_first(
        filter(filters.accepts, products.with_selection(match.found, selected))
    )
    if not shown:
        raise NotFound("The product has no variant with these options that passes the filters.")
    if not wanted:
        selected = shown[0].options
        shown = products.with_selection(shown, selected)
    product = products.render_product(match.product_id, match.variants, shown)
    product |= products.render_selection(match.variants, selected)
    for variant in product["variants"]:
        variant["seller"] = {"name": caller.shop.name, "links": render_links(caller.shop)}
    return success_response(
        {"ucp": caller.agreement.envelope(LOOKUP), "product": product, "messages": messages}
    )


def _look_up(
    caller: Caller, root: Field, ids: list[str]
) -> tuple[dict[str, Match], ProductFilter, Messages]:
    filters, names = _read_filters(root), {id_: full_sku(caller.shop.id, id_) for id_ in ids}
    with reading_products(caller.principal) as reader:
        filters, messages = _in_store_currency(filters, root, reader)
        matches = reader.look_up(names.values())
    return {id_: matches[name] for id_, name in names.items() if name in matches}, filters, messages


def _search_result(match: Match, filters: ProductFilter) -> dict[str, Any]:
    ranked = (*products.available_first(match.found), *filter(filters.accepts, match.variants))
    shown = {item.sku: item for item in ranked}
    return products.render_product(match.product_id, match.variants, list(shown.values()))


def _lookup_result(product_id: str, matches: dict[str, Match]) -> dict[str, Any]:
    """Render a product with one variant for each of the ids that led to it."""
    variants: dict[str, ListedProduct] = {}
    inputs: dict[str, list[dict[str, str]]] = {}
    for id_, match in matches.items():
        variants |= {item.sku: item for item in match.variants}
        kind = "exact" if match.is_exact else "featured"
        inputs.setdefault(match.found[0].sku, []).append({"id": id_, "match": kind})
    shown = [variants[sku] for sku in inputs]
    product = products.render_product(product_id, list(variants.values()), shown)
    for variant in product["variants"]:
        variant["inputs"] = inputs[variant["id"]]
    return product


def _read_filters(root: Field) -> ProductFilter:
    filters = root["filters"]
    low, high = (_integer(filters["price"][name], 0) for name in ("min", "max"))
    if low is not None and high is not None and high < low:
        raise filters["price"]["max"].error("Must not be less than min.")
    if not isinstance(filters["available"].value, bool | None):
        raise filters["available"].error("Must be true or false.")
    categories = (name.text(MAX_TEXT) for name in filters["categories"].items(MAX_CATEGORIES))
    return ProductFilter(
        min_price=low,
        max_price=high,
        in_stock=bool(filters["available"].value),
        categories=tuple(filter(None, categories)),
    )


def _in_store_currency(
    filters: ProductFilter, root: Field, reader: ProductReader
) -> tuple[ProductFilter, Messages]:
    """Drop price limits in another currency, with a warning. Sarvex has no exchange rates."""
    unpriced = replace(filters, min_price=None, max_price=None)
    wanted = root["context"]["currency"].text(MAX_TEXT).upper()
    if filters == unpriced or not wanted or wanted == (currency := reader.currency().upper()):
        return filters, []
    content = f"The price filter was not applied, because the shop's prices are in {currency}."
    return unpriced, [{"type": "warning", "code": "price_filter_ignored", "content": content}]


def _read_selection(field: Field) -> dict[str, str]:
    selected: dict[str, str] = {}
    for option in field.items(MAX_OPTIONS):
        name = option["name"].text(MAX_TEXT, required=True).casefold()
        if name in selected:
            raise option["name"].error("Each option can be selected only once.")
        selected[name] = option["label"].text(MAX_TEXT, required=True)
    return selected


def _integer(field: Field, minimum: int) -> int | None:
    return None if field.value is None else field.integer(minimum, MAX_INTEGER)
