"""Exports with chosen columns, and files whose columns the merchant has to name."""

from contextlib import suppress

import pytest

from orders.base.spreadsheets.spreadsheet import UnreadableFile
from orders.stores.catalogue.product_import.questions import Questions
from orders.stores.catalogue.shop_formats.woocommerce_headings import column_of, languages
from tests.orders.stores.catalogue.test_shop_exports import (
    APRON,
    POT,
    SMALL,
    WOOCOMMERCE,
    export,
    read,
    woocommerce,
)

DRAFT = {"A": {"sku": "A", "unit_amount": 2990, "is_active": False}}


def choosing(**columns):
    return Questions({f"column.{column}": letter for column, letter in columns.items()})


def asked(text, questions=None):
    """Return the answer to each column question, which is empty if the import waits for it."""
    questions = questions or Questions()
    with suppress(UnreadableFile):
        read(text, questions=questions)
    return {key.removeprefix("column."): each.answer for key, each in questions.asked.items()}


def without(keys, *rows):
    headings = {key: heading for key, heading in WOOCOMMERCE.items() if key not in keys}
    return export(headings, [{key: row[key] for key in row.keys() - keys} for row in rows])


class TestTranslatedExport:
    @pytest.mark.parametrize(
        "headings",
        [
            "Artikelnummer,Regulärer Preis,Veröffentlicht",
            "UGS,Tarif régulier,Publié",
            "SKU,Cena,Opublikowany",
            "SKU,Cena,Opublikowano",
            "REF,Preço normal,Publicado",
            "Артикул,Базовая цена,Опубликован",
            "Stok kodu (SKU),Normal fiyat,Yayımlanmış",
            "SKU,標準価格,公開済み",
        ],
    )
    def test_gives_the_price_and_the_draft_status(self, headings):
        text = f'{headings}\nA,"29,90",-1'

        assert (read(text)[0], asked(text)) == (DRAFT, {})

    @pytest.mark.parametrize("language", languages())
    def test_is_read_like_the_english_one_in_any_order(self, language):
        translations, headings = languages()["en"] | languages()[language], {}
        for key, english in reversed(WOOCOMMERCE.items()):
            column = column_of(english).replace("1", "").replace("2", "")
            headings[key] = translations[column][-1].replace("%d", key[-1])
        rows = [APRON | {"tax": "none"}, SMALL | {"sale": "9", "ends": "2001-01-01"}, POT]

        assert read(export(headings, rows))[0] == woocommerce(*rows)[0]

    def test_has_no_heading_with_two_meanings(self):
        for columns in languages().values():
            for column, headings in columns.items():
                found = {column_of(heading.replace("%d", "1")) for heading in headings}
                assert found == {column.replace("attribute", "attribute1")}, headings


@pytest.mark.parametrize("omitted", [{"type"}, {"type", "id"}, {"parent"}])
def test_a_variation_finds_its_parent_without_some_columns(omitted):
    parent = APRON | {"sku": "APRON", "published": "0", "tax_class": "reduced-rate"}

    products, _ = read(without(omitted, SMALL | {"sku": "S", "parent": "APRON"}, parent))

    assert [(p["group"], p["is_active"], p["tax_class"]) for p in products.values()] == [
        ("APRON", False, "reduced")
    ]
    assert ("requires_shipping" in products["S"]) == ("type" not in omitted)


class TestColumnQuestions:
    @pytest.mark.parametrize(
        ("text", "waiting"),
        [
            ("Kód;Megnevezés\nA;Bögre", {"sku", "name"}),
            ("sku;stock;VK\nA;4;29,90", {"price"}),
            ("sku;stock;Precio\nA;4;30", {"price"}),
            ("sku;price;Zustand\nA;4;-1\nB;4;1", {"active"}),
            ("sku;price;Online\nA;4;no", {"active"}),
            ("sku;price;State\nA;4;draft", {"status"}),
            ("sku;Unit price;Retail price\nA;4;5", {"price"}),
            ("UGS;Tarif régulier;Soldé\nA;9;7,50", {"sale_price"}),
            ("sku;stock;Cost price;Weight;Shelf\nA;4;2.50;1.25;12", set()),
            ("sku;name;price;Fragile\nA;Mug;4;no", set()),
            ("Artikelnummer;Preis;Lager\nA;4;2", set()),
        ],
    )
    def test_wait_only_for_a_needed_or_likely_column(self, text, waiting):
        assert {column for column, answer in asked(text).items() if not answer} == waiting

    def test_offer_a_possible_column_without_using_it(self):
        assert asked("sku;stock;Shelf\nA;4;12") == {"price": "none"}

    def test_suggest_a_translation_in_a_spreadsheet(self):
        assert read("Artikelnummer;Preis;Veröffentlicht\nA;29,90;-1")[0] == DRAFT

    def test_read_the_chosen_columns_below_a_title(self):
        questions = choosing(sku="A", price="B", active="C")

        assert read("Árlista\nKód;Ár;Közzétéve\nA;29,90;-1", questions=questions)[0] == DRAFT
        assert questions.asked["column.price"].choices["B"] == "B (Ár): '29,90'"

    def test_are_asked_of_any_file_on_request(self):
        text = "sku,price,Trade,stock\nA,9,7,3"

        assert asked(text, Questions({"columns": "choose"}))["price"] == "B"
        assert read(text, questions=choosing(price="C", stock="none"))[0] == {
            "A": {"sku": "A", "unit_amount": 700}
        }

    @pytest.mark.parametrize(
        ("columns", "error"),
        [
            ({"stock": "B"}, "only once"),
            ({"price": "C"}, "must be in USD"),
            ({"sku": "none"}, "SKU"),
        ],
    )
    def test_refuse_an_impossible_choice(self, columns, error):
        with pytest.raises(UnreadableFile, match=error):
            read("sku,price,Ár (EUR)\nA,9,7", questions=choosing(**columns))

    def test_keep_the_variations_of_an_export_in_an_unknown_language(self):
        text = (
            "Tegund,Númer,Heiti,Verð,Foreldri,Heiti 1,Gildi 1,Sýna 1,Almennt 1\n"
            'variable,T,Bolur,,,Stærð,"S, M",1,0\nvariation,T-1,Bolur,20,T,Stærð,,,0'
        )

        products, _ = read(text, questions=choosing(sku="B", name="C", price="D", parent="E"))

        assert asked(text)["parent"] == ""
        assert {sku: p["group"] for sku, p in products.items()} == {"T-1:s": "T", "T-1:m": "T"}
