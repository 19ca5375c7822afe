"""Connect's endpoints."""

from __future__ import annotations

from ..endpoints import Endpoint
from ..readings import retriever
from . import accounts, transfers
from .records import Transfer

API = {
    ("GET", "accounts"): Endpoint(accounts.list_all, "account[]"),
    ("GET", "accounts/*"): Endpoint(accounts.retrieve, "account"),
    ("POST", "accounts"): Endpoint(accounts.create, "account"),
    ("POST", "account_links"): Endpoint(accounts.create_link, "account_link"),
    ("GET", "transfers"): Endpoint(transfers.list_all, "transfer[]"),
    ("GET", "transfers/*"): Endpoint(retriever(Transfer), "transfer"),
    ("POST", "transfers"): Endpoint(transfers.create, "transfer"),
    ("GET", "transfers/*/reversals"): Endpoint(transfers.list_reversals, "transfer_reversal[]"),
    ("POST", "transfers/*/reversals"): Endpoint(transfers.reverse, "transfer_reversal"),
}
