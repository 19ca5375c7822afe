"""Idempotent action forms. GET shows the form, and POST performs the action once.

The page's URL carries a form token, which becomes the action's idempotency key. A double click, the
Back button, a reload and a second window therefore count as one request.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

from django.conf import settings
from django.contrib import messages
from django.core.exceptions import PermissionDenied
from django.db.models import Model
from django.http import HttpRequest, HttpResponse, HttpResponseNotAllowed, HttpResponseRedirect

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.core.pending import IS_WAITING
from orders.errors import Invalid, ServiceError
from orders.models import Merchant, Operation
from orders.payments.retries.keys import RequestInProgress
from orders.ui.forms.action_forms import ActionForm
from orders.ui.forms.action_results import (
    CONFLICT,
    IN_PROGRESS,
    Result,
    not_sent_message,
    result_of,
    was_not_sent,
)
from orders.ui.forms.claims import claim_of, earlier_request, is_form_token, new_form_token
from orders.ui.sign_in.confirm_password import is_confirmed
from orders.ui.viewer import Viewer

SEE_OTHER, UNPROCESSABLE, UNAVAILABLE = 303, 422, 503
EXPIRED = (
    "This form has expired because Sarvex was upgraded. Check what has been done already before you"
    " fill it in again."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Button:
    """A submit button whose label states the action's effect.

    If the label depends on an input, `field` names it and `pattern` has `{}` for its value. A
    script keeps the label current. Without the script, the server asks for confirmation and also
    shows `explanation`. A costly one is a function, which only the template calls.
    """

    label: str
    explanation: str | Callable[[], str] = ""
    field: str = ""
    pattern: str = ""

    def is_described_by(self, label: str) -> bool:
        """Whether the label that the user clicked matches the form's effect."""
        return label in ("", self.label)


class Action[Row: Model]:
    """An action that a user can perform on a row.

    `route` identifies it in fingerprints and the request log. Subclasses implement the action in
    `perform`.
    """

    route: ClassVar[str]
    permission: ClassVar[str]
    form_class: ClassVar[type[ActionForm]] = ActionForm
    section: ClassVar[str] = ""  # the active menu item
    effects: ClassVar[Sequence[str]] = ()  # override `get_effects` if they vary
    success_message: ClassVar[str]  # override `done` if it varies
    back_name: ClassVar[str]  # the URL name of `back`, unless that depends on the row
    template: ClassVar[str] = "people/step.html"
    # Set it if the action redirects money or grants access. It must then call `notify_managers`.
    needs_password: ClassVar[bool] = False
    exemption_help: ClassVar[str] = ""  # tells the user when `only_restricts` applies

    def __init__(self, viewer: Viewer, row: Row) -> None:
        self.viewer = viewer
        self.row = row

    @property
    def title(self) -> str:
        raise NotImplementedError

    @property
    def submit_label(self) -> str:
        """The button's label, if it does not depend on a field."""
        return self.title

    @property
    def is_destructive(self) -> bool:
        """Whether the action returns money or is irreversible."""
        return False

    @property
    def merchant_id(self) -> str:
        if isinstance(self.row, Merchant):
            return self.row.id
        return str(self.row.merchant_id)  # type: ignore[attr-defined]

    @property
    def back(self) -> str:
        """The URL of the page to return to."""
        return self.viewer.setup_url or self.viewer.url(self.back_name)

    @property
    def subject_label(self) -> str:
        """The row's name in the back link."""
        return str(self.row)

    def has_permission(self) -> bool:
        """Whether the viewer may do this to the row."""
        return self.viewer.has_permission(self.permission)

    def only_restricts(self, form_data: dict[str, Any]) -> bool:
        """Whether these values only reduce access or spending, and so need no password."""
        return False

    def get_violations(self) -> list[str]:
        """Return the reasons that currently block the action."""
        return []

    def is_offered(self) -> bool:
        """Whether to show the action's button. The row's page calls this for every action."""
        return self.has_permission() and not self.get_violations()

    def get_effects(self) -> list[str]:
        """Describe the action's effects."""
        return list(self.effects)

    def notice(self) -> str:
        """Return a warning to highlight above the form, if there is one."""
        return ""

    def summary_rows(self) -> list[tuple[str, Any]]:
        """Return the details to review before confirming, as (label, value)."""
        return []

    def initial(self) -> dict[str, Any]:
        return {}

    def button(self, form: ActionForm) -> Button:
        """Return the button for the form's current values."""
        return Button(label=self.submit_label)

    def perform(self, form_data: dict[str, Any], claim: Claim) -> ActionResponse | str:
        """Return the action's response or a success message. Raises `ServiceError`."""
        raise NotImplementedError

    def next_url(self, response: ActionResponse | str, claim: Claim) -> str:
        """Return the page to show after the action."""
        return self.back

    def get_success_message(self, form_data: dict[str, Any]) -> str:
        """Return the success message."""
        return self.success_message

    def get_unknown_message(self, form_data: dict[str, Any]) -> str:
        """Return the message for an unknown outcome."""
        return "It may have been done. It is being checked; do not do it again."

    def pending_message(self, form_data: dict[str, Any]) -> str:
        """Return the message for an operation that the provider accepted but is still pending."""
        return "The payment provider is processing it. Do not do it again."


@dataclass(frozen=True)
class ActionView[Row: Model]:
    """An action's view in both UIs. `find` loads the row from the URL parameters."""

    action: type[Action[Row]]
    find: Callable[..., Row]
    writes_on_get: bool = False  # see `orders.ui.snapshots`

    def __call__(self, request: HttpRequest, viewer: Viewer, **kwargs: str) -> HttpResponse:
        return serve(request, self.action(viewer, self.find(viewer, **kwargs)))


def serve(request: HttpRequest, action: Action[Any]) -> HttpResponse:
    """Show the form on GET, and perform the action on POST.

    The form token is in the URL, so the Back button returns to the same form token and cannot
    repeat the action.
    """
    if request.method not in {"GET", "HEAD", "POST"}:
        return HttpResponseNotAllowed(["GET", "HEAD", "POST"])
    if not action.has_permission():
        lacks_permission = not action.viewer.has_permission(action.permission)
        raise PermissionDenied(action.permission if lacks_permission else "")
    is_post = request.method == "POST"
    if is_post and request.POST.get("release") != settings.RELEASE:
        return _expire(request, action)
    if is_post and "preview" in request.POST:  # a script asks for the button's label
        return _render_form(request, action, form=action.form_class(request.POST, action=action))
    if is_post and "intent" in request.POST:
        return _submit(request, action)
    form_token = request.GET.get("intent", "")
    if not is_form_token(form_token):
        return HttpResponseRedirect(_form_url(request, action), preserve_request=is_post)
    earlier = earlier_request(action.viewer, action.merchant_id, form_token)
    # A post without a form token, such as a mandate's New card button, only fills in the form.
    raw_input = action.form_class(request.POST, action=action).raw_input() if is_post else {}
    return _render_form(
        request, action, initial={**raw_input, "intent": form_token}, earlier=earlier
    )


def _form_url(request: HttpRequest, action: Action[Any], form_token: str = "") -> str:
    origin = "from=setup&" if action.viewer.setup_url else ""
    return f"{request.path}?{origin}intent={form_token or new_form_token()}"


def _expire(request: HttpRequest, action: Action[Any]) -> HttpResponse:
    """Refuse a form that another release rendered. Its fields may have had other meanings.

    The new form keeps the form token, so it cannot repeat an action that the old form started.
    """
    form_token = request.POST.get("intent") or request.GET.get("intent", "")
    if "preview" not in request.POST:
        messages.warning(request, EXPIRED)
    url = _form_url(request, action, form_token if is_form_token(form_token) else "")
    return HttpResponseRedirect(url, status=SEE_OTHER)


def _submit(request: HttpRequest, action: Action[Any]) -> HttpResponse:
    """Validate the form, perform the action and report its result."""
    form = action.form_class(request.POST, action=action)
    if not form.is_valid():
        return _render_form(request, action, form=form, status=UNPROCESSABLE)
    form_token = form.cleaned_data["intent"]
    button = action.button(form)
    is_label_stale = not button.is_described_by(request.POST.get("says", ""))
    if is_label_stale and earlier_request(action.viewer, action.merchant_id, form_token) is None:
        return _render_form(request, action, form=form, is_changed=True)
    needs_password = action.needs_password and not action.only_restricts(form.cleaned_data)
    if needs_password and not is_confirmed(request, form):
        return _render_form(request, action, form=form, button=button, status=UNPROCESSABLE)
    claim = claim_of(
        request,
        action.viewer,
        merchant_id=action.merchant_id,
        route=action.route,
        subject=str(action.row.pk),
        form_token=form_token,
        body=form.body(),
    )
    try:
        response = action.perform(form.cleaned_data, claim)
    except Invalid as error:
        # Keep the input so that the user can correct it.
        return _render_form(request, action, form=form.with_errors(error), status=UNPROCESSABLE)
    except ServiceError as error:
        return _render_error(request, action, form, error)
    if isinstance(response, str):
        result = Result(messages.SUCCESS, response)
    elif was_not_sent(response):
        # Nothing was started, so the same form can safely be resubmitted.
        status = response.status if response.status == CONFLICT else UNAVAILABLE
        return _render_form(
            request, action, form=form, problem=not_sent_message(response), status=status
        )
    else:
        result = result_of(
            response,
            done=action.get_success_message(form.cleaned_data),
            pending_message=action.pending_message(form.cleaned_data),
            unknown=action.get_unknown_message(form.cleaned_data),
        )
    messages.add_message(request, result.level, result.sentence)
    return HttpResponseRedirect(action.next_url(response, claim), status=SEE_OTHER)


def _render_error(
    request: HttpRequest, action: Action[Any], form: ActionForm, error: ServiceError
) -> HttpResponse:
    """Show the error with the row's current state.

    A final error gets a new form token and keeps the input. A retryable error keeps the form token,
    so that a retry finds any operation already started instead of creating another.
    """
    action.row.refresh_from_db()
    status = error.kind.status
    if isinstance(error, RequestInProgress):
        return _render_form(
            request, action, form=form, problem=IN_PROGRESS, is_open=True, status=status
        )
    if error.kind.retryable:
        return _render_form(request, action, form=form, problem=error.detail, status=status)
    return _render_form(
        request, action, initial=form.raw_input(), problem=error.detail, status=status
    )


def _render_form(
    request: HttpRequest,
    action: Action[Any],
    *,
    form: ActionForm | None = None,
    initial: dict[str, Any] | None = None,
    button: Button | None = None,
    problem: str = "",
    is_open: bool = False,
    is_changed: bool = False,
    earlier: ClaimedKey | None = None,
    status: int = 200,
) -> HttpResponse:
    """Render the form, or a notice that it was already submitted as the request `earlier`.

    Without a `form`, build a new one from `initial`.
    """
    if form is None:
        defaults = {"intent": new_form_token(), **action.initial(), **(initial or {})}
        form = action.form_class(action=action, initial=defaults)
    if first_empty := form.first_empty_field():
        form.fields[first_empty].widget.attrs["autofocus"] = True
    context = {
        "step": action,
        "title": action.title,
        "facts": action.summary_rows(),
        "fresh_url": request.path,
        "obstacles": [] if is_open else action.get_violations(),
        "sentences": action.get_effects(),
        "form": form,
        "problem": problem,
        "is_open": is_open,
        "is_changed": is_changed,
        "was_sent": earlier is not None,
        "is_answered": earlier is not None and earlier.response is not None,
        "is_pending": earlier is not None
        and Operation.objects.filter(IS_WAITING, id=earlier.operation_id).exists(),
        "button": button or action.button(form),
    }
    return action.viewer.page(
        request, action.template, context, section=action.section, status=status
    )
