"""Search term normalisation: alternative spellings, name parts and typos."""

from __future__ import annotations

import unicodedata

import pytest

from orders.sandbox.client import SandboxControl
from orders.search.search import search
from orders.search.similar_names import write_names
from orders.search_words import is_one_letter_off, names_in, neighbours
from tests.orders.search.test_search import matches_in
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow

COMPOSED, DECOMPOSED = (unicodedata.normalize(form, "José") for form in ("NFC", "NFD"))

# The spellings in each row all match one another.
EQUIVALENT_NAMES = [
    ["Müller", "Muller", "Mueller", "MÜLLER"],
    ["O'Brien", "O’Brien", "OBrien", "o´brien", "O`Brien", "OʼBrien"],
    [COMPOSED, DECOMPOSED, "Jose", "JOSÉ"],
    ["Ægir", "Aegir", "ægir"],
    ["Søren", "Soren", "Soeren"],
    ["Åse Ålund", "Ase Alund", "Aase Aalund"],
    ["Strauß", "Strauss", "STRAUSS"],
    ["Łukasz Wałęsa", "Lukasz Walesa"],
    ["Yılmaz", "Yilmaz", "YILMAZ"],
    ["Đặng", "Dang"],
    ["Þór", "Thor"],
    ["Anne-Marie", "annemarie"],
    ["Jean-Luc", "Jean Luc"],
    ["김철수", "김 철수"],
    ["ジョン・スミス", "ジョン スミス", "ｼﾞｮﾝ･ｽﾐｽ"],
    ["Ｔａｎａｋａ", "Tanaka"],
    ["Иванов", "ИВАНОВ"],
]
PARTS = [
    ("王小明", ["王", "小明", "明", "王小明", "小"]),
    ("田中太郎", ["田中", "太郎", "中太"]),
    ("김철수", ["김", "철수", "김철"]),
    ("Anna Lindqvist", ["anna", "lindq", "li an", "Lindqvist, Anna"]),
]


def found(text: str, shop: Shop) -> list[str]:
    """Return the IDs of matching purchases, excluding fuzzy matches."""
    result = search(text, merchants=[shop.id])
    return [] if result.are_similar else [purchase.id for purchase in result.purchases]


class TestAName:
    @pytest.mark.sample("\\u0418\\u0432\\u0430\\u043d\\u043e\\u0432")
    @pytest.mark.parametrize("names", EQUIVALENT_NAMES, ids=lambda names: names[0])
    def test_is_found_in_every_spelling(self, acme: Shop, names: list[str]) -> None:
        checkouts = {acme.checkout(buyer={"name": name}) for name in names}
        acme.checkout(buyer={"name": "Somebody Else"})

        for name in names:
            assert set(found(name, acme)) == checkouts, name

    @pytest.mark.extended
    @pytest.mark.parametrize(("name", "parts"), PARTS)
    def test_is_found_by_its_parts(self, acme: Shop, name: str, parts: list[str]) -> None:
        checkout = acme.checkout(buyer={"name": name})

        for part in parts:
            assert found(part, acme) == [checkout], part
        for other in ("明王", "中田", "수철", "ndqvist", "Anne"):
            assert found(other, acme) == [], other

    @pytest.mark.sample("Lindqvisst")
    @pytest.mark.parametrize("typo", ["Lindqvits", "Lindqist", "Lindqvisst", "Kindqvist"])
    def test_with_a_typo_is_a_fuzzy_match(self, acme: Shop, rival: Shop, typo: str) -> None:
        checkout = acme.checkout(buyer={"name": "Anna Lindqvist"})
        acme.checkout(buyer={"name": "Anna Lindström"})
        write_names()

        result = search(f"anna {typo}", merchants=[acme.id])

        assert [purchase.id for purchase in result.purchases] == [checkout]
        assert result.are_similar
        assert not matches_in(search(typo, merchants=[rival.id]))

    def test_given_at_payment_finds_a_checkout_without_an_order(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        declined, unknown = acme.checkout(), acme.checkout()
        for checkout, token, name in (
            (declined, "pm_card_chargeDeclined", "Nadia Okafor"),
            (unknown, "pm_sandbox_drop_after", "Omar Haddad"),
        ):
            acme.complete(checkout, new_key(), token, buyer={"name": name})

            assert found(name, acme) == [checkout]


@pytest.mark.extended
class TestAPurchase:
    def test_is_found_by_item_address_and_tracking_number(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        item = {"sku": "LAMP-3/b", "name": "Schreibtischlampe", "quantity": 1, "unit_amount": 99}
        address = {"name": "Zoë Berg", "line1": "Nørregade 7", "city": "Århus", "country": "DK"}
        checkout = acme.checkout(
            line_items=[item],
            shipping_address=address,
            buyer={"email": "z@example.com", "phone": "+45 12 34 56 78"},
        )
        texts = ["lamp-3/b", "lamp3b", "schreibtisch", "Berg", "Norregade 7", "Aarhus", "345678"]
        for text in texts:
            assert found(text, acme) == [checkout], text

        order_id = acme.complete(checkout, new_key()).json()["order_id"]
        shipping = {"carrier": "PostNord", "tracking_number": "1Z999AA10123456784"}
        assert acme.order_action(order_id, "ship", shipping, key=new_key()).status == 200

        texts += ["1Z999AA10123456784", "1Z 999 AA1 01 2345 6784", "6784", "postnord"]
        for text in texts:
            assert found(text, acme) == [checkout], text

    def test_is_found_by_its_card(self, acme: Shop, stripe: SandboxControl) -> None:
        paid, declined = acme.checkout(), acme.checkout()
        assert acme.complete(paid, new_key()).status == 200
        assert acme.complete(declined, new_key(), "pm_card_chargeDeclined").status == 402

        for text in ("visa 4242", "4242 visa", "4242"):
            assert found(text, acme) == [paid], text
        assert found("visa", acme) == [paid, declined]
        assert found("0002", acme) == [declined]
        assert found("visa 4243", acme) == found("amex 4242", acme) == []


class TestFuzzyMatching:
    @pytest.mark.parametrize(
        ("word", "other", "matches"),
        [
            ("muller", "muler", True),
            ("muller", "mulller", True),
            ("muller", "muleer", True),
            ("muller", "mulelr", True),
            ("muller", "muller", True),
            ("muller", "miler", False),
            ("anna", "nina", False),
            ("smith", "htims", False),
        ],
    )
    def test_allows_one_edit(self, word: str, other: str, matches: bool) -> None:
        assert is_one_letter_off(word, other) == is_one_letter_off(other, word) == matches
        if matches:
            assert set(neighbours(word)) & set(neighbours(other))

    def test_applies_only_to_names(self) -> None:
        assert names_in("Zoë van O'Hara-Lindström 王小明 x1234") == {"hara", "lindstrom"}
