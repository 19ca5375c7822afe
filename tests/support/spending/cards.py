"""Issue and use virtual cards over the API, against the Stripe simulator."""

from dataclasses import dataclass
from datetime import timedelta

from django.conf import settings
from django.db.models import F

from idempotency.models import OutboxEvent
from idempotency.responses import Claim
from orders.cards.sync import sync_due
from orders.clock import database_now
from orders.models import Card, CardAuthorization
from orders.reconciliation.resolve_operation import resolve_operation
from orders.sandbox.client import SandboxControl
from orders.subscribers.recovery import recover_operation
from tests.support.shops.shop import Shop, new_key
from tests.support.spending.mandates import new_mandate, spent_and_held


def issuing_of(shop):
    return (shop.sandbox or SandboxControl(settings.STRIPE_API_BASE)).issuing(shop.account)


def post_card(shop, mandate_id, cardholder="", *, key="", role="merchant", headers=None):
    body = {"mandate": mandate_id, "cardholder": cardholder or issuing_of(shop).create_cardholder()}
    path = f"/merchants/{shop.id}/cards"
    return shop.call("POST", path, body, role=role, key=key or new_key(), headers=headers)


def new_card(shop, mandate_id="", **terms):
    """Return an active card, by default under a new mandate with these terms."""
    issuing_of(shop).configure_authorizations(delivery="manual", secret="whsec_test")
    response = post_card(shop, mandate_id or new_mandate(shop, **terms))
    assert response.status == 201, response.content
    return card_from(shop, response)


def card_from(shop, response):
    return IssuedCard(shop, response.json()["id"], response.json()["mandate_id"])


def run_outbox(shop):
    """Deliver the merchant's due operation events, as a worker does, until none is left."""
    pending = OutboxEvent.objects.filter(
        merchant=shop.id, topic="serving.checkout.order_intent", delivered_at=None
    )
    for _ in range(50):
        event = pending.filter(due_at__lte=database_now()).order_by("due_at").first()
        if event is None:
            return
        recover_operation(event)
        pending.filter(id=event.id).update(delivered_at=database_now())
    raise AssertionError("the outbox never drains")


def run_periodic_sync(shop):
    """Run the periodic task with everything due that the merchant has scheduled."""
    past, future = database_now() - timedelta(seconds=1), timedelta(days=1)
    for model, owner in ((Card, "merchant"), (CardAuthorization, "card__merchant")):
        scheduled = model.objects.exclude(next_sync_at=None)
        scheduled.exclude(**{owner: shop.id}).update(next_sync_at=F("next_sync_at") + future)
        scheduled.filter(**{owner: shop.id}).update(next_sync_at=past)
    return sync_due(time_limit=timedelta(seconds=30))


def resolve(card, verdict, operation_id="", reference=""):
    """Resolve an operation as staff, by default the card's current one."""
    operation_id = operation_id or card.read()["operation"]["id"]
    claim = Claim(
        merchant=card.shop.id,
        key=new_key(),
        actor="staff:finance",
        fingerprint="resolve",
        route="resolve_operation",
        subject=operation_id,
        request_id="req_resolve",
    )
    resolve_operation(
        operation_id=operation_id,
        claim=claim,
        verdict=verdict,
        reference=reference,
        reason="Seen in the dashboard.",
        now=database_now(),
    )


@dataclass
class IssuedCard:
    shop: Shop
    id: str
    mandate: str

    @property
    def issuing(self):
        return issuing_of(self.shop)

    def read(self):
        return self.shop.get(f"{{m}}/cards/{self.id}").json()

    @property
    def reference(self):
        return Card.objects.get(id=self.id).reference

    @property
    def statuses(self):
        """The status here and at Stripe."""
        return self.read()["status"], self.issuing.card(self.reference)["status"]

    @property
    def spent_and_held(self):
        return spent_and_held(self.shop, self.mandate)

    def authorizations(self):
        """Return the card's authorisations, oldest first."""
        return self.shop.get(f"{{m}}/cards/{self.id}/authorizations?limit=100").json()["data"][::-1]

    def post(self, action, body=None, *, key="", role="merchant", headers=None):
        path = f"/merchants/{self.shop.id}/cards/{self.id}/{action}"
        key = key or new_key()
        return self.shop.call("POST", path, body or {}, role=role, key=key, headers=headers)

    def change_limits(self, **limits):
        path = f"/merchants/{self.shop.id}/mandates/{self.mandate}"
        assert self.shop.call("POST", path, limits, role="merchant", key=new_key()).status == 200

    def remove_backstop(self):
        """Remove Stripe's spending limits until Sarvex next reads the card. Return the card."""
        self.issuing.update_card(self.reference, spending_controls={"spending_limits": ""})
        return self

    def swipe(self, amount, **params):
        """Start an authorisation, which waits for its decision, and return its id."""
        return self.issuing.authorize(self.reference, amount, **params)["id"]

    def send(self, request):
        """Post a signed authorisation request."""
        path = f"/handlers/stripe/{self.shop.id}/authorizations"
        headers = {"Stripe-Signature": request.headers["Stripe-Signature"]}
        return self.shop.call("POST", path, raw=request.body, headers=headers)

    def approves(self, authorization):
        """Return Sarvex's decision on a waiting authorisation, without telling Stripe."""
        response = self.send(self.issuing.pending_request(authorization))
        assert (response.status, "Stripe-Version" in response.headers) == (200, True)
        return response.json()["approved"]

    def decide(self, authorization):
        approved = self.approves(authorization)
        self.issuing.decide(authorization, approved=approved)
        return approved

    def pay(self, amount, **params):
        """Return the id of an authorisation that Sarvex and Stripe have approved."""
        authorization = self.swipe(amount, **params)
        assert self.decide(authorization), self.authorizations()[-1]
        return authorization
