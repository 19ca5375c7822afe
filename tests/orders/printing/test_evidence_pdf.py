"""Dispute evidence as a page and as a PDF."""

import json
import re
import unicodedata
from random import Random

import pytest

from audit.signed_archives import open_signed_archive
from orders.models import Order
from tests.orders.printing.reading import page_count, pdf_text, text_of
from tests.support.shops.users import member_of, staff_of
from tests.support.shops.vat_shop import ADDRESS, buy_items, units

pytestmark = pytest.mark.slow


def archive(shop, order_id):
    return open_signed_archive(shop.get(f"{{m}}/orders/{order_id}/evidence").content).members


def test_a_disputed_order_offers_a_pdf_with_the_same_content_as_the_page(acme, stripe):
    order_id = buy_items(acme)
    for number, quantities in enumerate([(2,), (0, 1)], 1):
        parcel = {"carrier": "UPS", "tracking_number": f"1Z{number}"}
        parcel |= {"tracking_url": f"https://t.example/{number}", "line_items": units(*quantities)}
        acme.order_action(order_id, "ship", parcel)
    acme.order_action(order_id, "refund", {"line_items": units(1)})
    order = Order.objects.get(id=order_id)
    order.parcels[0]["delivered_at"] = "2026-03-04T10:00:00Z"
    Order.objects.filter(id=order_id).update(parcels=order.parcels)
    client = member_of(acme, "viewer").client
    assert "Upload" not in text_of(client.get(f"/orders/{order_id}"))
    stripe.dispute(order.payment_reference, account=acme.account)
    acme.post_events(stripe, "charge.dispute.created")

    page = text_of(client.get(f"/orders/{order_id}"))
    pdf = client.get(f"/orders/{order_id}/evidence?format=pdf")

    assert "Upload this PDF in the Stripe Dashboard" in page
    assert pdf.headers["Content-Type"] == "application/pdf"
    assert re.search(r'filename="[\w-]+\.pdf"', pdf.headers["Content-Disposition"])
    assert page_count(pdf.content) <= 4  # Adyen's limit for an inquiry
    assert b"Helvetica" not in pdf.content  # PDF/A embeds every font
    files = archive(acme, order_id)
    html = text_of(files["evidence.html"].decode())
    for text in (html, pdf_text(pdf.content), pdf_text(files["evidence.pdf"])):
        for expected in (
            f"Evidence of order {order.name}",
            "This is a test order.",
            "9.99 USD 3 29.97 USD",
            "Shipping (Tracked 48) 4.95 USD Total 54.92 USD Includes tax 9.16 USD",
            "https://t.example/1",
            "https://t.example/2",
            "Delivered 2026-03-04",
            "1 × The mug: 9.99 USD",
        ):
            assert expected in text
    url = f"/admin/orders/order/{order_id}/evidence/"
    assert staff_of("finance").client.post(url, {"format": "pdf"}).content.startswith(b"%PDF")


def test_prints_names_verbatim_or_flags_unprintable_characters(acme, stripe):
    name, markup = "Łukasz Дмитрий 山田 김", '<img src="x"/> &amp; <b'
    order_id = acme.bought(
        buyer={"name": name},
        shipping_address=ADDRESS | {"name": "علي", "line1": "רחוב דוד 12", "line2": "สมชาย 🎁"},
        line_items=[
            {"name": text, "quantity": 1, "unit_amount": 100} for text in (markup, "ก" * 200)
        ],
    )

    files = archive(acme, order_id)

    text = pdf_text(files["evidence.pdf"])
    assert name in text
    assert markup in text
    assert "\N{ARABIC LETTER LAM MEDIAL FORM}" in text
    assert "علي"[::-1] in unicodedata.normalize("NFKC", text)
    assert f"12 {'רחוב דוד'[::-1]}" in text
    assert "สมชาย [U+1F381]" in text
    assert "cannot be printed" in text
    assert markup in text_of(files["evidence.html"].decode())


@pytest.mark.extended
def test_shortens_a_long_order_to_the_page_limit_and_still_adds_up(acme, stripe):
    lines = [
        {"name": f"Item {index} " + "with a long name " * 10, "quantity": 1, "unit_amount": 100}
        for index in range(500)
    ]
    order_id = acme.bought(line_items=lines)
    acme.order_action(order_id, "ship", {"carrier": "UPS", "tracking_number": "1Z999"})

    files = archive(acme, order_id)

    pdf = files["evidence.pdf"]
    text = pdf_text(pdf)
    assert page_count(pdf) <= 15
    assert len(pdf) < 800_000
    shown = text.count("1.00 USD 1 1.00 USD")
    assert f"and {500 - shown} more {500 - shown}.00 USD" in text
    assert "1Z999" in text
    assert "Item 499" in files["evidence.html"].decode()


@pytest.mark.sample("1")
@pytest.mark.parametrize("seed", range(12))
def test_any_order_has_a_pdf(acme, stripe, seed):
    """The first has a cell that is slightly taller than a page."""
    random = Random(seed)
    count = [31, 500][seed] if seed < 2 else random.randint(2, random.choice([80, 500]))
    length = random.choice([10, 57, 120, 200]) if seed else 57
    letters = (
        random.choice(["mug and ", "W", "דוד לוי ", "محمد علي ", "น้ำใจ", "山田"]) if seed else ""
    )
    words = (letters or "Linen shirt ") * 200
    length = min(length, 200_000 * 200 // count // len(json.dumps(words[:200])))  # the body's limit
    names = (f"{index:03} {words}"[:length].strip() for index in range(count))
    order_id = acme.bought(
        line_items=[{"name": n, "quantity": 1, "unit_amount": 99} for n in names]
    )
    shipped = random.randint(1, count - 1) if seed else count - 1
    parcel = {"line_items": units(*[1] * shipped), "carrier": "UPS", "tracking_number": "1Z999"}
    assert acme.order_action(order_id, "ship", parcel).status == 200
    if seed % 2:
        assert acme.order_action(order_id, "refund", {"restock": True}).status == 200

    pdf = archive(acme, order_id)["evidence.pdf"]

    assert page_count(pdf) <= 15
    assert "1Z999" in pdf_text(pdf)
    assert "sarvex verify_evidence" in pdf_text(pdf)
