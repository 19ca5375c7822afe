"""A visitor's cart and its price, which is recalculated for every response."""

from __future__ import annotations

from dataclasses import dataclass, field
from decimal import Decimal

from . import addresses, coupons, products, taxes
from .shop import ZERO, Record, Shop, total_of

PICKUP = "local_pickup"
PICKUPS = (PICKUP, "pickup_location")
# A product's id, and the values of its attributes that are set to "Any".
ItemKey = tuple[int, tuple[tuple[str, str], ...]]


@dataclass(slots=True)
class Cart:
    customer: Record  # `billing` and `shipping`
    quantities: dict[ItemKey, int] = field(default_factory=dict)
    codes: list[str] = field(default_factory=list)
    chosen_rate: str = ""
    offered_rates: list[str] = field(default_factory=list)


def new_cart(shop: Shop) -> Cart:
    """A new visitor is assumed to be in the shop's own country and state."""
    region = {name: shop.base_address[name] for name in ("country", "state")}
    return Cart({kind: addresses.blank(kind) | region for kind in ("billing", "shipping")})


@dataclass(slots=True)
class Amount:
    """An amount without tax and its taxes, neither rounded."""

    net: Decimal
    taxes: taxes.Taxes


@dataclass(slots=True)
class Rate:
    id: str
    method: Record
    cost: Amount


class Pricing:
    """Prices a cart. It also drops coupons that became invalid, and chooses a shipping rate."""

    def __init__(self, shop: Shop, cart: Cart) -> None:
        self.shop, self.cart = shop, cart
        self.errors: list[Record] = []
        self._price_items()
        self.parcel = [line for line in self.lines if not line.product["virtual"]]
        self.needs_shipping = bool(
            self.parcel
            and (shop.all("shipping_methods") or shop.all("pickup_locations"))
            and shop.options["ship_to_countries"] != "disabled"
        )
        destination = cart.customer["shipping"]
        self.has_calculated_shipping = self.needs_shipping and (
            not shop.options["shipping_requires_address"]
            or all(destination[name] for name in ("country", "postcode"))
        )
        methods = self._available_methods() if self.has_calculated_shipping else {}
        self._choose_rate(methods)
        self._price_items()  # local pickup is taxed at the shop's address
        self.rates = [Rate(name, method, self._cost(method)) for name, method in methods.items()]
        chosen = (rate.cost for rate in self.rates if rate.id == cart.chosen_rate)
        self.shipping = next(chosen, Amount(ZERO, {}))
        self.fees = self._price_fees() if self.lines else {}

    def _price_fees(self) -> dict[str, Amount]:
        """Fees are entered without tax. A negative one lowers each class's tax in proportion."""
        costs: list[tuple[str | None, Decimal]] = [
            (line.product["tax_class"] if self._rates(line.product) else None, self.total(line).net)
            for line in self.lines
        ]
        costs.append((self.lines[0].product["tax_class"], self.shipping.net))
        fees, left = {}, total_of(cost for _, cost in costs)
        for fee in sorted(self.shop.all("fees"), key=lambda fee: -Decimal(fee["cost"])):
            net = max(Decimal(fee["cost"]), -left)
            left += net
            if net < 0:
                whole = total_of(cost for _, cost in costs)
                shares = [(name, net * cost / whole) for name, cost in costs]
            else:
                shares = [(fee["tax_class"], net)]
                costs += shares
            amount = fees[fee["name"]] = Amount(net, {})
            for name, share in () if fee.get("after_tax") else shares:
                rates = [] if name is None else taxes.find_rates(self.shop, self.address, name)
                for key, tax in taxes.added_to(share, rates).items():
                    amount.taxes[key] = amount.taxes.get(key, ZERO) + tax
        return fees

    def _price_items(self) -> None:
        shop, cart = self.shop, self.cart
        self.address = taxes.taxed_address(shop, cart.customer, cart.chosen_rate.split(":")[:1])
        if location := _pickup_locations(shop).get(cart.chosen_rate):
            self.address = location["address"]
        self.lines = []
        for (product_id, choices), quantity in cart.quantities.items():
            product = shop.account["products"][str(product_id)]
            price = self.local_price(product, products.price(product) * quantity)
            self.lines.append(coupons.Discountable(product, quantity, price, choices=choices))
        self.coupons = []
        for code in list(cart.codes):
            try:
                self.coupons.append(self.validate_coupon(code))
            except coupons.InvalidCoupon as error:
                cart.codes.remove(code)
                problem = {"code": "woocommerce_rest_cart_coupon_error", "message": str(error)}
                self.errors.append(problem)
        for coupon in sorted(self.coupons, key=_coupon_order):
            coupons.apply(shop, coupon, self.lines)

    def validate_coupon(self, code: str) -> Record:
        email = self.cart.customer["billing"]["email"]
        return coupons.validate(self.shop, code, self.lines, email, in_cart=True)

    def _rates(self, product: Record) -> list[Record]:
        if product["tax_status"] != "taxable":
            return []
        return taxes.find_rates(self.shop, self.address, product["tax_class"])

    def local_price(self, product: Record, price: Decimal) -> Decimal:
        """In a price that includes tax, replace the shop's own tax with the buyer's."""
        shop, rates = self.shop, self._rates(product)
        base_rates = taxes.find_rates(shop, shop.base_address, product["tax_class"])
        if not shop.prices_include_tax or rates == base_rates:
            return price
        net = taxes.net_price(shop, product, price)
        return net + total_of(taxes.added_to(net, rates).values())

    def split(self, product: Record, price: Decimal) -> Amount:
        if not self.shop.prices_include_tax:
            return Amount(price, taxes.added_to(price, self._rates(product)))
        included = taxes.included_in(price, self._rates(product))
        return Amount(price - total_of(included.values()), included)

    def displayed_price(self, product: Record, price: Decimal) -> Decimal:
        amount = self.split(product, self.local_price(product, price))
        display = self.shop.options["tax_display_cart"]
        has_tax = display == "incl" if display else self.shop.prices_include_tax
        return self.shop.round(amount.net + (total_of(amount.taxes.values()) if has_tax else 0))

    def subtotal(self, line: coupons.Discountable) -> Amount:
        return self.split(line.product, line.price)

    def total(self, line: coupons.Discountable) -> Amount:
        return self.split(line.product, line.price - line.discount)

    def discount(self, codes: list[str]) -> tuple[Decimal, Decimal]:
        """Return these coupons' discount on the net amount and on the tax."""
        parts = [
            self.split(line.product, line.discounts.get(code, ZERO))
            for line in self.lines
            for code in codes
        ]
        tax = total_of(tax for part in parts for tax in part.taxes.values())
        return total_of(part.net for part in parts), tax

    def _available_methods(self) -> dict[str, Record]:
        """Only the first zone that contains the address counts. The one without regions is last."""
        address, methods = self.cart.customer["shipping"], self.shop.all("shipping_methods")
        regions = {address["country"], f"{address['country']}:{address['state']}"}
        zones = (method["regions"] for method in methods if regions & set(method["regions"]))
        zone: list[str] = next(zones, [])
        spent = max(ZERO, self.shop.round(total_of(self.total(line).net for line in self.lines)))
        has_coupon = any(coupon["free_shipping"] for coupon in self.coupons)
        return {
            f"{method['method']}:{method['id']}": method
            for method in methods
            if method["regions"] == zone
            and (method["method"] in PICKUPS or self.shop.ships_to(address["country"]))
            and (has_coupon or spent >= Decimal(method["min_amount"]))
            and (has_coupon or not method.get("requires_coupon"))
        } | _pickup_locations(self.shop)

    def _choose_rate(self, methods: dict[str, Record]) -> None:
        """The choice returns to the default when it is unknown or the rates on offer change."""
        cart = self.cart
        keeps_choice = cart.offered_rates == list(methods) or cart.chosen_rate.startswith(PICKUPS)
        if cart.chosen_rate not in methods or not keeps_choice:
            preferred = [name for name in methods if not name.startswith(PICKUPS)]
            if any(coupon["free_shipping"] for coupon in self.coupons):
                preferred.sort(key=lambda name: not name.startswith("free_shipping"))
            # Pickup is the default only in a shop that ships nowhere.
            all_methods = self.shop.all("shipping_methods")
            ships = any(method["method"] not in PICKUPS for method in all_methods)
            cart.chosen_rate = next(iter(preferred if ships else methods), "")
        cart.offered_rates = list(methods)

    def _cost(self, method: Record) -> Amount:
        """A shipping cost is entered without tax, even if prices include it."""
        units = sum(line.quantity for line in self.parcel)
        cost = self.shop.round(
            Decimal(method["cost"]) + Decimal(method.get("cost_per_item", 0)) * units
        )
        classes = [
            line.product["tax_class"]
            for line in self.lines
            if line.product["tax_status"] != "none" and not line.product["virtual"]
        ]
        rates = taxes.shipping_rates(self.shop, self.address, classes)
        return Amount(cost, taxes.added_to(cost, rates if method["taxable"] and cost else []))


def _pickup_locations(shop: Shop) -> dict[str, Record]:
    """Pickup locations belong to no zone, so they are offered for every address."""
    locations = enumerate(shop.all("pickup_locations"))
    return {f"pickup_location:{index}": location for index, location in locations}


def _coupon_order(coupon: Record) -> tuple[int, Decimal, int]:
    return coupons.TYPES.index(coupon["discount_type"]), Decimal(coupon["amount"]), -coupon["id"]
