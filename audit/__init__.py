"""The append-only audit log, and the hash chain that makes it tamper-evident."""

from importlib import import_module

# Installs the aliases of this package's old paths, which a script can import before Django's setup.
import_module("orders.aliases")
