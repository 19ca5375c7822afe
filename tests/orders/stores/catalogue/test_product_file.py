"""Read product files as spreadsheets save them, without a database."""

import codecs

import pytest

from orders.base.spreadsheet import UnreadableFile
from orders.stores.catalogue.product_file import read_products

HEADER = "sku,name,price,stock\n"
PLAIN = HEADER + "TEE-M,Café tee,1234.50,1000\nMUG,Mug,9.00,\n"
PRODUCTS = [
    {"sku": "TEE-M", "name": "Café tee", "unit_amount": 123450, "stock": 1000},
    {"sku": "MUG", "name": "Mug", "unit_amount": 900},
]


def read(content, currency="eur"):
    """Return a file's products, and its errors as sentences."""
    content = content.encode() if isinstance(content, str) else content
    try:
        file = read_products(content, currency=currency, progress=lambda *_: None)
    except UnreadableFile as error:
        return [], [str(error.problem)]
    return [values for _, values in file.rows.values()], list(map(str, file.problems))


SAME_PRODUCTS = {
    "plain": PLAIN,
    "bom": PLAIN.encode("utf-8-sig"),
    "utf-16": PLAIN.replace(",", "\t").encode("utf-16"),
    "utf-16 without bom": PLAIN.encode("utf-16-be"),
    "windows-1252": PLAIN.encode("cp1252"),
    "cr": PLAIN.replace("\n", "\r"),
    "crlf and padding": PLAIN.replace("\n", "\r\n") + "\0\0\x1a",
    "sep line": "sep=;\n" + PLAIN.replace(",", ";"),
    "german": "Artikelnummer;Name;Preis (€);Bestand\nTEE-M;Café tee;1.234,50 €;1.000\nMUG;Mug;9;\n",
    "french": "sku;nom;prix;stock\nTEE-M;Café tee;1\u202f234,5;1\xa0000\nMUG;Mug;9,00\xa0EUR;\n",
    "formatted": HEADER + 'TEE-M,Café tee,"€1,234.50","1,000"\nMUG,Mug,9.0000,\n',
    "float stock": PLAIN.replace("1000", "1000.0"),
    "titles": "Price list; spring,,,\nSKU,see below\n\n,,,\n" + PLAIN,
    "empty rows and columns": "".join(f",{line},,\n,,,\n\n" for line in PLAIN.splitlines()),
    "trailing delimiters": HEADER + "TEE-M,Café tee,1234.50,1000,\nMUG,Mug,9,,\n",
    "order and synonyms": (
        " QTY , Unit_Price ,Notes,Product Name,Item No.\n1000,1234.5,x,Café tee,TEE-M\n,9,,Mug,MUG"
    ),
    "line break": PLAIN.replace("Café tee", '"Café\r\ntee"'),
    "total row": PLAIN + "Total,,1243.50,1000\n",
    "repeated header": PLAIN.replace("MUG", HEADER + "MUG"),
    "text formula": PLAIN.replace("MUG", '="MUG"'),
    "huge ignored cell": PLAIN.replace("stock", "stock,notes").replace(
        "1000", "1000," + "x" * 10**6
    ),
}


@pytest.mark.parametrize("form", SAME_PRODUCTS)
def test_reads_the_same_products(form):
    assert read(SAME_PRODUCTS[form]) == (PRODUCTS, [])


@pytest.mark.parametrize(
    ("currency", "price", "other_price", "amount"),
    [
        ("usd", "1,234", "9.99", 123400),
        ("usd", "1.234", "9,99", 123400),
        ("usd", "1,234", "9", None),
        ("usd", "1.234", "9", None),
        ("usd", "1.234", "9.99", None),
        ("usd", "12.500", "9.99", None),
        ("usd", "1.2340", "9", None),
        ("usd", "0.125", "9", None),
        ("usd", "19.989999999999998", "9", None),
        ("usd", "1,234,000", "9", 123400000),
        ("usd", ".5", "9", 50),
        ("usd", "0", "9", 0),
        ("usd", "€5", "9", None),
        ("usd", "1E+3", "9", None),
        ("jpy", "¥1,500", "9", 1500),
        ("jpy", "1500.00", "9", 1500),
        ("jpy", "15.5", "9", None),
        ("isk", "1.500 kr", "9", 150000),
        ("kwd", "1.250", "9", 1250),
        ("kwd", "1,250", "9", None),
        ("kwd", "1,250", "0,500", 1250),
        ("kwd", "1.255", "9", None),
    ],
)
def test_never_guesses_or_rounds_a_price(currency, price, other_price, amount):
    products, errors = read(f"sku;price\nA;{price}\nB;{other_price}", currency)

    assert {row["sku"]: row["unit_amount"] for row in products}.get("A") == amount
    assert len(errors) == (amount is None)


ERRORS = [
    ("", "The file is empty."),
    (b"PK\x03\x04\x14\0", "The file is a workbook (.xlsx"),
    (HEADER, "Row 1: The file has no products"),
    ("TEE,Tee,15,3\n", "Row 1: The header needs a sku column"),
    ("sku,name,price,Price\nA,B,1,2", "Row 1, column D (Price): Column C (price) is also"),
    ("sku,name,Price (USD)\nA,B,1", "Row 1, column C (Price (USD)): Prices must be in EUR"),
    ("sku,price,currency\nA,1,usd", "Row 2, column C (currency): 'usd' is not valid. Prices"),
    (f'Title\n\n{HEADER}A,"B\nC",1,1\nD,E,free,1', "Row 5, column C (price): 'free' is not valid."),
    (PLAIN + "TEE-M,Again,1,1", "Row 4, column A (sku): The SKU 'TEE-M' is also in row 2."),
    (HEADER + ",Mug,1,1", "Row 2, column A (sku): The SKU is empty."),
    (HEADER + "1.23E+12,B,1,1", "Row 2, column A (sku): '1.23E+12' is not valid. A spreadsheet"),
    (HEADER + "A,#N/A,1,1", "Row 2, column B (name): '#N/A' is not valid. This is a formula"),
    (HEADER + "A,B\0,1,1", r"Row 2, column B (name): 'B\x00' is not valid. Must not contain"),
    (HEADER + f"A,{'x' * 10**6},1,1", f"Row 2, column B (name): '{'x' * 40}…' is not valid."),
    (HEADER + "A,B,-1,1", "Row 2, column C (price): '-1' is not valid. Must not be negative."),
    (HEADER + "A,B,1,2.5", "Row 2, column D (stock): '2.5' is not valid. Must be a whole"),
    (HEADER + "A,B,1,1.000", "Row 2, column D (stock): '1.000' is not valid. The '.' could"),
    (HEADER + "A,B,1," + "9" * 15, "Row 2, column D (stock): '999999999999999' is not valid."),
    (HEADER + "A,B,12,50,3", "Row 2, column E: '3' has no heading."),
    (PLAIN + "A,B,12,50,", "Row 4, column C (price): The row has an extra cell"),
    (HEADER + 'A,"B,1,1\nC,D,1,1', "Row 2: A cell starts with a quotation mark"),
    (PLAIN.encode() + b"A,Th\xe9,1,1", "Row 4, column B (name): 'Th\ufffd' has a damaged"),
    (codecs.BOM_UTF16_LE + b"s", "Row 1: The header needs a sku column"),
]


@pytest.mark.parametrize(("content", "error"), ERRORS, ids=[error[:60] for _, error in ERRORS])
def test_names_the_row_column_and_cause(content, error):
    assert [found[: len(error)] for found in read(content)[1]] == [error]


def test_reads_a_woocommerce_export():
    products, errors = read(
        "ID,Type,SKU,Name,Published,In stock?,Stock,Sale price,Regular price,Images\n"
        "1,variable,TEE,Tee,1,1,,,,\n"
        '2,variation,TEE-M,Tee - M,1,1,7,12,15,"https://a.test/1.jpg, https://a.test/2.jpg"\n'
        '3,"simple, virtual",GIFT,Gift,\'-1,0,,,20,\n'
    )

    assert errors == []
    assert [list(product.values()) for product in products] == [
        ["TEE-M", "Tee - M", True, 7, 1500, "https://a.test/1.jpg"],
        ["GIFT", "Gift", False, 0, 2000],
    ]


def test_reads_a_shopify_export():
    products, errors = read(
        "Handle,Title,Published,Option1 Value,Variant SKU,Variant Inventory Tracker,"
        "Variant Inventory Qty,Variant Price,Status\n"
        "tee,Tee,true,M,TEE-M,shopify,7,15.00,active\n"
        "tee,,,L,TEE-L,shopify,0,16.00,\n"
        "tee,,,,,,,,\n"
        "mug,Mug,true,Default Title,'007,,0,9.00,draft\n"
    )

    assert errors == []
    assert [list(product.values()) for product in products] == [
        ["Tee - M", True, "TEE-M", 7, 1500],
        ["Tee - L", True, "TEE-L", 0, 1600],
        ["Mug", False, "007", None, 900],
    ]
