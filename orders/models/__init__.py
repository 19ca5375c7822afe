"""Models with their constraints and status transitions."""

from __future__ import annotations

from orders.models.address_books import AddressBook
from orders.models.attempt_rollups import AttemptRollup, AttemptRollupCursor
from orders.models.balance_transactions import BalanceReading, BalanceTransaction
from orders.models.buyer_accounts import Buyer, Connection, Consent, SignInCode
from orders.models.cards import Card, CardAuthorization, CardTransaction
from orders.models.catalogue import (
    DeletedProduct,
    DiscountCode,
    Product,
    ProductImport,
    ShippingOption,
    TaxRate,
)
from orders.models.checkouts import CheckoutSession
from orders.models.client_keys import ClientPublicKey
from orders.models.comments import Comment
from orders.models.comparison_runs import ComparisonRun
from orders.models.confirmations import ConfirmationIntent
from orders.models.daily_rollups import DailyRollup
from orders.models.external_movements import ExternalMovement
from orders.models.feed_ids import FeedId
from orders.models.findings import AnomalyRun, Finding
from orders.models.intended_repeats import IntendedRepeat
from orders.models.invitations import Invitation
from orders.models.journal import JournalRow, UnbookedOrder
from orders.models.mails import Mail
from orders.models.mandates import LimitChange, Mandate
from orders.models.merchant_events import MerchantEvent, MerchantEventStream
from orders.models.merchants import ApiKey, Member, Merchant
from orders.models.oauth import OAuthAccessToken, OAuthClient, OAuthCode, OAuthRefreshToken
from orders.models.offline_refunds import OfflineRefund
from orders.models.operations import Operation
from orders.models.order_requests import OrderRequest
from orders.models.orders import Order
from orders.models.orphan_charges import OrphanCharge
from orders.models.password_resets import PasswordResetRequest
from orders.models.payouts import Beneficiary, OrphanPayout, Payout
from orders.models.platforms import (
    AgentSettings,
    MerchantHost,
    Platform,
    PlatformProfile,
    SigningKey,
)
from orders.models.probe_runs import ProbeRun
from orders.models.provider_accounts import ProviderAccount
from orders.models.provider_comparisons import ProviderComparison
from orders.models.provider_credentials import ProviderCredential
from orders.models.provider_events import ProviderEvent
from orders.models.published_feeds import FeedPart, PublishedFeed
from orders.models.refund_requests import RefundRequest
from orders.models.refund_waivers import RefundWaiver
from orders.models.reservations import MandateDay, Reservation
from orders.models.restores import LostPeriod, LostSpend, Revocation, UnreadPeriod
from orders.models.saved_views import SavedView
from orders.models.search import NameWord, ProductWord
from orders.models.shipments import ShipmentBatch, ShipmentLine, ShippingCorrection
from orders.models.stock import StockHold
from orders.models.stores import Store, StoreOrder
from orders.models.webhooks import WebhookAttempt, WebhookDelivery, WebhookEndpoint

__all__ = [
    "AddressBook",
    "AgentSettings",
    "AnomalyRun",
    "ApiKey",
    "AttemptRollup",
    "AttemptRollupCursor",
    "BalanceReading",
    "BalanceTransaction",
    "Beneficiary",
    "Buyer",
    "Card",
    "CardAuthorization",
    "CardTransaction",
    "CheckoutSession",
    "ClientPublicKey",
    "Comment",
    "ComparisonRun",
    "ConfirmationIntent",
    "Connection",
    "Consent",
    "DailyRollup",
    "DeletedProduct",
    "DiscountCode",
    "ExternalMovement",
    "FeedId",
    "FeedPart",
    "Finding",
    "IntendedRepeat",
    "Invitation",
    "JournalRow",
    "LimitChange",
    "LostPeriod",
    "LostSpend",
    "Mail",
    "Mandate",
    "MandateDay",
    "Member",
    "Merchant",
    "MerchantEvent",
    "MerchantEventStream",
    "MerchantHost",
    "NameWord",
    "OAuthAccessToken",
    "OAuthClient",
    "OAuthCode",
    "OAuthRefreshToken",
    "OfflineRefund",
    "Operation",
    "Order",
    "OrderRequest",
    "OrphanCharge",
    "OrphanPayout",
    "PasswordResetRequest",
    "Payout",
    "Platform",
    "PlatformProfile",
    "ProbeRun",
    "Product",
    "ProductImport",
    "ProductWord",
    "ProviderAccount",
    "ProviderComparison",
    "ProviderCredential",
    "ProviderEvent",
    "PublishedFeed",
    "RefundRequest",
    "RefundWaiver",
    "Reservation",
    "Revocation",
    "SavedView",
    "ShipmentBatch",
    "ShipmentLine",
    "ShippingCorrection",
    "ShippingOption",
    "SignInCode",
    "SigningKey",
    "StockHold",
    "Store",
    "StoreOrder",
    "TaxRate",
    "UnbookedOrder",
    "UnreadPeriod",
    "WebhookAttempt",
    "WebhookDelivery",
    "WebhookEndpoint",
]
