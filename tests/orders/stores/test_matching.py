"""The catalogue and the matcher for connected stores read a query by the same rules."""

import pytest

from orders.models import Merchant, Product
from orders.stores.catalogue.storefront import Catalogue
from orders.stores.search_terms import Document, Matcher, Query

pytestmark = pytest.mark.slow

# The description that a shop's products share, and each query's results. "~" marks near results.
SHOPS = {
    "no descriptions": ("", {
        "coper pendant": ["~Copper pendant"],
        "zinc 25 mg": ["Zinc tablets 25mg"],
        "Tasse": ["Tasse in Rot", "Kaffeetasse Blau"],
        "schwarzer Ledergürtel": ["Ledergürtel Schwarz"],
        "un sac noir": ["Sac à main noir"],
        "eine blaue Tasse": ["~Kaffeetasse Blau"],
        "красные чашки": ["~Чашка красная"],
        "Hut": ["~Sonnenhut"],
        "xqzvw": [],
        "purple submarine": [],
        "{a} \\ l' 1'{ \u0301 ½": [],
    }),
    "English": ("It is made for the home.", {
        "lmap": ["~Desk lamp"],
        "desk lammps": ["~Desk lamp"],
        "neckless": ["~Silver necklace"],
        "silver ring": ["Silver ring"],
        "rain coats": ["Raincoat"],
        "coat": ["~Raincoat"],
        "teapot": ["~Tea pot"],
        "cap": ["Cap"],
        "cape": [],
        "down lamp": ["~Desk lamp"],
    }),
    "partial": ("It is made for the home.", {
        "wall clock for the kitchen": ["~Wall clock"],
        "walll clock for my aunt": ["~Wall clock"],
        "a towel for the wall": ["~Kitchen towel"],
        "something for the kitchen": ["~Kitchen towel"],
        "red leather sofa": ["~Corner sofa", "~Red leather belt"],
        "coat for my aunt": ["~Wool coat", "~Raincoat"],
        "sofa without leather": ["~Corner sofa"],
        "red submarine": [],
        "submarine for the home": [],
    }),
    "a few letters in common": ("It is made for the week and for the day.", {
        "cardign": ["~Cardigan"],
        "earring": ["Earrings"],
        "ringtone": [],
        "meatball": ["Meatball"],
        "balloon": [],
        "cotten": ["~Cotton books"],
        "cotton nooks": ["~Cotton books"],
        "caoster": ["~Coaster print"],
        "milet": ["~Vegetable millet"],
        **{word: [] for word in (
            "car", "boots", "nooks", "toaster", "roaster", "printer", "table", "mallet", "weekday"
        )},
    }),
    "chance endings in an unknown language": ("", {
        "olvie oil": ["~Olive oil"],
        "linen shrit": ["~Linen shirt"],
        "Duftkerze": ["~Kerzen"],
        "milk frother": ["~Oat milk"],
        "cooper pan": ["~Copper pan"],
        "lether": ["~Leather pump"],
        "fishing lines": ["Fishing line"],
        "apples": ["Apple"],
        "Kochbuch": ["~Buch"],
        "Teetassen": ["~Tasse Tee"],
        **{word: [] for word in (
            "trampoline", "treadmill", "microscope", "gasoline", "thermal", "pumpkin", "pineapple"
        )},
    }),
    "Arabic": ("", {
        "صابون ورد": ["~صابون الورد"],
        "الصابون بالزيتون": ["~صابون زيتون"],
        "صابون ورد للوجه": ["~صابون الورد"],
        "الشاي": ["شاي أخضر"],
        "قهوه": ["~قهوة عربية"],
        "ارز": ["~أرز بسمتي"],
        "سيارة": [],
    }),
    "quantities": ("It comes in 25 mg and 50 mg, and in the sizes M and L.", {
        "zinc 25mg": ["Zinc 25 mg"],
        "zinc 2,5 mg": ["Zinc 2.5mg"],
        "zinc 250": ["Zinc 250mg"],
        "zinc 50mg": ["Zinc 50 mg, 25 tablets"],
        "iron 25 mg": ["~Iron 50mg"],
        "calcium 75 mg": ["~Calcium 1,000 mg"],
        "calcium 1000mg": ["Calcium 1,000 mg"],
        "bottle 1.5 litres": ["Bottle 1,5L"],
        "print 30x40 cm": ["Print 30 x 40cm"],
        "poster 50 x 70": ["Poster 50x70cm"],
        "vitamin b 12": ["Vitamin B12"],
        "vitamin b1": ["~Vitamin B12"],
        "cola 6 pack": ["Cola 6pack"],
        "tee large": ["Tee L"],
        "tee xl": ["Tee X-Large"],
    }),
    "German": ("Das ist wasserdicht und für den Alltag.", {
        "eine blaue Tasse": ["Kaffeetasse Blau"],
        "Tassen": ["Kaffeetasse Blau"],
        "Kafeetasse": ["~Kaffeetasse Blau"],
        "Stoffgürtel": ["~Gürtel aus Leder, braun"],
        "brauner Ledergürtel": ["Gürtel aus Leder, braun"],
        "Arbeitshosen": ["Hose für die Arbeit"],
        "wasserdichte Hüte": ["Sonnenhut"],
        "Gürtel ohne Leder": ["~Gürtel aus Leder, braun"],
        "blauer Hubschrauber": [],
    }),
    "chance endings": ("Das ist frisch und für den Alltag.", {
        "rot": ["Schal weinrot"],
        "rote": ["Schal weinrot"],
        "Brot": ["Vollkornbrot"],
        "Eis": ["Vanilleeis"],
        "Reis": ["Reis", "Basmatireis"],
        "Oliven": ["Olive"],
        "Waldhonig": ["~Honig"],
        **{word: [] for word in ("Trampolin", "Marathon", "Handtasche")},
    }),
    "short words": ("", {
        "covrig cu mere": ["~Covrigi Mere 200g"],
        "covrig sub mere": ["~Covrigi Mere 200g"],
        "ceai cu miere": ["Ceai cu miere"],
        "bir sandalye": ["~Yüksek Sandalye"],
        "yüksek bir sandalye": ["~Yüksek Sandalye"],
        "oak shelf": ["Oak shelf"],
        "round table": ["Round table noir"],
        "round oak table": ["~Round table noir"],
        "round red table": ["~Round table noir"],
        "round table mat": ["~Round table noir"],
        "un sac noir": [],
        "ceai bez miere": ["~Ceai cu miere"],
    }),
    "French": ("Pour vous et pour les enfants, avec une housse.", {
        "des chaussures noires": ["Chaussure noir"],
        "l'huile d'olive": ["Huile olive"],
        "une bague cheval": ["~Bague doré", "~Chevaux en bois"],
        "un cheval": ["Chevaux en bois"],
        "bague doree": ["Bague doré"],
        "vitamine d bio": ["Vitamine D bio"],
        "vitamine c bio": ["Vitamine C bio"],
    }),
    "Spanish": ("Para los días con sol, muy ligero.", {"unas camisetas rojas": ["Camiseta rojo"]}),
    "Italian": ("Per chi ama il mare, anche della città.", {"una borsa nera": ["Borse nere"]}),
    "Dutch": ("Voor het huis en ook een tuin.", {"een zwarte tas": ["Handtassen zwart"]}),
    "Portuguese": ("Para você, com uma alça em couro.", {"uma bolsa preta": ["Bolsas preto"]}),
    "Swedish": ("Den är till dig och inte för stor.", {"en kopp": ["Kaffekoppar"]}),
}  # fmt: skip


@pytest.mark.extended("a few letters in common", "partial", "short words")
@pytest.mark.parametrize(("description", "expected"), SHOPS.values(), ids=SHOPS)
def test_finds_products_as_buyers_name_them(acme, description, expected):
    names = sorted({name.lstrip("~") for results in expected.values() for name in results})
    Product.objects.bulk_create(
        Product(merchant_id=acme.id, sku=f"P{n}", name=name, description=description, unit_amount=1)
        for n, name in enumerate(names)
    )
    catalogue = Catalogue(Merchant.objects.get(id=acme.id))
    documents = list(map(Document.of, catalogue.find_products().products))

    def stored(query):
        page = catalogue.find_products(query=query)
        return ["~" * page.near + product.name for product in page.products]

    def fetched(query):
        matcher = Matcher(Query.of(query), documents)
        ranks = sorted((rank, d.names[0]) for d in documents if (rank := matcher.rank(d)))
        return [name for rank, name in ranks if not rank.is_near] or [f"~{n}" for _, n in ranks]

    assert {query: stored(query) for query in expected} == expected
    assert {query: fetched(query) for query in expected} == expected
