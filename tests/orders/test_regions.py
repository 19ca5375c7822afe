"""Where an address is, however it is written, and the rates and approvals that follow."""

import pytest
from django.utils import timezone

from orders.base.geography.addresses import place_of, region_of, store_address, wrong_fields
from orders.base.geography.countries import country_code
from orders.core.charge_details import shipping_details
from orders.models import AddressBook, CheckoutSession, ShippingOption, TaxRate
from orders.models.address_books import address_id_of
from orders.stores.catalogue import regions
from orders.stores.http.copies import address_document
from orders.stores.woocommerce.addresses import address_fields
from orders.stores.woocommerce.pricing.locations import cart_address


def address(text):
    parts = zip(("country", "state", "postal_code"), text.split("|"), strict=True)
    return {"line1": "1 Calle Luna"} | {name: part for name, part in parts if part}


@pytest.mark.parametrize(
    ("names", "code"),
    [
        ("Deutschland|Allemagne|Германия|deu", "DE"),
        ("ROU|România|Rumaenien", "RO"),
        ("U.S.A.|U. S.|EE. UU.|the United States|Etats-Unis", "US"),
        ("Magyarország", "HU"),
        ("Korea, Republic of|Korea, South|한국", "KR"),
        ("Netherlands (the)|Netherlands (NL)", "NL"),
        ("Georgia (US)|Congo (the)|Jersey, New", None),
        ("Congo|Korea|Virgin Islands|America|Europa|YUG|N/A|-", None),
    ],
)
def test_country_names(names, code):
    assert set(map(country_code, names.split("|"))) == {code}


@pytest.mark.parametrize(
    ("text", "state"),
    [
        ("US|Calif.|", "CA"),
        ("US|W. Va.|25301", "WV"),
        ("US|Nueva York|10001", "NY"),
        ("US|TN|42223", "TN"),  # Fort Campbell is also in Kentucky
        ("US|TX|73960", "TX"),
        ("US|Wash. D.C.|20001", "DC"),
        ("US|Massachusets|02134", "MA"),
        ("US|Virginia Occidental|25301", "WV"),
        ("JP|Saitama|3701507", "11"),
        ("US|AA|34001", "AA"),
        ("US|NY|00100", "NY"),  # in no state's range
        ("CA|Que.|K1A 0M8", "QC"),
        ("AU|N.S.W.|4383", "NSW"),
        ("ES|Baleares|07001", "PM"),
        ("ES|Catalunya|17001", "GI"),
        ("ES|Valencia|03001", "A"),
        ("ES|Lanzarote|35500", "GC"),
        ("IT|Sicilia|90133", "PA"),
        ("MX|México|06000", "CMX"),
    ],
)
def test_finds_the_state(text, state):
    assert region_of(address(text)) == (text[:2], state, "")
    assert wrong_fields(address(text)) == []


@pytest.mark.parametrize(
    "text",
    [
        "US|Bayern|80331",
        "US|Carolina|",
        "US|Dakota|57638",
        "US|Alabma|99801",
        "US|North Carolna|29201",
        "US|Arkansaw|66101",
        "US|Ontario|59101",
    ],
)
def test_does_not_guess_a_state(text):
    assert wrong_fields(address(text)) == ["state"]


@pytest.mark.parametrize(
    ("text", "given", "actual"),
    [
        ("US|Ala.|998011234", "Alabama", "Alaska"),
        ("US|Carolina del Norte|29201", "North Carolina", "South Carolina"),
        ("US|OR|98660", "Oregon", "Washington"),
        ("US|FL|00901", "Florida", "Puerto Rico"),
        ("US|PR|10001", "Puerto Rico", "New York"),
        ("CA|AB|m5h1a1", "Alberta", "Ontario"),
        ("AU|VIC|6000", "Victoria", "Western Australia"),
        ("ES|Canarias|28001", "Las Palmas", "Madrid"),
    ],
)
def test_a_conflict_names_both_states(text, given, actual):
    conflict = region_of(address(text)).conflict
    assert conflict.index(given) < conflict.index(actual)


@pytest.mark.parametrize(
    ("spellings", "entries", "shipping", "tax"),
    [
        ("US|PR|00901,US|Puerto Rico|,PR||00901", "US PR", "PR", "PR"),
        ("US|GU|96910,GU||96910", "US US-GU", "US-GU", "US-GU"),
        ("US|VI|00802,VI|VI|00802", "US US-NY", "US", "US"),
        ("FR||97400,RE||97400", "FR RE", "RE", "RE"),
        ("FR||97400,RE||97400", "FR FR-974", "FR-974", "FR-974"),
        ("FR||97400,RE||97400", "FR", "", ""),
        ("FR|La Réunion|", "FR RE", "RE", "RE"),
        ("FR||98000,MC||98000", "FR MC", "MC", "MC"),
        ("FR||98000,MC||98000", "FR", "FR", "FR"),
        ("CH||9490,LI||9490", "CH LI", "LI", "LI"),
        ("IT|RN|47890,SM||47890", "IT", "IT", ""),
        ("FR||75001", "FR FR-974", "FR", "FR"),
        ("GB||je2 3ab,GB|Jersey|,JE||JE2 3AB", "GB", "GB", ""),
        ("AU|WA|6798,CX||6798", "AU AU-WA", "AU-WA", ""),
        ("ES|Baleares|,ES||07001,ES|IB|07001", "ES ES-PM", "ES-PM", "ES-PM"),
        ("ES|Canarias|,ES|Las Palmas|,ES|Tenerife|38001", "ES ES-CN", "ES-CN", "ES-CN"),
    ],
)
def test_every_spelling_gets_the_same_rates(spellings, entries, shipping, tax):
    rates = [TaxRate(id=name, country=name[:2], state=name[3:]) for name in entries.split()]
    options = [
        ShippingOption(id=rate.id, countries=[rate.country], states=rate.state.split())
        for rate in rates
    ]
    for text in spellings.split(","):
        place = regions.locate(store_address(address(text)), rates, options)

        assert place[1] is not None
        assert [row.id for row in regions.shipping_options(*place, options)] == shipping.split()
        assert [row.id for row in regions.tax_rates(*place, rates).values()] == tax.split()


def test_woocommerce_gets_one_spelling_of_a_us_territory():
    assert address_fields(address("US|Puerto Rico|00901")) == address_fields(address("PR||00901"))


@pytest.mark.parametrize("text", ["US|PR|00901", "PR||00901", "VI|St Thomas|00802"])
def test_an_http_store_gets_a_territory_as_written(text):
    assert address_document(address(text)) == address(text)


@pytest.mark.parametrize(
    ("first", "second", "is_same"),
    [
        ("US|P.R.|00901", "PR|Puerto Rico|00901", True),
        ("AU|WA|6798", "CX||6798", True),
        ("ES|Baleares|07001", "ES||07001", True),
        ("HK|Kowloon|000000", "HK|New Territories|000000", False),
        ("PR||00901", "PR|c/o 9 Calle Sol|00901", False),
        ("ES|Madrid|28001", "ES|c/o 9 Calle Sol|28001", False),
    ],
)
def test_an_approval_ignores_only_a_state_that_adds_nothing(first, second, is_same):
    assert (place_of(address(first)) == place_of(address(second))) is is_same


@pytest.mark.parametrize(
    ("text", "code"), [("ES|Mallorca|07001", "PM"), ("ES|Valencia|03001", "A")]
)
def test_woocommerce_gets_its_own_province(monkeypatch, text, code):
    names = {"A": "Alicante", "PM": "Baleares", "V": "Valencia"}
    listed = [{"code": key, "name": name} for key, name in names.items()]
    monkeypatch.setattr(
        "orders.stores.woocommerce.pricing.locations.read_states", lambda *_: listed
    )

    assert cart_address(None, address(text), needs_state=True)["state"] == code


def test_a_provider_gets_the_code_for_an_abbreviation():
    checkout = CheckoutSession(shipping_address=address("US|Calif.|94105"))
    assert shipping_details(checkout, {})["state"] == "CA"


def test_an_approval_and_its_removal_cover_both_spellings():
    book, now = AddressBook(), timezone.now()
    as_state, as_country = address("US|PR|00901"), address("PR||00901")
    book.approve(as_state, is_default=True, at=now)

    assert book.id_of(as_country) == book.default_id == address_id_of(as_state)
    assert book.id_of(as_country | {"line1": "2 Calle Luna"}) not in book.entries
    book.entries[address_id_of(as_country)] = {"address": as_country}
    book.remove(book.id_of(as_country), at=now)
    assert (book.entries, book.default_id) == ({}, "")
