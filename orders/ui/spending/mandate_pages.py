"""The list of mandates, a mandate's page, and the report of a suspension or revocation."""

from __future__ import annotations

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

from orders.clock import database_now
from orders.core.spending.budget_pauses import explain_pauses
from orders.core.spending.mandate_usage import read_usage, read_usages, status_of
from orders.errors import NotFound
from orders.models import Mandate
from orders.ui.purchases.consents import consents_of_mandate
from orders.ui.spending import mandate_history, mandate_terms
from orders.ui.spending.actions import INCREASE_PERMISSION, action_links
from orders.ui.spending.bars import bars_of, main_bar
from orders.ui.spending.card_actions import allows_cards
from orders.ui.spending.labels import mandate_name
from orders.ui.spending.lists import find, list_page, paginate, render, render_list
from orders.ui.spending.mandate_actions import MANDATE_ACTIONS, CreateMandate
from orders.ui.spending.operation_rows import operation_row, reservation_row, reservations_of
from orders.ui.viewer import Viewer


def find_mandate(viewer: Viewer, mandate_id: str) -> Mandate:
    return find(viewer, Mandate.objects.all(), mandate_id)


@require_safe
def mandate_list(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """List mandates, each with the use of its tightest limit."""
    page = list_page(request, viewer, Mandate.objects.prefetch_related("owner"))
    usages = read_usages((mandate.id for mandate in page.rows), now=database_now())
    rows = [
        (mandate, status_of(mandate, usages[mandate.id]), main_bar(mandate, usages[mandate.id]))
        for mandate in page.rows
    ]
    create = action_links(viewer, viewer.merchant, [CreateMandate])
    return render_list(request, viewer, "mandates", create, page=page, rows=rows)


@require_safe
def mandate_page(request: HttpRequest, viewer: Viewer, mandate_id: str) -> HttpResponse:
    """Show a mandate's limits, scope, spending, denials and history."""
    mandate = find_mandate(viewer, mandate_id)
    usage = read_usage(mandate.id, now=database_now())
    page = paginate(request, reservations_of(mandate), order="-operation_id")
    status = status_of(mandate, usage)
    has_agent = (
        mandate.owner_id or mandate_terms.agent_keys(mandate) or mandate_terms.needs_no_key(mandate)
    )
    return render(
        request,
        viewer,
        "mandate",
        title=mandate_name(mandate),
        mandate=mandate,
        status=status,
        usage=usage,
        why_paused=explain_pauses(mandate, for_merchant=True),
        bars=bars_of(mandate, usage),
        action_links=action_links(viewer, mandate, MANDATE_ACTIONS),
        limits=mandate_terms.limit_rows(mandate),
        scope=mandate_terms.scope_rows(mandate, viewer),
        lacks_key=not has_agent and not mandate.has_ended(usage.at),
        **mandate_terms.enforcement_gaps(mandate),
        page=page,
        rows=[reservation_row(reservation) for reservation in page.rows],
        consents=consents_of_mandate(mandate, viewer),
        denials=mandate_history.recent_denials(mandate),
        changes=mandate_history.recent_changes(mandate),
        offers_card=not viewer.is_staff
        and viewer.has_permission(INCREASE_PERMISSION)
        and allows_cards(mandate),
        cards=paginate(request, mandate.cards.all(), parameter="older_cards"),
    )


@require_safe
def stop_report(
    request: HttpRequest, viewer: Viewer, mandate_id: str, mutation_id: str
) -> HttpResponse:
    """Show what a suspension or revocation cancelled and what it could not stop."""
    mandate = find_mandate(viewer, mandate_id)
    entry = mandate_history.stops_of(mandate).filter(mutation_id=mutation_id).first()
    if entry is None:
        raise NotFound("No such change.")
    lists: dict[str, Any] = {}
    for name in ("already_submitted", "recently_spent"):
        reservations = reservations_of(mandate).filter(operation__in=entry.handler_response[name])
        lists[name] = [reservation_row(row) for row in reservations.order_by("-operation_id")]
    cancelled = mandate.operations.filter(id__in=entry.handler_response["cancelled"])
    cancelled = cancelled.select_related("checkout", "card", "payout__beneficiary").order_by("-id")
    return render(
        request,
        viewer,
        "stop_report",
        title=f"Mandate {entry.to_status}",
        mandate=mandate,
        entry=entry,
        cancelled=[operation_row(operation, is_linked=True) for operation in cancelled],
        **mandate_terms.enforcement_gaps(mandate),
        cards=paginate(request, mandate.cards.all(), parameter="older_cards"),
        **lists,
    )
