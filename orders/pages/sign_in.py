"""Sign-in, two-factor authentication and sign-out for the merchant UI."""

from __future__ import annotations

from typing import Any

from django.contrib import messages
from django.contrib.auth.views import LogoutView
from django.http import HttpRequest, HttpResponse, HttpResponseBase
from django.shortcuts import redirect

from orders.ui.sign_in import second_factor
from orders.ui.sign_in.enrolment import Enrolment
from orders.ui.sign_in.password import SIGNED_OUT, SignInView
from orders.ui.sign_in.second_factor import SecondFactorView


class SignIn(SignInView):
    """The sign-in page. Signed-in users are redirected to the order list."""

    template_name = "pages/sign_in.html"
    next_page = "pages:purchases"
    second_step = "pages:second-step"
    redirect_authenticated_user = False

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponseBase:
        """Redirect signed-in users, provided that they have verified any second factor."""
        if request.user.is_authenticated and second_factor.is_satisfied(request.user):
            return redirect(self.get_success_url())
        return super().dispatch(request, *args, **kwargs)


class VerifyCode(SecondFactorView):
    template_name = "pages/second_step.html"
    first_step = "pages:sign-in"


class SetUpSecondFactor(Enrolment):
    template_name = "pages/second_factor.html"
    url_name = "pages:second-factor"
    actor_format = "merchant:{}@pages"

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponseBase:
        """Require a signed-in user."""
        if not request.user.is_authenticated or not second_factor.is_satisfied(request.user):
            return redirect("pages:sign-in")
        return super().dispatch(request, *args, **kwargs)


class SignOut(LogoutView):
    """POST only, so that an image on another site cannot sign a user out."""

    next_page = "pages:sign-in"

    def post(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponse:
        """Sign out, and show a confirmation on the sign-in page."""
        response = super().post(request, *args, **kwargs)
        messages.success(request, SIGNED_OUT)
        return response
