"""Signing in to the back office."""

from __future__ import annotations

from typing import Any

from django.conf import settings
from django.core.exceptions import ValidationError
from django.http import HttpRequest, HttpResponseBase
from django.shortcuts import redirect

from orders.ui.sign_in import second_factor
from orders.ui.sign_in.enrolment import Enrolment
from orders.ui.sign_in.password import SignInForm, SignInView
from orders.ui.sign_in.second_factor import SecondFactorView


def is_staff(user: Any) -> bool:
    """Whether the user belongs to the back office."""
    return bool(user.is_active and user.is_staff)


def has_admin_access(user: Any) -> bool:
    """Whether the user is staff and has passed two-factor authentication, if it applies."""
    if not is_staff(user):
        return False
    if settings.SARVEX_SECOND_FACTOR == "staff":
        return bool(user.is_verified())
    return second_factor.is_satisfied(user)


def needs_enrolment(user: Any) -> bool:
    """Whether the user is staff who must set up a second factor before anything else."""
    required = settings.SARVEX_SECOND_FACTOR == "staff"
    return required and is_staff(user) and not second_factor.is_set_up(user)


class StaffForm(SignInForm):
    """The staff sign-in form. Other users get the same error as for a wrong password."""

    is_for_staff = True

    def confirm_login_allowed(self, user: Any) -> None:
        super().confirm_login_allowed(user)
        if not user.is_staff:
            raise ValidationError(self.error_messages["invalid_login"], code="invalid_login")


class StaffSignIn(SignInView):
    """Sign in to the back office."""

    form_class = StaffForm
    template_name = "admin/login.html"
    next_page = "admin:index"
    second_step = "admin:second-step"
    redirect_authenticated_user = False

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponseBase:
        """Redirect signed-in staff. A merchant's user may sign in with another account."""
        if needs_enrolment(request.user):
            return redirect("admin:second-factor")
        if has_admin_access(request.user):
            return redirect(self.get_success_url())
        return super().dispatch(request, *args, **kwargs)


class StaffSecondFactorView(SecondFactorView):
    """Verify the two-factor code and sign in."""

    template_name = "admin/second_step.html"
    first_step = "admin:login"


class StaffEnrolment(Enrolment):
    """Enable or disable two-factor authentication."""

    template_name = "admin/second_factor.html"
    url_name = "admin:second-factor"
    actor_format = "staff:{}"

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponseBase:
        """Admit staff, including those who have yet to set up a required second factor.

        A session that predates the user's second factor must sign in again.
        """
        if not is_staff(request.user) or not second_factor.is_satisfied(request.user):
            return redirect("admin:login")
        return super().dispatch(request, *args, **kwargs)

    def layout_context(self, request: HttpRequest) -> dict[str, Any]:
        return {
            "has_permission": has_admin_access(request.user),
            "required": settings.SARVEX_SECOND_FACTOR == "staff",
        }
