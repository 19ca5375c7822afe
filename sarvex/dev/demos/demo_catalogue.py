"""The demo merchant's products. There are twenty, so that the API lists them on one page."""

from __future__ import annotations

from typing import Any

_TEE = ("Clothing > T-shirts", "A crew-neck T-shirt in heavy organic cotton.")
# SKU, name, price in cents, stock, category, description. The SKU's first word names the picture.
_PRODUCTS = (
    ("TEE-S", "Black tee, small", 1500, 100_000, *_TEE),
    ("TEE-M", "Black tee, medium", 1500, 100_000, *_TEE),
    ("TEE-L", "Black tee, large", 1500, 100_000, *_TEE),
    ("MUG", "Blue mug", 1200, 250, "Kitchen > Mugs",
     "A glazed stoneware mug for coffee or tea. It holds 350 ml."),
    ("PRINT", "Signed print", 4500, 3, "Art", "A numbered landscape on A3 cotton paper."),
    ("EBOOK", "Field guide, PDF", 900, None, "Books",
     "An illustrated guide to coastal birds, as a download."),
    ("BEANS", "House coffee, 500 g", 1850, 180, "Pantry",
     "Whole beans with notes of cocoa and plum, roasted every Monday."),
    ("SENCHA", "Sencha, 100 g", 1400, 95, "Pantry", "Loose green tea in a refillable tin."),
    ("HONEY", "Wildflower honey", 1100, 72, "Pantry", "Raw summer honey in a 340 g jar."),
    ("KETTLE", "Pour-over kettle", 6400, 34, "Kitchen", "One litre, with a gooseneck spout."),
    ("GRINDER", "Hand grinder", 7200, 28, "Kitchen", "Ceramic burrs in a walnut case."),
    ("CARAFE", "Glass carafe", 3400, 46, "Kitchen", "Brews and serves four cups."),
    ("BOWLS", "Pair of breakfast bowls", 2800, 60, "Kitchen", "Glazed in sage and clay."),
    ("APRON", "Linen apron", 3800, 41, "Kitchen", "Washed linen with a deep front pocket."),
    ("CANDLE", "Cedar candle", 2200, 88, "Home", "Soy wax that burns for forty hours."),
    ("LAMP", "Oak desk lamp", 8900, 19, "Home", "An adjustable arm with an enamel shade."),
    ("PLANTER", "Terracotta planter", 1900, 54, "Home", "A 14 cm pot with a saucer."),
    ("THROW", "Merino throw", 12900, 22, "Home", "A soft striped blanket, 130 by 180 cm."),
    ("TOTE", "Canvas tote", 2400, 120, "Bags", "A sturdy bag for a day at the market."),
    ("NOTES", "Dotted notebook", 950, 210, "Stationery", "A5, with 160 pages that lie flat."),
)  # fmt: skip
_EXTRAS: dict[str, dict[str, Any]] = {
    **{
        f"TEE-{size}": {"group": "black-tee", "options": {"Size": size, "Colour": "Black"}}
        for size in "SML"
    },
    "MUG": {"gtin": "2000000000015"},  # in the range for a shop's internal use
    "EBOOK": {"requires_shipping": False},
}
CATALOGUE = tuple(product[:4] for product in _PRODUCTS)
DETAILS = {
    sku: {"category": category, "description": description, **_EXTRAS.get(sku, {})}
    for sku, _, _, _, category, description in _PRODUCTS
}
