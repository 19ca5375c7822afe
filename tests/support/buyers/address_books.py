"""Address books as an upgrade from 0.4.0 leaves them."""

from importlib import import_module

from django.apps import apps

from orders.models import AddressBook


def upgrade_books(shop):
    """Delete the shop's books, and let the migration build them from its orders."""
    AddressBook.objects.filter(buyer__merchant=shop.id).delete()
    import_module("orders.migrations.0246_address_books_from_orders").store_books(apps, None)
