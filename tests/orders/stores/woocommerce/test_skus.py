import pytest

from orders.stores.woocommerce.catalogue import skus


def shirt(*sizes, sku="TEE-RED"):
    """Return a red variation of any size, and its parent."""
    colour = {"id": 1, "name": "Colour", "variation": True, "options": ["Red", "Blue"]}
    size = {"id": 0, "name": "Size", "variation": True, "options": list(sizes)}
    fabric = {"id": 0, "name": "Fabric", "variation": False, "options": ["Wool"]}
    variation = {"id": 8, "sku": sku, "attributes": [{"id": 1, "name": "Colour", "option": "Red"}]}
    return variation, {"id": 7, "sku": "TEE", "attributes": [colour, size, fabric]}


@pytest.mark.parametrize(
    ("sku", "size", "expected"),
    [
        ("TEE-RED", "Extra Large", "TEE-RED:extra-large"),
        ("TEE-RED", "1.5 m", "TEE-RED:1-5-m"),
        ("TEE-RED", "Groß &amp; weit", "TEE-RED:groß-weit"),
        ("A:B", "1:12", "A:B:1-12"),
        ("TEE", "S", "wc-8:s"),
        ("", "S", "wc-8:s"),
        ("X" * 99, "S", "wc-8:s"),
    ],
)
def test_appends_the_chosen_value(sku, size, expected):
    assert [name for name, _ in skus.variants(*shirt(size, sku=sku))] == [expected]


def test_reads_back_each_of_several_similar_values():
    sizes = ["A+", "A-", "a", "★", "☆"]
    records = shirt(*sizes, sku="A:B")
    attributes = skus.open_attributes(*records)

    slugs = [dict(skus.candidate_splits(sku))["A:B"] for sku, _ in skus.variants(*records)]

    assert [skus.choose(attributes, chosen)[0].value for chosen in slugs] == sizes


@pytest.mark.parametrize("slugs", [[], ["xl"], ["s", "s"], [""]])
def test_needs_one_known_value_for_each_attribute(slugs):
    assert skus.choose(skus.open_attributes(*shirt("S", "M")), slugs) is None
