"""Forms that change stored settings without undoing a change made since they were opened."""

from __future__ import annotations

from typing import Any

from django import forms

from orders.ui.forms.action_forms import ActionForm


class EditForm(forms.Form):
    """Sends back the values that it opened with. `cleaned_data` lacks the fields that have them."""

    def is_prefilled(self, name: str) -> bool:
        """Whether the field shows a stored value."""
        return not self.fields[name].widget.is_hidden

    def __getitem__(self, name: str) -> forms.BoundField:
        field = super().__getitem__(name)  # subclasses add fields after this class's `__init__`
        field.field.show_hidden_initial |= self.is_prefilled(name)
        return field

    def edited(self) -> dict[str, Any]:
        """Return the cleaned values, except the stored ones that the user left alone."""
        shown = {name for name in self.fields if self.add_initial_prefix(name) in self.data}
        unedited = set(filter(self.is_prefilled, shown)).difference(self.changed_data)
        return {name: value for name, value in self.cleaned_data.items() if name not in unedited}

    def full_clean(self) -> None:
        super().full_clean()
        if self.is_bound:
            self.cleaned_data = self.edited()


class EditActionForm(EditForm, ActionForm):
    def raw_input(self) -> dict[str, Any]:
        """Restart from the stored values, as prefilled input would count as unedited."""
        typed = super().raw_input()
        return {name: typed[name] for name in typed if not self.is_prefilled(name)}
