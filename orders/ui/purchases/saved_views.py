"""Save, rename and delete a user's named views of the purchase list."""

from __future__ import annotations

from django import forms
from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.views.decorators.http import require_http_methods, require_POST

from orders.errors import first_or_404
from orders.models import SavedView
from orders.ui.viewer import Viewer

MAX_VIEWS = 50


class ViewForm(forms.Form):
    """A view's name, and its filters as a query string."""

    name = forms.CharField(label="Name", max_length=60)
    query = forms.CharField(required=False, max_length=2_000, widget=forms.HiddenInput)


@require_http_methods(["GET", "HEAD", "POST"])
def views(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """List the user's views. A POST saves one, replacing any with the same name."""
    own = SavedView.objects.filter(owner=viewer.actor).order_by("name")
    if request.method == "POST":
        form = ViewForm(request.POST)
        if not form.is_valid():
            messages.error(request, "Enter a view name of up to 60 characters.")
        elif own.exclude(name=form.cleaned_data["name"]).count() >= MAX_VIEWS:
            messages.error(request, f"You can save up to {MAX_VIEWS} views. Delete one first.")
        else:
            SavedView.objects.update_or_create(
                owner=viewer.actor,
                name=form.cleaned_data["name"],
                defaults={"query": form.cleaned_data["query"]},
            )
            messages.success(request, f"View saved as {form.cleaned_data['name']}.")
            return redirect(f"{viewer.url('purchases')}?{form.cleaned_data['query']}")
    return viewer.page(request, "people/views.html", {"views": own}, section="orders")


@require_POST
def change_view(request: HttpRequest, viewer: Viewer, view_id: int) -> HttpResponse:
    """Rename or delete one of the user's views."""
    own = SavedView.objects.filter(owner=viewer.actor)
    view = first_or_404(own.filter(id=view_id), "No such view.")
    form = ViewForm(request.POST)
    if "delete" in request.POST:
        view.delete()
        messages.success(request, f"View {view.name} deleted.")
    elif not form.is_valid() or own.filter(name=form.cleaned_data["name"]).exclude(id=view_id):
        messages.error(request, "Enter a unique view name of up to 60 characters.")
    else:
        view.name = form.cleaned_data["name"]
        view.save(update_fields=["name"])
        messages.success(request, f"View renamed to {view.name}.")
    return redirect(viewer.url("purchase-views"))
