"""Buyers, their assistants and their sessions, made without the sign-in and OAuth pages."""

from django.utils import timezone

from orders.api.buyer.account import sessions
from orders.buyers.connections import connect
from orders.models import Buyer
from tests.support.buyers.buyer import EMAIL


def a_buyer(shop, email=EMAIL):
    return Buyer.objects.get_or_create(merchant_id=shop.id, email=email)[0]


def a_connection(shop, email=EMAIL, *, name="Helper", host="assistant.example"):
    client = {"client_id": f"https://{host}/client.json", "client_name": name, "client_host": host}
    return connect(a_buyer(shop, email), **client, now=timezone.now())


def sign_in(client, buyer):
    """Give a Django test client the buyer's session."""
    client.cookies[sessions.cookie_name(buyer.merchant_id)] = sessions.cookie_value(buyer)
