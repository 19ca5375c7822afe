"""Products and parcels from .xlsx workbooks."""

from datetime import date, datetime

import pytest
from openpyxl.worksheet._reader import WorkSheetParser

from orders.base.spreadsheets.spreadsheet import UnreadableFile, column_letter
from orders.stores.catalogue.product_import.product_file import read_products
from orders.stores.catalogue.product_import.questions import Questions
from orders.ui.purchases.shipment_lines import workbook_text
from tests.orders.ui.purchases.test_shipment_lines import parse_lines
from tests.support.shops.workbooks import edited, workbook

HEADER = ["sku", "name", "price"]
MUG = [HEADER, ["MUG", "Mug", 12.5]]


def read(content, currency="eur", **options):
    return read_products(content, currency=currency, progress=lambda *_: None, **options)


def text_of(content):
    return workbook_text(content, max_size=2**20)[0]


def check_price(file, expected):
    if isinstance(expected, int):
        assert file.rows["A"][1]["unit_amount"] == expected
    else:
        assert "A" not in file.rows
        assert expected in file.problems[0].message


@pytest.mark.parametrize(
    ("cell", "neighbour", "currency", "expected"),
    [
        (1.299, "12,50", "eur", "at most 2 decimals"),
        (1.299, 5, "jpy", "no decimals"),
        ((1.25, "0.000"), "12,50", "kwd", 1250),
        ((1299, "#,##0"), "12,50", "eur", 129900),
        ("1,299", 12.5, "eur", "thousands or decimals"),
        ((12.5, "0"), 1, "eur", 1250),
        ((12.5, "#,##0.00\\ [$€-407]"), 1, "eur", 1250),
        ((12.5, '0.00 "each"'), 1, "eur", 1250),
        ((990, '"$"0'), 1, "clp", 990),
        ((12.5, "[$$-409]#,##0.00"), 1, "eur", "not in $"),
        ((12, '0 "CHF"'), 1, "eur", "not in CHF"),
        ((0.2, "0%"), 1, "eur", "'20%'"),
        (date(2027, 5, 12), 1, "eur", "'2027-05-12'"),
        (True, 1, "eur", "'TRUE'"),
        ("#DIV/0!", 1, "eur", "formula error"),
    ],
)
def test_prices(cell, neighbour, currency, expected):
    content = workbook([HEADER, ["A", "Mug", cell], ["B", "Cup", neighbour]])

    check_price(read(content, currency), expected)


@pytest.mark.parametrize(
    ("stored", "expected"),
    [
        ("<v>19.900000000000002</v>", 1990),
        ("<v>11.8881</v>", "at most 2 decimals"),
        ("<f>9.99*1.19</f><v>11.8881</v>", 1189),
        ("<f>2*3</f>", "no saved result"),
        ("<f>2*3</f><v>0</v>", "no saved result"),
    ],
)
def test_stored_values_and_formulas(stored, expected):
    file = read(edited(workbook([HEADER, ["A", "Mug", (77, "0.00")]]), "<v>77</v>", stored))

    check_price(file, expected)
    assert any("rounded" in note for note in file.notes) == (expected == 1189)


def test_identifiers_are_read_as_shown_and_rows_keep_their_numbers():
    skus = [(417, "00000"), (7, '"A-"000'), 1.299, 12345678901234567, date(2027, 3, 1)]
    rest = ["Mug_x000D_", 5, (4006381333931, "0.00E+00"), (3, '0 "pcs"'), False]
    rows = [["Prices"], [], [*HEADER, "gtin", "stock", "active"], *([sku, *rest] for sku in skus)]

    file = read(edited(workbook(rows), 'ref="A1:F8"', 'ref="A1:A1"'))

    assert list(file.rows) == ["00417", "A-007", "1.299"]
    expected = {"name": "Mug", "gtin": "4006381333931", "stock": 3, "is_active": False}
    assert file.rows["00417"][1].items() >= expected.items()
    assert [problem.row for problem in file.problems] == [7, 8]


def test_shared_texts_are_joined_without_their_pronunciation():
    kind = "application/vnd.openxmlformats-officedocument.spreadsheetml.sharedStrings+xml"
    strings = (
        '<sst xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main">'
        f"{'<si><t>Other</t></si>' * 2000}"
        "<si><r><t>Blue </t></r><r><t>茶碗</t></r><rPh><t>チャワン</t></rPh></si></sst>"
    )
    content = edited(workbook([[2000]]), 't="n"', 't="s"', added={"xl/texts.xml": strings})
    start = '<Default Extension="rels"'
    content = edited(
        content, start, f'<Override PartName="/xl/texts.xml" ContentType="{kind}"/>{start}'
    )

    assert text_of(content).splitlines()[1] == "Blue 茶碗"


def test_dates_have_the_year_first():
    content = workbook([[(date(2099, 2, 1), "d/m/yy"), datetime.fromisoformat("2099-02-01 18:30")]])

    assert "2099-02-01\t2099-02-01 18:30:00" in text_of(content)


def test_only_visible_tables_are_offered():
    sheets = {"Notes": [["Read me"]], "Old": [HEADER, ["OLD", "Mug", 1]], "New": MUG}
    file, questions = read(workbook(hidden=["Old"], **sheets)), Questions()
    assert list(file.rows) == ["MUG"]
    assert "The sheet “New” was read, and not “Notes”, “Old” (hidden)." in file.notes

    with pytest.raises(UnreadableFile, match="several sheets"):
        read(workbook(**sheets), questions=questions)
    assert list(questions.asked["sheet"].choices) == ["Old", "New"]
    assert list(read(workbook(**sheets), questions=Questions({"sheet": "Old"})).rows) == ["OLD"]


def test_the_merchant_chooses_whether_hidden_products_are_imported():
    content = workbook([*MUG, ["CUP", "Cup", 9]], hidden_rows=[2])

    with pytest.raises(UnreadableFile, match="hidden rows"):
        read(content, questions=Questions())
    for answer, skus in ("skip", ["CUP"]), ("import", ["MUG", "CUP"]):
        assert list(read(content, questions=Questions({"hidden_rows": answer})).rows) == skus


def test_hidden_titles_headings_and_blank_rows_need_no_answer():
    assert list(read(workbook([["Prices"], *MUG, [""]], hidden_rows=[1, 2, 4])).rows) == ["MUG"]


@pytest.mark.parametrize("attribute", ['hidden="1"', 'hidden="true"', 'ht="0" customHeight="1"'])
@pytest.mark.parametrize("headings", [[], [["Order", "Tracking"]]])
def test_hidden_parcels_are_skipped(attribute, headings):
    rows = [*headings, ["A-1", "JD0000000011"], ["A-2", "JD0000000022"]]
    content = edited(workbook(rows, hidden_rows=range(len(rows))), 'hidden="1"', attribute)

    [line] = parse_lines(text_of(content))

    assert (line.order, line.number) == ("A-2", len(rows))


def test_a_csv_file_in_the_first_column():
    rows = [[], ["sku,name,price"], ['A,"Mug, blue",12.50'], [], ["B,Cup,free"]]
    file = read(workbook(rows))

    check_price(file, 1250)
    assert [problem.row for problem in file.problems] == [5]
    with pytest.raises(UnreadableFile, match="split over several"):
        read(workbook([*rows, ["C,Cup,1", 50]]))


def test_unreadable_files_say_why():
    content, old = workbook(MUG), b"\xd0\xcf\x11\xe0"
    for broken, message in [
        (content[:-100], "damaged"),
        (edited(content, "</worksheet>", ""), "damaged"),
        (edited(content, "<worksheet ", "<!DOCTYPE worksheet><worksheet "), "damaged"),
        (edited(content, '<row r="2"', '<row r="2000000"'), "damaged"),
        (edited(content, "Mug", "x" * 4_100_000), "too long"),
        (workbook(), "empty"),
        (old, r"\(\.xls\)"),
        (old + "EncryptedPackage".encode("utf-16-le"), "without a password"),
    ]:
        with pytest.raises(UnreadableFile, match=message):
            read(broken)


@pytest.mark.parametrize(
    ("markup", "message"),
    [("x" * 20_000, "MB of text"), ("<br/>" * 20_000, "when unpacked")],
    ids=["text", "markup"],
)
def test_the_limit_applies_to_the_unpacked_workbook(markup, message):
    content = edited(workbook(MUG), "Mug", markup)

    with pytest.raises(UnreadableFile, match=message):
        workbook_text(content, max_size=10_000)


def test_parcels_with_lost_digits_or_results_do_not_ship():
    numbers = [794613123456, 9400111899223344556677, "=A1"]
    rows = [[], ["Monday"], ["Order", "Tracking"], *([1001, number] for number in numbers)]

    intact, rounded, formula = parse_lines(text_of(workbook(rows)))

    assert (intact.number, intact.tracking_number, intact.error) == (4, "794613123456", "")
    assert "Format the column as text" in rounded.error
    assert "no saved result" in formula.error
    with pytest.raises(UnreadableFile, match="“Monday” or “Tuesday”"):
        workbook_text(workbook(Monday=rows, Tuesday=rows), max_size=2**20)


def text_row(texts, *, attributes="", before=""):
    cells = "".join(f'<c t="inlineStr"><is><t>{text}</t></is></c>' for text in texts)
    return f"<row{attributes}>{before}{cells}</row>"


def with_rows(rows, markup):
    return edited(workbook(rows), "</sheetData>", f"{markup}</sheetData>")


@pytest.fixture
def parsed_cells(monkeypatch):
    """The cells that reach openpyxl, which is where the time goes."""
    cells, parse_cell = [], WorkSheetParser.parse_cell
    monkeypatch.setattr(
        WorkSheetParser, "parse_cell", lambda self, cell: cells.append(1) or parse_cell(self, cell)
    )
    return cells


def test_a_sheet_is_read_once(parsed_cells):
    read(workbook(MUG))

    assert len(parsed_cells) == 6


@pytest.mark.parametrize(
    "blank",
    [
        '<row s="0" customFormat="1"><c s="0"/><c s="0"/></row>',
        '<row r="{0}"><c r="A{0}" s="0"/><c r="B{0}" s="0"></c></row>',
        '<row hidden="1" r="{0}">\n  <c s="0" r="A{0}" />\n</row>\n',
    ],
)
def test_formatted_blank_rows_are_skipped_but_not_the_rows_below_them(parsed_cells, blank):
    gap = "".join(blank.format(number) for number in range(3, 20_003))

    file = read(with_rows(MUG, gap + text_row(["CUP", "Cup", "9"]) + text_row(["JUG", "Jug", "?"])))

    assert [number for number, _ in file.rows.values()] == [2, 20_003]
    assert [problem.row for problem in file.problems] == [20_004]
    assert len(parsed_cells) < 1000


@pytest.mark.parametrize(
    ("blanks", "column"),
    [
        ('<c s="0"/>' * 16_000, 16_000),
        ("".join(f'<c r="{column_letter(index)}2" s="0"/>' for index in range(16_000)), 16_000),
        ('<c/><c/><c r="Z2"/>' + "<c/>" * 10, 36),
    ],
    ids=["unnumbered", "numbered", "mixed"],
)
def test_a_cell_after_formatted_blank_cells_keeps_its_column(parsed_cells, blanks, column):
    text = text_of(with_rows([["Order"]], text_row(["A-1"], before=blanks)))

    assert text.splitlines()[2].split("\t").index("A-1") == column
    assert len(parsed_cells) < 3000


def test_a_position_can_have_spaces_around_its_equals_sign():
    text = text_of(with_rows([["Order"]], text_row(["A-1"], before='<c r ="E2"/><c/>')))

    assert text.splitlines()[-1].split("\t").index("A-1") == 6


def test_a_parcels_quantity_is_read_in_any_script():
    [line] = parse_lines("Order,Tracking,SKU,Quantity\nA-1,JD0000000011,MUG,\u0662")

    assert line.quantity == 2


@pytest.mark.extended
def test_parcels_below_a_million_formatted_blank_rows_are_read():
    gap = '<row s="0" customFormat="1"><c s="0"/></row>' * 1_000_000
    content = with_rows([["Order", "Tracking"]], gap + text_row(["A-1", "JD0000000011"]))

    [line] = parse_lines(text_of(content))

    assert (line.order, line.number) == ("A-1", 1_000_002)


@pytest.mark.sample('t="str"><f>""</f><v></v>')
@pytest.mark.slow
@pytest.mark.parametrize("cell", ['t="str"><f>""</f><v></v>', 't="inlineStr"><is><t/></is>'])
def test_too_many_rows_that_only_look_blank_are_refused(cell):
    content = with_rows(MUG, f"<row><c {cell}</c></row>" * 150_001)

    with pytest.raises(UnreadableFile, match="Delete the unused rows below row 2"):
        read(content)
