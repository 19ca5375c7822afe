"""The GraphQL documents. Each has one root field."""

from __future__ import annotations

_PAGE = "pageInfo { hasNextPage endCursor }"
_TRANSACTION = """
fragment Transaction on OrderTransaction {
  id kind status gateway errorCode multiCapturable
  amountSet { presentmentMoney { amount currencyCode } }
  parentTransaction { id }
}"""
_REFUND = """
fragment Refund on Refund {
  id note createdAt
  transactions(first: 10) { nodes { ...Transaction } pageInfo { hasNextPage } }
}"""
_ORDER_LINK = """
fragment OrderLink on Order {
  id name sourceIdentifier createdAt
  metafields(first: 1, keys: ["sarvex.payment"]) { nodes { value } }
}"""
_ORDER = f"""
fragment Order on Order {{
  ...OrderLink test displayFinancialStatus transactions {{ ...Transaction }}
}}{_ORDER_LINK}{_TRANSACTION}"""
_RECEIPT = f"""
fragment Receipt on ShopPayPaymentRequestReceipt {{
  token sourceIdentifier createdAt
  processingStatus {{ state errorCode }}
  paymentRequest {{ total {{ amount currencyCode }} }}
  order {{ ...Order }}
}}{_ORDER}"""

# Storefront API

SHOP = "query Shop { shop { id } }"
SUBMIT = """
mutation Submit(
  $token: String!, $paymentRequest: ShopPayPaymentRequestInput!, $key: String!, $orderName: String
) {
  shopPayPaymentRequestSessionSubmit(
    token: $token, paymentRequest: $paymentRequest, idempotencyKey: $key, orderName: $orderName
  ) {
    paymentRequestReceipt { token }
    userErrors { code field }
  }
}"""

# Admin API

RECEIPT = f"""
query Receipt($token: String!) {{
  shopPayPaymentRequestReceipt(token: $token) {{
    ...Receipt order {{ refunds {{ ...Refund }} disputes {{ id }} }}
  }}
}}{_RECEIPT}{_REFUND}"""
_MONEY = "{ amount currencyCode }"
PURCHASE = f"""
query Purchase($token: String!) {{
  shopPayPaymentRequestReceipt(token: $token) {{
    order {{ email }}
    paymentRequest {{
      lineItems {{ label sku quantity finalItemPrice {_MONEY} finalLinePrice {_MONEY} }}
      discounts {{ amount {_MONEY} }} totalShippingPrice {{ finalTotal {_MONEY} }} totalTax {_MONEY}
      shippingAddress {{
        firstName lastName companyName
        address1 address2 city provinceCode postalCode countryCode phone
      }}
    }}
  }}
}}"""
# A page must cost less than 1,000 points, Shopify's limit for one query.
RECEIPTS = f"""
query Receipts($query: String!, $after: String) {{
  shopPayPaymentRequestReceipts(
    first: 25, after: $after, query: $query, sortKey: CREATED_AT, reverse: true
  ) {{ nodes {{ ...Receipt }} {_PAGE} }}
}}{_RECEIPT}"""
ORDER_LINK = f"query OrderLink($id: ID!) {{ order(id: $id) {{ ...OrderLink }} }}{_ORDER_LINK}"
ORDERS = f"""
query Orders($query: String!, $after: String) {{
  orders(first: 25, after: $after, query: $query, sortKey: UPDATED_AT) {{
    nodes {{ ...Order updatedAt refunds {{ createdAt }} }} {_PAGE}
  }}
}}{_ORDER}"""
DISPUTE = """
query Dispute($id: ID!) {
  dispute(id: $id) {
    id type status initiatedAt evidenceDueBy amount { amount currencyCode } reasonDetails { reason }
  }
}"""
DISPUTES = f"""
query Disputes($query: String!, $after: String) {{
  disputes(first: 50, after: $after, query: $query) {{
    nodes {{ initiatedAt finalizedOn order {{ ...OrderLink }} }} {_PAGE}
  }}
}}{_ORDER_LINK}"""
BALANCE = f"""
query Balance($query: String!, $after: String) {{
  shopifyPaymentsAccount {{
    balanceTransactions(
      first: 100, after: $after, query: $query, sortKey: PROCESSED_AT, reverse: true
    ) {{
      nodes {{
        id type test transactionDate sourceId sourceOrderTransactionId
        amount {{ amount currencyCode }} fee {{ amount currencyCode }} net {{ amount currencyCode }}
        associatedOrder {{ id name }} associatedPayout {{ id }}
      }}
      {_PAGE}
    }}
  }}
}}"""
SAVE_METADATA = """
mutation SaveMetadata($id: ID!, $value: String!) {
  orderUpdate(
    input: {
      id: $id, metafields: [{ namespace: "sarvex", key: "payment", type: "json", value: $value }]
    }
  ) { userErrors { field } }
}"""
CAPTURE = f"""
mutation Capture($input: OrderCaptureInput!) {{
  orderCapture(input: $input) {{ transaction {{ ...Transaction }} userErrors {{ message }} }}
}}{_TRANSACTION}"""
VOID = f"""
mutation Void($id: ID!) {{
  transactionVoid(parentTransactionId: $id) {{
    transaction {{ ...Transaction }} userErrors {{ message }}
  }}
}}{_TRANSACTION}"""
REFUND = f"""
mutation Refund($input: RefundInput!, $key: String!) {{
  refundCreate(input: $input) @idempotent(key: $key) {{
    refund {{ ...Refund }} userErrors {{ message }}
  }}
}}{_REFUND}{_TRANSACTION}"""
