"""Executes GraphQL requests. Errors come with HTTP 200, as at Braintree."""

from __future__ import annotations

from collections.abc import Callable
from decimal import Decimal
from functools import cache, lru_cache, partial
from pathlib import Path
from typing import Any

import graphql

from ..identifiers import new_id
from ..simulator import Account, Request, Response
from . import client_api, disbursements, gateway, nodes, nonces, records, testing, vault
from .records import CUSTOMER, MERCHANT_ACCOUNTS, ApiError, Record
from .search import page, search

KEY_WINDOW = 30 * 24 * 3600  # seconds
KINDS = ("transaction", "refund", "dispute")


def execute(account: Account, request: Request) -> Response:
    body, has_keys = request.json() or {}, account.options["api_request_key"]
    resolvers, variables = Resolvers(account, request), body.get("variables")
    result: Record
    try:
        document = _document(str(body.get("query")), has_keys=has_keys)
    except graphql.GraphQLError as error:
        result = {"errors": [error.formatted]}
    else:
        executed = graphql.execute_sync(
            _schema(has_keys=has_keys),
            document,
            resolvers.root(),
            variable_values=variables if isinstance(variables, dict) else None,
        )
        result = dict(executed.formatted)
        for failure in executed.errors or ():
            if failure.path and not isinstance(failure.original_error, ApiError):
                raise failure
    result["extensions"] = {"requestId": new_id("req")}
    return Response.json(200, result, replayed=resolvers.replayed)


@cache
def _schema(*, has_keys: bool) -> graphql.GraphQLSchema:
    lines = Path(__file__).with_name("schema.graphql").read_text().splitlines()
    kept = (line for line in lines if has_keys or "apiRequestKey" not in line)
    return graphql.build_schema("\n".join(kept))


@lru_cache(maxsize=128)
def _document(query: str, *, has_keys: bool) -> graphql.DocumentNode:
    document = graphql.parse(query)
    if errors := graphql.validate(_schema(has_keys=has_keys), document):
        raise errors[0]
    return document


class Resolvers:
    """The root fields for one request."""

    def __init__(self, account: Account, request: Request) -> None:
        self.account, self.request, self.replayed = account, request, False

    def root(self) -> Record:
        account = self.account
        accounts = partial(_merchant_accounts, account)
        merchant = {"id": f"merchant_{account.name}", "merchantAccounts": accounts}
        charge = self._mutation("transaction", partial(self._sale, submit=True))
        authorize = self._mutation("transaction", partial(self._sale, submit=False))
        fee_report = partial(disbursements.report_link, account, self.request.origin)
        return {
            "report": {"paymentLevelFees": fee_report},
            "viewer": {"merchant": merchant},
            "search": {f"{kind}s": partial(search, account, kind) for kind in KINDS},
            "idFromLegacyId": lambda _, **args: nodes.global_id(
                args["type"].lower(), args["legacyId"]
            ),
            "node": lambda _, **args: self._node(args["id"]),
            "createClientToken": lambda _, **args: self._client_token(args["input"]),
            "createCustomer": lambda _, **args: {
                "customer": nodes.customer(account, vault.create_customer(account)["id"])
            },
            "deletePaymentMethodFromVault": lambda _, **args: self._delete_card(args["input"]),
            "tokenizeCreditCard": lambda _, **args: testing.tokenize(account, args["input"]),
            "performThreeDSecureLookup": lambda _, **args: testing.look_up(account, args["input"]),
            "sandboxSettleTransaction": lambda _, **args: testing.settle(account, args["input"]),
            "chargePaymentMethod": charge,
            "chargeCreditCard": charge,
            "authorizePaymentMethod": authorize,
            "authorizeCreditCard": authorize,
            "captureTransaction": self._mutation("transaction", self._capture),
            "reverseTransaction": self._mutation("reversal", self._reverse),
            "refundTransaction": self._mutation("refund", self._refund),
        }

    def _node(self, node_id: str) -> Record | None:
        account = self.account
        if node_id.startswith(nonces.PREFIX) or node_id in nonces.TEST_NONCES:
            return nodes.payment_method(account, node_id, nonces.find(account, node_id))
        if card := vault.find_card(account, node_id):
            return nodes.vaulted_card(account, card["id"])
        record = nodes.by_global_id(account, node_id, CUSTOMER, *KINDS)
        if record["kind"] == CUSTOMER:
            return nodes.customer(account, record["id"])
        return nodes.render(account, record)

    def _delete_card(self, fields: Record) -> Record:
        vault.delete_card(self.account, fields["paymentMethodId"])
        return {"clientMutationId": None}

    def _client_token(self, fields: Record) -> Record:
        options = fields.get("clientToken") or {}
        merchant_account = options.get("merchantAccountId", "shop_usd")
        token = client_api.client_token(
            self.account, self.request.origin, merchant_account, options.get("customerId", "")
        )
        return {"clientToken": token}

    def _mutation(self, field: str, run: Callable[[Record], Record]) -> Callable[..., Record]:
        def resolve(info: graphql.GraphQLResolveInfo[Any], **arguments: Any) -> Record:
            fields = arguments["input"]
            key = fields.get("apiRequestKey")
            record = self._once(key, info.field_name, fields, run) if key else run(fields)
            return {field: nodes.render(self.account, record)}

        return resolve

    def _once(self, key: str, name: str, fields: Record, run: Callable[[Record], Record]) -> Record:
        """Run a mutation, or return the current state of the object that its key created."""
        account, entry = self.account, self.account.keys.get(key)
        if entry is None or entry["at"] + KEY_WINDOW < account.clock.now():
            entry = {"at": account.clock.now(), "request": [name, fields], "object": None}
            try:
                record = run(fields)
            except ApiError as error:
                if error.extensions["errorClass"] == "VALIDATION":
                    account.keys[key] = entry
                raise
            account.keys[key] = entry | {"object": [record["kind"], record["id"]]}
            return record
        if entry["request"] != [name, fields]:
            raise ApiError("The request key was used with other values.", "915232")
        if entry["object"] is None:
            raise ApiError("The first request with this key failed.", "915234")
        self.replayed = True
        return records.find(account, *entry["object"])

    def _sale(self, fields: Record, *, submit: bool) -> Record:
        nonce, details = fields["paymentMethodId"], self._with_fault(fields["transaction"])
        authentication = (fields.get("options") or {}).get("threeDSecureAuthentication") or {}
        is_required = bool(authentication.get("required"))
        sale = gateway.sale(self.account, nonce, details, submit=submit, requires_3ds=is_required)
        # The schema allows either form of a card's snapshot, so the simulator uses both.
        sale["is_card_mutation"] = "options" in fields
        return sale

    def _capture(self, fields: Record) -> Record:
        transaction = self._transaction(fields)
        options = self._with_fault(fields.get("transaction"))
        gateway.capture(self.account, transaction, options.get("amount"))
        return transaction

    def _reverse(self, fields: Record) -> Record:
        return gateway.reverse(self.account, self._transaction(fields))

    def _refund(self, fields: Record) -> Record:
        details = self._with_fault(fields.get("refund"))
        return gateway.refund(self.account, self._transaction(fields), details)

    def _transaction(self, fields: Record) -> Record:
        return nodes.by_global_id(self.account, fields["transactionId"], "transaction")

    def _with_fault(self, details: Record | None) -> Record:
        """Apply the fault `wrong_amount`: one unit less in the last digit."""
        if not (details and self.request.wrong_amount and "amount" in details):
            return details or {}
        decimals = len(details["amount"].partition(".")[2])
        return details | {"amount": str(Decimal(details["amount"]) - Decimal(1).scaleb(-decimals))}


def _merchant_accounts(account: Account, _: object, **paging: Any) -> Record:
    brands = ["VISA", "MASTERCARD"] if account.options["three_d_secure"] else []
    shared = {"status": "ACTIVE", "threeDSecure": {"v2": {"supportedCardBrands": brands}}}

    def to_node(name: str) -> Record:
        return {"id": name, "currencyCode": MERCHANT_ACCOUNTS[name], **shared}

    return page(list(MERCHANT_ACCOUNTS), to_node, **paging)
