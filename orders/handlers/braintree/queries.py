"""The GraphQL documents that the handler sends."""

from __future__ import annotations

_MONEY = "{ value currencyCode }"
_REFUND = f"legacyId status orderId createdAt source amount {_MONEY}"
_CARD = "brandCode last4 origin { type } threeDSecure { authentication { liabilityShifted } }"
_TRANSACTION = f"""
  id legacyId status orderId createdAt amount {_MONEY}
  statusHistory {{
    status timestamp source amount {_MONEY}
    ... on ProcessorDeclinedEvent {{
      declineType processorResponse {{ legacyCode }} merchantAdviceCodeResponse {{ code }}
    }}
    ... on GatewayRejectedEvent {{ gatewayRejectionReason duplicateOf {{ id }} }}
  }}
  retriedTransactions {{ id }}
  refunds {{ {_REFUND} }}
  paymentMethodSnapshot {{
    __typename
    ... on CreditCardDetails {{ {_CARD} }}
    ... on CreditCardTransactionDetails {{ creditCard {{ {_CARD} }} }}
  }}
"""
_DISPUTES = f"""
  disputes {{
    legacyId type status createdAt responseDeadline amountDisputed {_MONEY}
    processorResponse {{ reason }}
  }}
"""
_CHANGES = "createdAt statusHistory { status timestamp }"
_PAGE = "pageInfo { hasNextPage endCursor }"


def mutation(name: str, selection: str) -> str:
    input_type = f"{name[0].upper()}{name[1:]}Input"
    return f"mutation ($input: {input_type}!) {{ {name}(input: $input) {{ {selection} }} }}"


def _node(selection: str) -> str:
    return f"query ($id: ID!) {{ node(id: $id) {{ ... on Transaction {{ {selection} }} }} }}"


def _search(kind: str, selection: str) -> str:
    return f"""query ($input: {kind.title()}SearchInput!, $after: String) {{
      search {{
        {kind}s(input: $input, first: 50, after: $after) {{
          {_PAGE} edges {{ node {{ {selection} }} }}
        }}
      }}
    }}"""


CHARGE = mutation("chargePaymentMethod", f"transaction {{ {_TRANSACTION} }}")
AUTHORIZE = mutation("authorizePaymentMethod", f"transaction {{ {_TRANSACTION} }}")
# Only these two can require 3-D Secure.
CHARGE_CARD = mutation("chargeCreditCard", f"transaction {{ {_TRANSACTION} }}")
AUTHORIZE_CARD = mutation("authorizeCreditCard", f"transaction {{ {_TRANSACTION} }}")
CLIENT_TOKEN = mutation("createClientToken", "clientToken")
CREATE_CUSTOMER = mutation("createCustomer", "customer { id }")
DELETE_METHOD = mutation("deletePaymentMethodFromVault", "clientMutationId")
CAPTURE = mutation("captureTransaction", f"transaction {{ {_TRANSACTION} }}")
REFUND = mutation("refundTransaction", f"refund {{ {_REFUND} }}")
REVERSE = mutation(
    "reverseTransaction",
    f"""reversal {{
      __typename
      ... on Transaction {{ {_TRANSACTION} }}
      ... on Refund {{ {_REFUND} }}
    }}""",
)

GLOBAL_ID = "query ($id: ID!) { idFromLegacyId(legacyId: $id, type: TRANSACTION) }"
TRANSACTION = _node(_TRANSACTION)
PAYMENT = _node(_TRANSACTION + _DISPUTES)
PURCHASE = _node("""purchaseOrderNumber shipping {
  shippingAddress {
    firstName lastName company streetAddress extendedAddress locality region postalCode countryCode
  }
}""")
_VAULTED = "id usage details { ... on CreditCardDetails { brandCode last4 origin { type } } }"
SAVING_TRANSACTION = _node(f"""{_TRANSACTION}
  paymentMethod {{ {_VAULTED} }}
  customer {{ id paymentMethods(first: 2) {{ edges {{ node {{ {_VAULTED} }} }} }} }}
""")
CUSTOMER = "query ($id: ID!) { node(id: $id) { ... on Customer { id } } }"
REFUND_GLOBAL_ID = "query ($id: ID!) { idFromLegacyId(legacyId: $id, type: REFUND) }"
REFUNDED = (
    "query ($id: ID!) { node(id: $id) { ... on Refund { refundedTransaction { legacyId } } } }"
)
PAYMENT_METHOD = """query ($id: ID!) {
  node(id: $id) {
    ... on PaymentMethod {
      usage createdAt customer { legacyId }
      details { __typename ... on CreditCardDetails { origin { type } } }
    }
  }
}"""
MERCHANT = "query { viewer { merchant { id } } }"
MERCHANT_ACCOUNTS = f"""query ($after: String) {{
  viewer {{
    merchant {{
      merchantAccounts(first: 50, after: $after) {{
        {_PAGE}
        edges {{
          node {{ id currencyCode status threeDSecure {{ v2 {{ supportedCardBrands }} }} }}
        }}
      }}
    }}
  }}
}}"""

TRANSACTIONS = _search("transaction", _TRANSACTION)
CHANGES = {
    "transaction": _search("transaction", f"legacyId {_CHANGES}"),
    "refund": _search("refund", f"refundedTransaction {{ legacyId }} {_CHANGES}"),
    "dispute": _search("dispute", f"transaction {{ legacyId }} {_CHANGES}"),
}

_DISBURSEMENT = f"""
  merchantAccountId disbursementDetails {{ amount {_MONEY} exchangeRate fundsHeld }}
"""
DISBURSED = {
    "transaction": _search("transaction", f"legacyId orderId {_DISBURSEMENT}"),
    "refund": _search(
        "refund", f"legacyId {_DISBURSEMENT} refundedTransaction {{ legacyId orderId }}"
    ),
    "dispute": _search(
        "dispute",
        f"""legacyId type amountDisputed {_MONEY} amountWon {_MONEY}
        statusHistory {{ status disbursementDate }}
        transaction {{ legacyId orderId {_DISBURSEMENT} }}""",
    ),
}
FEE_REPORT = """query ($date: Date!, $account: ID) {
  report { paymentLevelFees(date: $date, merchantAccountId: $account) { url } }
}"""
