"""Create a beneficiary's onboarding link, and check whether onboarding is complete."""

from __future__ import annotations

import orjson
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.utils.dateparse import parse_datetime
from django.views.decorators.http import require_POST

from orders.handlers.base import ProviderUnreadable
from orders.models import Beneficiary, Member
from orders.pages.permissions import for_managers, viewer_of
from orders.payouts.execute_mandate import BeneficiaryNotReady
from orders.payouts.onboarding_links import ROUTE, create_onboarding_link, default_return_url
from orders.payouts.recipients import ProviderUnavailable, refresh_beneficiary
from orders.ui.forms.claims import claim_of
from orders.ui.sign_in.confirm_password import password_prompt
from orders.ui.spending.lists import render
from orders.ui.spending.payout_pages import find_beneficiary


@require_POST
@for_managers
def create_link(request: HttpRequest, member: Member, beneficiary_id: str) -> HttpResponse:
    """Render the link directly: a redirect would have to store it. A repeat gets a new link."""
    viewer = viewer_of(member)
    beneficiary = find_beneficiary(viewer, beneficiary_id)
    if prompt := password_prompt(
        request,
        viewer,
        title="Create an onboarding link",
        effect=f"Anyone with the link can set the bank account of {beneficiary.name}.",
        back=viewer.url("beneficiary", beneficiary_id=beneficiary.id),
    ):
        return prompt
    claim = claim_of(
        request, viewer, merchant_id=member.merchant_id, route=ROUTE, subject=beneficiary.id
    )
    return_url = default_return_url(request)
    try:
        response = create_onboarding_link(claim=claim, return_url=return_url, now=timezone.now())
    except (BeneficiaryNotReady, ProviderUnavailable) as error:
        messages.error(request, error.detail)
        return redirect("pages:beneficiary", beneficiary_id=beneficiary.id)
    document = orjson.loads(response.body)
    return render(
        request,
        viewer,
        "onboarding_link",
        title="Onboarding link",
        beneficiary=beneficiary,
        link=document["onboarding_url"],
        expires_at=parse_datetime(document["onboarding_expires_at"]),
    )


@require_POST
@for_managers
def check(request: HttpRequest, member: Member, beneficiary_id: str) -> HttpResponse:
    """Read the account at the provider, which may send no webhook about it."""
    beneficiary = find_beneficiary(viewer_of(member), beneficiary_id)
    try:
        is_ready = refresh_beneficiary(beneficiary).status == Beneficiary.Status.ACTIVE
    except ProviderUnreadable as error:
        messages.error(request, f"The account could not be checked. {error}")
    else:
        messages.info(
            request, f"The account {'can' if is_ready else 'cannot yet'} receive payouts."
        )
    return redirect("pages:beneficiary", beneficiary_id=beneficiary.id)
