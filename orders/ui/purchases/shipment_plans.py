"""Group one order's batch rows into parcels, by tracking number. Makes no query."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from orders.accounting.order_units import parcels_of
from orders.base.order_items import ItemQuantity, Parcel, PlannedParcel
from orders.base.spreadsheets.spreadsheet_damage import restored_number
from orders.fulfilment.parcel_contents import left_to_ship
from orders.fulfilment.tracking_numbers import plain_number
from orders.models import Order
from orders.ui.purchases.shipment_lines import ParsedLine

MAX_PARCELS = 50
ALREADY_SHIPPED = (
    "Already shipped. To change its tracking, open the order and choose Edit tracking."
)
EARLIER_PARCEL = "An earlier parcel has this tracking number."
Rows = Sequence[ParsedLine]


class CannotShip(Exception):
    """None of the order's rows ships. The message says why."""


@dataclass(frozen=True, slots=True)
class Plan:
    parcels: list[PlannedParcel]
    warnings: list[str]


def plan_parcels(order: Order, rows: Rows, recorded: Mapping[str, Parcel]) -> Plan:
    """Return the parcels that the order does not have yet. Raises `CannotShip`.

    `recorded` has the order's parcels by each `plain_number` that they have had.
    """
    rows, warnings = _shipped_rows(rows)
    groups = _by_number(rows)
    new = [group for number, group in groups.items() if number not in recorded]
    left, parcels = Counter(left_to_ship(order)), []
    if order.status == Order.Status.SHIPPED:
        is_tracked = parcels_of(order)[-1]["tracking_number"] and "" not in groups
        if not is_tracked or any(row.sku for group in new for row in group):
            raise CannotShip(ALREADY_SHIPPED)
        warnings.append(f"{ALREADY_SHIPPED} “Ship anyway” adds another box.")
    elif any(row.sku for row in rows):
        for number in groups.keys() & recorded.keys():
            _require_recorded(order, groups[number], recorded[number])
        for group in (each for each in new if any(row.sku or row.quantity for row in each)):
            items = _take(order, group, left)
            parcels.append(_parcel(*group[0].boxes[0], group, items))
            warnings += _item_warnings(order, group, items)
    else:
        if not new:
            new, warnings = list(groups.values()), [*warnings, EARLIER_PARCEL]
        parcels.append(_parcel(*new[0][0].boxes[0], new[0], _items(left)))
        stated = sum(row.quantity or 0 for group in new for row in group)
        if 0 < stated < left.total():
            warnings.append(
                f"The quantity is {stated}, but no SKU says of which item."
                f" “Ship anyway” ships all {left.total()}."
            )
    planned = (parcel["tracking_number"] or parcel.get("tracking_url") for parcel in parcels)
    parcels += _boxes(rows, {*recorded, *map(plain_number, planned)})
    _drop_earlier_links(parcels, recorded)
    if not parcels:
        raise CannotShip(ALREADY_SHIPPED)
    if len(parcels) > MAX_PARCELS:
        raise CannotShip(f"A batch can add at most {MAX_PARCELS} parcels to an order.")
    warnings += [row.warning for group in new for row in group if row.warning]
    return Plan(parcels, list(dict.fromkeys(warnings)))


def _drop_earlier_links(parcels: list[PlannedParcel], recorded: Mapping[str, Parcel]) -> None:
    """An orders export keeps the last parcel's link when a new number is typed into its row."""
    for parcel in parcels:
        link = plain_number(parcel.get("tracking_url"))
        is_own = plain_number(parcel["tracking_number"]) in link
        if not is_own and any(number in link for number in recorded.keys() - {link}):
            parcel["tracking_url"] = None


def _by_number(rows: Rows) -> dict[str, list[ParsedLine]]:
    groups = defaultdict(list)
    for row in rows:
        groups[plain_number(row.tracking)].append(row)
    return groups


def _shipped_rows(rows: Rows) -> tuple[Rows, list[str]]:
    """Leave out voided labels and back orders. Return the other rows, and warnings."""
    voided = {row.tracking for row in rows if row.is_void}
    rows = [row for row in rows if row.tracking not in voided]
    if not rows:
        raise CannotShip("The label is voided.")
    if not any(row.sku for row in rows) and len({row.quantity == 0 for row in rows}) > 1:
        raise CannotShip("A row has the quantity 0, but no SKU says of which item.")
    rows = [row for row in rows if row.quantity != 0]
    if not rows:
        raise CannotShip("The order's rows have the quantity 0.")
    # Beside rows with numbers, a link alone may be a formula's result for an unshipped item.
    tracked = [row for row in rows if row.tracking_number] or [row for row in rows if row.tracking]
    return tracked or rows, [
        f"Row {row.number} has no tracking number, and is left out."
        for row in rows
        if tracked and row not in tracked
    ]


def _take(order: Order, rows: Rows, left: Counter[int]) -> list[ItemQuantity]:
    """Take the rows' units out of `left`. A row without a quantity takes all of its SKU."""
    taken: Counter[int] = Counter()
    for row in rows:
        indexes = _lines_of(order, row)
        available = sum(left[index] for index in indexes)
        wanted = row.quantity or available or 1
        if wanted > available:
            raise CannotShip(
                f"Row {row.number}: {available} of {row.sku} can be shipped, not {wanted}."
            )
        for index in indexes:
            count = min(wanted, left[index])
            taken[index] += count
            left[index] -= count
            wanted -= count
    return _items(taken)


def _lines_of(order: Order, row: ParsedLine) -> list[int]:
    if not row.sku:
        raise CannotShip(f"Row {row.number}: The SKU is missing.")
    skus = [
        (str(item.get("sku") or item.get("name") or ""), item.get("shop_sku", ""))
        for item in order.line_items
    ]
    folded = row.sku.casefold()
    exact = [index for index, pair in enumerate(skus) if row.sku in pair]
    similar = [index for index, pair in enumerate(skus) if folded in map(str.casefold, pair)]
    if not similar and (digits := plain_number(restored_number(row.sku))).isdecimal():
        similar = [index for index, pair in enumerate(skus) if digits in map(plain_number, pair)]
    if not similar:
        raise CannotShip(f"Row {row.number}: The order has no item with the SKU {row.sku}.")
    return sorted(exact or similar, key=lambda index: skus[index][0].casefold() != folded)


def _require_recorded(order: Order, rows: Rows, parcel: Parcel) -> None:
    packed = Counter({item["index"]: item["quantity"] for item in parcel["line_items"]})
    try:
        _take(order, [row for row in rows if row.sku], packed)
    except CannotShip as error:
        raise CannotShip(f"Row {rows[0].number}: {EARLIER_PARCEL} It has other items.") from error


def _item_warnings(order: Order, rows: Rows, items: list[ItemQuantity]) -> Iterator[str]:
    counts = Counter({item["index"]: item["quantity"] for item in items})
    seen, left = set(), left_to_ship(order)
    for row in rows:
        indexes = _lines_of(order, row)
        if (row.sku, row.quantity) in seen:
            yield f"Row {row.number} repeats an earlier row. Their quantities are added."
        seen.add((row.sku, row.quantity))
        if row.quantity is None and sum(counts[index] for index in indexes) > 1:
            yield f"Row {row.number} has no quantity, so all of {row.sku} would ship."
        if len(indexes) > 1 and any(counts[index] < left.get(index, 0) for index in indexes):
            yield _ambiguous_sku(order, row.sku, {index: counts[index] for index in indexes})
    # Only a tracking number tells a new parcel from one that is listed again.
    for parcel in parcels_of(order):
        is_tracked = parcel["tracking_number"] and rows[0].tracking_number
        if not is_tracked and any(counts[item["index"]] for item in parcel["line_items"]):
            yield "An earlier parcel has some of these items. Check that this is a new parcel."


def _ambiguous_sku(order: Order, sku: str, counts: Mapping[int, int]) -> str:
    lines = [(order.line_items[index], count) for index, count in counts.items()]
    if len({item.get("sku") for item, _ in lines}) == 1:
        return f"Several lines have the SKU {sku}. Check the items."
    choices = " or ".join(str(item.get("sku") or item.get("name")) for item, _ in lines)
    shipped = ", ".join(f"{count} of {item.get('name')}" for item, count in lines if count)
    return f"Several items have the SKU {sku}. Enter {choices}. “Ship anyway” ships {shipped}."


def _boxes(rows: Rows, known: set[str]) -> Iterator[PlannedParcel]:
    """Yield a parcel without items for each other number: the file does not say what is in it."""
    for row in rows:
        for number, link in row.boxes:
            if (key := plain_number(number or link)) and key not in known:
                known.add(key)
                yield _parcel(number, link, [row, *rows], [])


def _parcel(number: str, link: str, rows: Rows, items: list[ItemQuantity]) -> PlannedParcel:
    carrier = next((row.carrier for row in rows if row.carrier), None)
    link = link or next(filter(None, (dict(row.boxes).get(number) for row in rows)), "")
    return PlannedParcel(
        carrier=carrier, tracking_number=number or None, tracking_url=link or None, line_items=items
    )


def _items(counts: Mapping[int, int]) -> list[ItemQuantity]:
    return [{"index": index, "quantity": count} for index, count in sorted(counts.items()) if count]
