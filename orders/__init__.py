from orders.aliases import ALIASES
from orders.base.alias_importer import AliasImporter

AliasImporter(ALIASES).install()
