"""Read product files as spreadsheets save them, without a database."""

import codecs

import pytest

from orders.base.spreadsheets.spreadsheet import UnreadableFile
from orders.stores.catalogue.product_import.product_file import read_products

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
    (b"PK\x03\x04\x14\0", "The workbook is damaged"),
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
    (PLAIN.encode() + b"A,Th\xef\xbf\xbd,1,1", "Row 4, column B (name): 'Th\ufffd' has a damaged"),
    ("sku,price,taxable\nA,1,19%", "Row 2, column C (taxable): '19%' is not valid. Must be yes"),
    ("sku,price,sale price\nA,9,half", "Row 2, column C (sale price): 'half' is not valid."),
    (
        "sku,price,sale price,sale ends\nA,9,8,31/02/2027",
        "Row 2, column D (sale ends): '31/02/2027' is not valid. Write the date",
    ),
    (codecs.BOM_UTF16_LE + b"s", "The file is not UTF-8 or UTF-16 text"),
]


@pytest.mark.parametrize(("content", "error"), ERRORS, ids=[error[:60] for _, error in ERRORS])
def test_names_the_row_column_and_cause(content, error):
    assert [message[: len(error)] for message in read(content)[1]] == [error]


@pytest.mark.parametrize(
    ("headings", "cells", "values"),
    [
        ("requires_shipping,taxable", "no,No", {"requires_shipping": False, "taxable": False}),
        ("group,brand,category", "a,B,C > D", {"group": "a", "brand": "B", "category": "C > D"}),
        (
            "options",
            '"Size: M, Fit: 1,5; Cut=V"',
            {"options": {"Size": "M", "Fit": "1,5", "Cut": "V"}},
        ),
        ("url,gtin", "https://a.test,20000004", {"url": "https://a.test", "gtin": "20000004"}),
        ("url,EAN,Barcode,options", "see site,n/a,7,many", {}),
        ("stock", "-1", {"stock": 0}),
        ("stock", "(2)", {"stock": 0}),
        ("Ｓｔｏｃｋ", "2-", {"stock": 0}),
        ("Status", "Draft", {"is_active": False}),
        ("Sale price", "32", {"sale_amount": 3200}),
        ("Sale price", "0", {}),
    ],
)
def test_reads_optional_columns(headings, cells, values):
    product = {"sku": "A", "unit_amount": 4000} | values

    assert read(f"sku,price,{headings}\nA,40,{cells}") == ([product], [])


TOO_LARGE = {
    "short rows": (b"A,B,1\n", "The file has more than 150,000 products."),
    "invalid rows": (b",B,x,\n", "The file has more than 150,000 products."),
    "blank rows": (b",,,,,\n", "The file has more than 1,048,576 rows"),
    "one row of delimiters": (b",,,,,,", "Row 2: The row is too long."),
    "one row on many lines": (b'"\n",,,', "Row 2: The row is too long."),
}


@pytest.mark.sample("blank rows", "one row of delimiters")
@pytest.mark.slow
@pytest.mark.parametrize("form", TOO_LARGE)
def test_rejects_a_48_mb_file(form):
    piece, error = TOO_LARGE[form]

    assert [message[: len(error)] for message in read(HEADER.encode() + piece * 8_000_000)[1]] == [
        error
    ]


def test_counts_products_but_not_image_rows_towards_the_limit(monkeypatch):
    monkeypatch.setattr("orders.stores.catalogue.product_import.product_file.MAX_PRODUCTS", 2)
    header = "Handle,Title,Variant Price,Image Src\n"
    rows = [f"{name},{name},1,\n{name},,,https://a.test/1.jpg\n" for name in "abc"]

    assert len(read(header + "".join(rows[:2]))[0]) == 2
    assert "more than 2 products" in read(header + "".join(rows))[1][0]


@pytest.mark.parametrize("encoding", ["cp1252", "cp1250", "mac-roman"])
@pytest.mark.parametrize("rows_before", [0, 100_000])
def test_refuses_an_encoding_that_it_would_have_to_guess(encoding, rows_before):
    rows = "".join(f"S{number},Mug,9,\n" for number in range(rows_before))

    products, [error] = read(PLAIN.replace(HEADER, HEADER + rows).encode(encoding))

    assert products == []
    assert error.startswith("The file is not UTF-8")
    assert '"CSV UTF-8"' in error


# A spreadsheet shows a blank row after each doubled line end.
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
@pytest.mark.parametrize(("line_end", "row"), [("\r", 4), ("\r\n", 4), ("\r\r\n", 7)])
def test_numbers_rows_as_a_spreadsheet_does(encoding, line_end, row):
    products, errors = read((PLAIN + "X,Y,free,").replace("\n", line_end).encode(encoding))

    assert (products, [error[:6] for error in errors]) == (PRODUCTS, [f"Row {row},"])
