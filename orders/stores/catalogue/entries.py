"""Create, change and delete catalogue entries. Each write is validated and audited."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime
from decimal import Decimal
from typing import Any

from django.db import IntegrityError, transaction

from audit.record import record
from idempotency.responses import Claim
from orders.base.constraints import violated_constraint
from orders.base.json_documents import time_text
from orders.core import audit_entries
from orders.errors import Invalid, NotFound
from orders.models import DiscountCode, Merchant, Product, ShippingOption, TaxRate
from orders.stores.catalogue.fields import clean, known_state
from orders.stores.catalogue.imported_values import comparable
from orders.stores.catalogue.price_changes import InvalidPrice, resolve_prices
from orders.stores.catalogue.rate_defaults import rate_defaults
from orders.stores.catalogue.stock_changes import resolve_stock

Entry = Product | ShippingOption | TaxRate | DiscountCode

_ONE_DISCOUNT = "Set either a percentage or an amount, but not both."
# Constraint name → the field to report, and the message.
_VIOLATIONS = {
    "one_product_per_sku": ("sku", "A product with this SKU already exists."),
    "one_tax_rate_per_region": (
        "country",
        "This country and state already have a tax rate for this class.",
    ),
    "one_discount_per_code": ("code", "This discount code already exists."),
    "one_discount_per_folded_code": ("code", "This discount code already exists."),
    "discounts_are_a_percentage_or_an_amount": ("percent_off", _ONE_DISCOUNT),
    "discounts_are_in_range": ("percent_off", "The discount must be more than zero."),
}


def create_entry[E: Entry](
    kind: type[E],
    *,
    merchant: Merchant,
    values: Mapping[str, Any],
    actor: str,
    now: datetime,
    claim: Claim | None = None,
) -> E:
    """Create an entry from model field values. `claim` links the audit entry to a request.

    Raises:
        Invalid: its `errors` field maps field names to messages.
    """
    cleaned = _with_prices(kind(), _cleaned(values, merchant), now, is_edited=False)
    _check_address(kind(merchant=merchant), cleaned)
    given = [name for name in values if name in cleaned]
    if kind is TaxRate:
        cleaned = rate_defaults(merchant, cleaned["country"]) | cleaned
        given = list(cleaned)
    entry: Any = kind(merchant=merchant, **cleaned | _known_states(kind(), cleaned))
    if isinstance(entry, Product):
        entry.imported_values = {"stock": entry.stock}
    with _constraints_as_errors(), transaction.atomic():
        entry.save(force_insert=True)
        _audit("create", entry, {"after": _facts(entry, given)}, actor, now, claim)
    created: E = entry
    return created


def update_entry[E: Entry](
    entry: E,
    *,
    changes: Mapping[str, Any],
    actor: str,
    now: datetime,
    claim: Claim | None = None,
    is_edited: bool = False,
) -> E:
    """Write only the fields in `changes`, and return the entry as it is now.

    Purchases deduct stock concurrently, so pass `expected_stock` with `stock`, or `stock_change`.
    `is_edited` means that the merchant entered each value, so none was read and written back.

    Raises:
        Invalid, NotFound, StockChanged
    """
    values = _cleaned(changes, entry.merchant)
    if isinstance(entry, Product) and values.get("sku", entry.sku) != entry.sku:
        raise _invalid({"sku": "A SKU cannot be changed. Create a new product instead."})
    with _constraints_as_errors(), transaction.atomic():
        current = _locked(entry)
        _check_address(current, values)
        values |= _known_states(current, values)
        values = resolve_stock(current, values) if isinstance(current, Product) else values
        values = _with_prices(current, values, now, is_edited=is_edited)
        changed = [name for name, value in values.items() if getattr(current, name) != value]
        if changed:
            before = _facts(current, changed)
            saved = {name: values[name] for name in changed}
            if isinstance(current, Product):
                saved |= _derived(current, changed, is_count="stock" in changes)
            vars(current).update(saved)
            current.save(update_fields=list(saved))
            facts = {"before": before, "after": _facts(current, changed)}
            _audit("update", current, facts, actor, now, claim)
    return current


def delete_entry(entry: Entry, *, actor: str, now: datetime) -> None:
    """Delete an entry. Orders keep their own copy of names and prices. Raises `NotFound`."""
    with transaction.atomic():
        current = _locked(entry)
        fields = [field.name for field in current._meta.fields]
        internal = {"id", "merchant", "search", "test_sold", "imported_values", "folded"}
        names = [name for name in fields if name not in internal]
        _audit("delete", current, {"before": _facts(current, names)}, actor, now, None)
        current.delete()
        if isinstance(entry, Product):
            entry.merchant.deleted_products.get_or_create(sku=entry.sku)
        elif isinstance(entry, ShippingOption):
            entry.merchant.had_shipping_option = True
            entry.merchant.save(update_fields=["had_shipping_option"])
        elif isinstance(entry, TaxRate):
            # Setup stores "Keep these rates" as the same answer as "I charge no tax".
            merchant = Merchant.objects.select_for_update(no_key=True).get(id=entry.merchant_id)
            merchant.requires_tax_rate = True
            merchant.save(update_fields=["skipped_steps"])


def entry_type(kind: type[Entry]) -> str:
    """Return the name that the API and the audit log use, such as `tax_rate`."""
    return str(kind._meta.verbose_name).replace(" ", "_")


def _locked[E: Entry](entry: E) -> E:
    rows: Any = type(entry)._default_manager.select_for_update(no_key=True)
    current: E | None = rows.filter(pk=entry.pk).first()
    if current is None:
        raise NotFound(f"The {entry._meta.verbose_name} does not exist.")
    return current


def _derived(product: Product, changed: list[str], *, is_count: bool) -> dict[str, Any]:
    """Return the values that follow from an edit of the `changed` fields."""
    first_edits = {name: comparable(getattr(product, name)) for name in changed}
    derived: dict[str, Any] = {"imported_values": first_edits | product.imported_values}
    if "stock" in changed:
        derived |= {"awaits_count": False, "test_sold": 0 if is_count else product.test_sold}
    return derived


def _cleaned(values: Mapping[str, Any], merchant: Merchant) -> dict[str, Any]:
    cleaned, errors = {}, {}
    for name, value in values.items():
        try:
            cleaned[name] = clean(name, value, merchant.currency)
        except ValueError as error:
            errors[name] = str(error)
    if cleaned.get("amount_off") == 0:
        errors["amount_off"] = "The discount must be more than zero."
    if errors:
        raise _invalid(errors)
    return cleaned


def _with_prices(
    entry: Entry, changes: dict[str, Any], now: datetime, *, is_edited: bool
) -> dict[str, Any]:
    if not isinstance(entry, Product):
        return changes
    try:
        return resolve_prices(entry, changes, now=now, is_edited=is_edited)
    except InvalidPrice as error:
        raise _invalid({error.field: str(error)}) from error


def _check_address(entry: Entry, changes: Mapping[str, Any]) -> None:
    """A pickup that becomes a delivery keeps its address, which then has no effect."""
    if not isinstance(entry, ShippingOption):
        return
    is_pickup, address = changes.get("pickup", entry.pickup), changes.get("address", entry.address)
    if not is_pickup and address not in (None, entry.address):
        raise _invalid({"address": "Only a pickup has an address."})
    if is_pickup and not address and entry.merchant.tax_rates.exists():
        raise _invalid({"address": "Enter the pickup's address, because it decides the tax."})


def _known_states(entry: Entry, changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entry's state fields as codes of its country, if either of them changes."""
    if not changes.keys() & {"country", "state", "countries", "states"}:
        return {}
    values = {**vars(entry), **changes}
    field = "state" if isinstance(entry, TaxRate) else "states"
    if not values[field]:
        return {}
    if isinstance(entry, ShippingOption) and len(values["countries"]) != 1:
        raise _invalid({field: "An option for states must have exactly one country."})
    try:
        if isinstance(entry, TaxRate):
            return {field: known_state(values["country"], values[field])}
        return {
            field: sorted({known_state(values["countries"][0], text) for text in values[field]})
        }
    except ValueError as error:
        raise _invalid({field: str(error)}) from error


def _invalid(errors: Mapping[str, str]) -> Invalid:
    detail = " ".join(f"{name}: {message}" for name, message in errors.items())
    return Invalid(detail, errors={name: [message] for name, message in errors.items()})


@contextmanager
def _constraints_as_errors() -> Iterator[None]:
    try:
        yield
    except IntegrityError as error:
        if (constraint := violated_constraint(error)) not in _VIOLATIONS:
            raise
        name, message = _VIOLATIONS[constraint]
        raise _invalid({name: message}) from error


def _facts(entry: Entry, names: Iterable[str]) -> dict[str, Any]:
    return {name: _as_json(getattr(entry, name)) for name in names}


def _as_json(value: Any) -> Any:
    if isinstance(value, datetime):
        return time_text(value)
    return f"{value.normalize():f}" if isinstance(value, Decimal) else value


def _audit(
    action: str, entry: Entry, facts: dict[str, Any], actor: str, now: datetime, claim: Claim | None
) -> None:
    mutation_type = f"{action}_{entry_type(type(entry))}"
    facts = ({"sku": entry.sku} if isinstance(entry, Product) else {"id": entry.id}) | facts
    if claim:
        record([audit_entries.decided(claim, mutation_type, facts=facts, now=now)])
    else:
        merchant_id = entry.merchant_id
        audit_entry = audit_entries.change_entry
        record(
            [audit_entry(mutation_type, actor=actor, now=now, facts=facts, merchant_id=merchant_id)]
        )
