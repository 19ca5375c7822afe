"""The API for beneficiaries and payouts."""

from __future__ import annotations

from contextlib import suppress

from django.http import HttpRequest, HttpResponse
from django.template.loader import render_to_string
from django.urls import path
from django.utils import timezone
from django.utils.encoding import iri_to_uri
from django.views.decorators.http import require_safe
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from orders.api.authentication import AGENT, MERCHANT, OPERATOR
from orders.api.capacity import slow_request
from orders.api.idempotent import (
    confirmation_from,
    prefers_async,
    required_key,
    to_http_response,
)
from orders.api.openapi import payout_schemas as schemas
from orders.api.path_ids import MERCHANT_PATH
from orders.api.problems import django_request
from orders.api.rest.claims import request_claim
from orders.api.rest.endpoints import Endpoint
from orders.api.rest.lists import list_response
from orders.api.rest.orders import one_of
from orders.api.validation.inputs import validated
from orders.api.validation.payout_inputs import (
    ExecutionInput,
    OnboardingLinkInput,
    beneficiary_details,
)
from orders.core.api_objects.payout_documents import beneficiary_document, payout_document
from orders.core.paging import page
from orders.core.rules.restore_rules import reject_after_restore
from orders.errors import ServiceUnavailable
from orders.handlers.base import ProviderUnreadable
from orders.models import Beneficiary, Merchant, Payout
from orders.payments.retries import keys
from orders.payouts import access, create_beneficiary, execute_mandate, onboarding_links
from orders.payouts.recipients import refresh_beneficiary

EVERYONE = frozenset({AGENT, MERCHANT, OPERATOR})


class _KeyedEndpoint(Endpoint):
    claim = request_claim


class Beneficiaries(_KeyedEndpoint):
    """Create and list beneficiaries."""

    roles = {"GET": EVERYONE, "POST": frozenset({MERCHANT})}
    filters = frozenset({"status"})

    @extend_schema(**schemas.LIST_BENEFICIARIES)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns beneficiaries, newest first. Agents see only those that their mandates list."""
        parameters, rows = request.query_params.dict(), access.beneficiaries(self.principal)
        if status := parameters.get("status"):
            rows = rows.filter(status=one_of("status", status, Beneficiary.Status.values))
        return list_response(self, rows, beneficiary_document)

    @extend_schema(**schemas.CREATE_BENEFICIARY)
    def post(self, request: Request, merchant_id: str) -> HttpResponse:
        """Saves a recipient of payouts.

        Without a `destination`, creates its account at Stripe and returns an `onboarding_url`.
        """
        body, key, route = self.body, required_key(self.http_request), create_beneficiary.ROUTE
        details = beneficiary_details(body)
        return_url = "" if details.destination else _return_url(request, body)
        claim = self.claim(key, route, body)
        with slow_request(merchant_id, claim):
            response = create_beneficiary.create_beneficiary(
                claim=claim,
                details=details,
                confirmation=confirmation_from(self.http_request, action=route, body=body),
                now=timezone.now(),
            )
            if not details.destination:
                response = onboarding_links.with_first_link(
                    response, claim, return_url=return_url, now=timezone.now()
                )
        return to_http_response(response, key=key)


class ReadBeneficiary(Endpoint):
    """Read a beneficiary."""

    roles = {"GET": EVERYONE}

    @extend_schema(**schemas.READ_BENEFICIARY)
    def get(self, request: Request, merchant_id: str, beneficiary_id: str) -> Response:
        """Returns a beneficiary. While it is `onboarding`, its account is checked first."""
        beneficiary = access.beneficiary(self.principal, beneficiary_id)
        if beneficiary.status == Beneficiary.Status.ONBOARDING:
            with suppress(ProviderUnreadable, ServiceUnavailable), slow_request(merchant_id):
                beneficiary = refresh_beneficiary(beneficiary)
        return Response(beneficiary_document(beneficiary))


class CreateOnboardingLink(_KeyedEndpoint):
    """Create an onboarding link."""

    roles = {"POST": frozenset({MERCHANT})}

    @extend_schema(**schemas.CREATE_ONBOARDING_LINK)
    def post(self, request: Request, merchant_id: str, beneficiary_id: str) -> HttpResponse:
        """Returns a new single-use link, also on a retry. Show it only to the recipient."""
        body, key = self.optional_body, required_key(self.http_request)
        validated(OnboardingLinkInput, body)
        return_url = _return_url(request, body)
        claim = self.claim(key, onboarding_links.ROUTE, body, beneficiary_id=beneficiary_id)
        confirmation = confirmation_from(
            self.http_request, action=onboarding_links.ROUTE, subject=beneficiary_id, body=body
        )
        with slow_request(merchant_id):
            response = onboarding_links.create_onboarding_link(
                claim=claim, return_url=return_url, confirmation=confirmation, now=timezone.now()
            )
        return to_http_response(response, key=key)


class ExecuteMandate(_KeyedEndpoint):
    """Pay a beneficiary."""

    roles = {"POST": frozenset({AGENT, MERCHANT})}

    @extend_schema(**schemas.EXECUTE_MANDATE)
    def post(self, request: Request, merchant_id: str, mandate_id: str) -> HttpResponse:
        """Pays one of the mandate's beneficiaries, at most once for each `reference`."""
        body, key, now = self.body, required_key(self.http_request), timezone.now()
        fields = validated(ExecutionInput, body)
        claim = self.claim(key, execute_mandate.ROUTE, body, mandate_id=mandate_id)
        if cached := keys.get_cached_response(claim, now=now):
            return to_http_response(cached, key=key)
        respond_async = prefers_async(self.http_request)
        with slow_request(merchant_id, claim):
            response = execute_mandate.execute_mandate(
                claim=claim,
                beneficiary_id=fields["beneficiary"],
                amount=fields["amount"],
                reference=fields["reference"],
                respond_async=respond_async,
                now=now,
            )
        return to_http_response(response, key=key, respond_async=respond_async)


class ListPayouts(Endpoint):
    """List payouts."""

    roles = {"GET": EVERYONE}
    filters = frozenset({"status", "mandate", "beneficiary", "reference"})

    @extend_schema(**schemas.LIST_PAYOUTS)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns payouts, newest first. Agents see only those under their own mandates."""
        parameters, rows = request.query_params.dict(), access.payouts(self.principal)
        if status := parameters.get("status"):
            one_of("status", status, Payout.Status.values)
        rows = rows.filter(**{name: parameters[name] for name in self.filters & set(parameters)})
        listed = page(rows, document=payout_document, order=("-id",), parameters=parameters)
        if "reference" in parameters and not listed["data"]:
            # After a restore, an empty list would wrongly say that the reference is unpaid.
            reject_after_restore(Merchant.objects.get(id=merchant_id))
        return self.paginated_response(listed)


class ReadPayout(Endpoint):
    """Read a payout."""

    roles = {"GET": EVERYONE}

    @extend_schema(**schemas.READ_PAYOUT)
    def get(self, request: Request, merchant_id: str, payout_id: str) -> Response:
        """Returns a payout, with how much of it has come back."""
        return Response(payout_document(access.payout(self.principal, payout_id)))


def _return_url(request: Request, body: dict[str, str]) -> str:
    given = iri_to_uri(body.get("return_url", ""))
    return given or onboarding_links.default_return_url(django_request(request))


@require_safe
def onboarding_return(request: HttpRequest) -> HttpResponse:
    """Show the page at which a recipient leaves the provider's onboarding."""
    return HttpResponse(render_to_string("buyer/onboarding_return.html"))


BENEFICIARY = f"{MERCHANT_PATH}/beneficiaries/<beneficiary:beneficiary_id>"
urlpatterns = [
    path(f"{MERCHANT_PATH}/beneficiaries", Beneficiaries.as_view()),
    path(BENEFICIARY, ReadBeneficiary.as_view()),
    path(f"{BENEFICIARY}/onboarding-link", CreateOnboardingLink.as_view()),
    path(f"{MERCHANT_PATH}/mandates/<mandate:mandate_id>/executions", ExecuteMandate.as_view()),
    path(f"{MERCHANT_PATH}/payouts", ListPayouts.as_view()),
    path(f"{MERCHANT_PATH}/payouts/<payout:payout_id>", ReadPayout.as_view()),
    path(onboarding_links.RETURN_PATH, onboarding_return),
]
