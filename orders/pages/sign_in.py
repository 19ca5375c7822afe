"""Signing in by name and password, and a code where one is set up; signing out by a button."""

from __future__ import annotations

from typing import Any

from django.contrib import messages
from django.contrib.auth.views import LogoutView
from django.http import HttpRequest, HttpResponse, HttpResponseBase
from django.shortcuts import redirect

from orders.ui.sign_in import second_factor
from orders.ui.sign_in.enrolment import Enrolment
from orders.ui.sign_in.password import SIGNED_OUT, SignInView
from orders.ui.sign_in.second_factor import SecondStep


class SignIn(SignInView):
    """The page before all others. Who is in already goes on to the orders."""

    template_name = "pages/sign_in.html"
    next_page = "pages:purchases"
    second_step = "pages:second-step"
    redirect_authenticated_user = False

    def dispatch(self, request: HttpRequest, *args: Any, **named: Any) -> HttpResponseBase:
        """Lead on who is in already; a password alone is not enough where a code is set up."""
        if request.user.is_authenticated and second_factor.is_shown(request.user):
            return redirect(self.get_success_url())
        return super().dispatch(request, *args, **named)


class ShowCode(SecondStep):
    template_name = "pages/second_step.html"
    first_step = "pages:sign-in"


class SetUpSecondFactor(Enrolment):
    template_name = "pages/second_factor.html"
    itself = "pages:second-factor"
    actors = "merchant:{}@pages"

    def dispatch(self, request: HttpRequest, *args: Any, **named: Any) -> HttpResponseBase:
        """Serve whoever is signed in."""
        if not request.user.is_authenticated or not second_factor.is_shown(request.user):
            return redirect("pages:sign-in")
        return super().dispatch(request, *args, **named)


class SignOut(LogoutView):
    """POST only, so that no image on another page signs anybody out."""

    next_page = "pages:sign-in"

    def post(self, request: HttpRequest, *args: Any, **named: Any) -> HttpResponse:
        """Sign out, and say so at the sign-in."""
        told = super().post(request, *args, **named)
        messages.success(request, SIGNED_OUT)
        return told
