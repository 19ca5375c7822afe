"""The main app: checkouts, payments and orders, with their APIs and UIs."""

from orders.aliases import ALIASES
from orders.base.alias_importer import AliasImporter

AliasImporter(ALIASES).install()
