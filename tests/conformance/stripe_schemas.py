"""Validate requests, responses and events against Stripe's schemas."""

from __future__ import annotations

import json
import re
from annotationlib import get_annotations

import stripe
from jsonschema import Draft202012Validator
from stripe import params as sdk

from orders.sandbox.stripe.accounts import API_VERSION
from orders.sandbox.stripe.forms import parse
from orders.sandbox.stripe.routes import find
from tests.orders.sandbox.server import BANK_CURRENCIES, PREVIEW

FILES = (
    f"api_{API_VERSION}.json",
    f"spending_{API_VERSION}.json",
    f"shared_tokens_{PREVIEW}.json",
    "examples_2026-08.json",
)
# The schema files omit these resources. Their field names are checked against the SDK's types.
SDK_ROUTES = {
    "payment_method_configurations": (
        sdk.PaymentMethodConfigurationListParams,
        "list of PaymentMethodConfiguration",
    ),
    "confirmation_tokens/*": (sdk.ConfirmationTokenRetrieveParams, "ConfirmationToken"),
    "accounts": (sdk.AccountListParams, "list of Account"),
    "accounts/*": (sdk.AccountRetrieveParams, "Account"),
    "issuing/cardholders": (sdk.issuing.CardholderListParams, "list of Issuing.Cardholder"),
    "transfers/*/reversals": (sdk.TransferReversalListParams, "list of TransferReversal"),
    "account": (sdk.AccountRetrieveCurrentParams, "Account"),
    "balance": (sdk.BalanceRetrieveParams, "Balance"),
    "payouts": (sdk.PayoutListParams, "list of Payout"),
    "payouts/*": (sdk.PayoutRetrieveParams, "Payout"),
    "reviews": (sdk.ReviewListParams, "list of Review"),
    "reviews/*": (sdk.ReviewRetrieveParams, "Review"),
    "radar/early_fraud_warnings": (
        sdk.radar.EarlyFraudWarningListParams,
        "list of Radar.EarlyFraudWarning",
    ),
    "radar/early_fraud_warnings/*": (
        sdk.radar.EarlyFraudWarningRetrieveParams,
        "Radar.EarlyFraudWarning",
    ),
}
SDK_WRITES = {
    "accounts": (sdk.AccountCreateParams, "Account"),
    "account_links": (sdk.AccountLinkCreateParams, "AccountLink"),
    "issuing/cardholders": (sdk.issuing.CardholderCreateParams, "Issuing.Cardholder"),
    "test_helpers/issuing/transactions/create_unlinked_refund": (
        sdk.test_helpers.issuing.TransactionCreateUnlinkedRefundParams,
        "Issuing.Transaction",
    ),
}
SDK_OBJECTS = (
    stripe.Account,
    stripe.AccountLink,
    stripe.Balance,
    stripe.ConfirmationToken,
    stripe.PaymentMethodConfiguration,
    stripe.Payout,
    stripe.Review,
    stripe.radar.EarlyFraudWarning,
)
# The schema files also omit the hashes of bank methods in these objects.
SDK_BANK_HASHES = {
    "Charge.PaymentMethodDetails": stripe.Charge.PaymentMethodDetails,
    "ConfirmationToken.PaymentMethodPreview": stripe.ConfirmationToken.PaymentMethodPreview,
    "PaymentMethod": stripe.PaymentMethod,
    "Refund.DestinationDetails": stripe.Refund.DestinationDetails,
}


def definition_name(object_name):
    """Turn `radar.early_fraud_warning` into `Radar.EarlyFraudWarning`."""
    return object_name.title().replace("_", "")


def ref(name):
    return {"$ref": f"#/$defs/{name}"}


def closed_object(properties, required=None):
    required = list(properties) if required is None else required
    return {
        "type": "object",
        "properties": properties,
        "required": required,
        "additionalProperties": False,
    }


def from_sdk(sdk_type):
    hints = {name: str(hint) for name, hint in get_annotations(sdk_type).items() if name.islower()}
    required = [
        name for name, hint in hints.items() if not re.search("Optional|NotRequired|None", hint)
    ]
    return closed_object({name: {} for name in hints}, required)


def close_enum(schema):
    """Allow only the known values, so that a misspelt status or error code fails."""
    if "x-known-values" in schema:
        schema["enum"] = [*schema["x-known-values"], None]
    return schema


class StripeSchemas:
    def __init__(self, folder):
        stable, spending, preview, self.examples = (
            json.loads((folder / name).read_text(), object_hook=close_enum) for name in FILES
        )
        self.definitions = {**stable["$defs"], **spending["$defs"], **preview["$defs"]}
        for sdk_type in SDK_OBJECTS:
            self.definitions[definition_name(sdk_type.OBJECT_NAME)] = from_sdk(sdk_type)
        preview_name = "ConfirmationToken.PaymentMethodPreview"
        self.definitions[preview_name] = from_sdk(SDK_BANK_HASHES[preview_name])
        token = self.definitions["ConfirmationToken"]
        token["properties"]["payment_method_preview"] = ref(preview_name)
        for name, sdk_type in SDK_BANK_HASHES.items():
            for method in BANK_CURRENCIES:
                if hash_type := getattr(sdk_type, method.title(), None):
                    self.definitions[name]["properties"][method] = from_sdk(hash_type)
        self.definitions["BalanceTransaction"]["properties"]["source"]["anyOf"].extend(
            [ref("Payout"), ref("Transfer")]
        )
        # Errors are checked against a payment's, whose codes omit this one of Connect.
        error = self.definitions["PaymentIntent.LastPaymentError"]
        error["properties"]["code"]["enum"].append("insufficient_capabilities_for_transfer")
        self.operations = {
            (method.upper(), re.sub(r"\{\w+\}", "*", path.removeprefix("/v1/"))): operation
            for document in (stable, spending, preview)
            for path, methods in document["paths"].items()
            for method, operation in methods.items()
        }
        for method, routes in (("GET", SDK_ROUTES), ("POST", SDK_WRITES)):
            for path, (params, returns) in routes.items():
                self.operations[method, path] = {"params": from_sdk(params), "returns": returns}

    def route(self, exchange):
        """Return the method and path pattern. Raises for a route that Stripe does not have."""
        return find({route: route for route in self.operations}, exchange.method, exchange.path)[0]

    def check_request(self, exchange):
        schema = self.operations[self.route(exchange)]["params"]
        params, _ = parse(exchange.encoded_params)
        if exchange.version.endswith(".preview") and "payment_method_data" in params:
            # Documented for preview versions, whose schema file has no payment intents.
            token = {"shared_payment_granted_token": {"type": "string", "pattern": "^spt_"}}
            self._validate(params.pop("payment_method_data"), closed_object(token))
        self._validate(self._typed(params, [schema]), schema)

    def check_response(self, exchange):
        returns = self.operations[self.route(exchange)]["returns"]
        if exchange.status != 200:
            schema = closed_object({"error": ref("PaymentIntent.LastPaymentError")})
        elif returns.startswith("list of "):
            schema = closed_object(
                {
                    "object": {"const": "list"},
                    "data": {"type": "array", "items": ref(returns.removeprefix("list of "))},
                    "has_more": {"type": "boolean"},
                    "url": {"const": exchange.path},
                }
            )
        else:
            schema = {"anyOf": [ref(name) for name in re.findall(r"[A-Z][\w.]+", returns)]}
        self._validate(exchange.response, schema)

    def check_event(self, event):
        self._validate(event, ref("Event"))
        subject = event["data"]["object"]
        self._validate(subject, ref(definition_name(subject["object"])))

    def _validate(self, document, schema):
        Draft202012Validator({**schema, "$defs": self.definitions}).validate(document)

    def _alternatives(self, schemas):
        for schema in schemas:
            if "$ref" in schema:
                yield from self._alternatives([self.definitions[schema["$ref"].split("/")[-1]]])
            elif "anyOf" in schema:
                yield from self._alternatives(schema["anyOf"])
            else:
                yield schema

    def _typed(self, value, schemas):
        """Convert form strings to the JSON types that the schemas expect."""
        options = list(self._alternatives(schemas))
        types = str([option.get("type") for option in options])
        if isinstance(value, str):
            is_number = "number" in types and value.isdigit()
            is_boolean = "boolean" in types and value in ("true", "false")
            return json.loads(value) if is_number or is_boolean else value
        if "array" in types and all(key.isdigit() for key in value):
            items = [option.get("items", {}) for option in options]
            return [self._typed(item, items) for item in value.values()]
        fields = [option.get("properties", {}) for option in options]
        return {
            name: self._typed(item, [known.get(name, {}) for known in fields])
            for name, item in value.items()
        }
