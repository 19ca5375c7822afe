"""The forms of batch shipping: pasted rows, an uploaded file, and the choice of columns."""

from __future__ import annotations

from typing import Any

from django import forms
from django.utils.text import Truncator

from orders.base import storable
from orders.base.spreadsheets.spreadsheet import (
    ACCEPTED_FILES,
    UnreadableFile,
    column_letter,
    read_text,
)
from orders.base.spreadsheets.workbook import is_workbook
from orders.ui.purchases.shipment_columns import HEADINGS, Columns, columns_named
from orders.ui.purchases.shipment_lines import ShipmentTable, read_table, workbook_text

MAX_MEGABYTES = 2
MAX_SIZE = MAX_MEGABYTES * 2**20
MAX_REQUEST_SIZE = 4 * MAX_SIZE  # percent-encoding triples a text
TOO_LARGE = f"The limit is {MAX_MEGABYTES} MB. Remove the unused columns, or split the rows."
NO_COLUMN = "none"


class LinesForm(forms.Form):
    lines = forms.CharField(
        label="Order, tracking number, carrier",
        strip=False,
        widget=forms.Textarea(attrs={"rows": 10, "spellcheck": "false"}),
        help_text="One parcel per row, copied from a spreadsheet or separated by commas. With"
        " headings, the columns can be in any order, and can include Tracking link, SKU and"
        " Quantity. Only the order is required.",
        error_messages={"required": "Enter at least one order."},
    )

    def clean_lines(self) -> ShipmentTable:
        text = self.cleaned_data["lines"]
        if not text.strip():
            raise forms.ValidationError(self.fields["lines"].error_messages["required"])
        if len(text) > MAX_SIZE:
            raise forms.ValidationError(TOO_LARGE)
        try:
            return read_table(text)
        except UnreadableFile as error:
            raise forms.ValidationError(str(error.problem)) from error


class FileForm(forms.Form):
    file = forms.FileField(
        label="CSV file or Excel workbook",
        widget=forms.FileInput({"accept": ACCEPTED_FILES}),
        help_text="An export from your carrier or shipping software, or a Sarvex orders export.",
        error_messages={"required": "Choose a file.", "empty": "The file is empty."},
    )
    hidden_count = 0

    def clean_file(self) -> str:
        """Return the text of a file that has readable rows."""
        file = self.cleaned_data["file"]
        if file.size > MAX_SIZE:
            raise forms.ValidationError(TOO_LARGE)
        try:
            if is_workbook(content := file.read()):
                text, self.hidden_count = workbook_text(content, max_size=MAX_SIZE)
            else:
                text = read_text(content)
            read_table(text)
        except UnreadableFile as error:
            raise forms.ValidationError(f"{error.problem} {self.note}".strip()) from error
        return storable.text(text)

    @property
    def note(self) -> str:
        if not (count := self.hidden_count):
            return ""
        rows = "1 hidden row was" if count == 1 else f"{count:,} hidden rows were"
        return f"{rows} skipped. To ship hidden rows, unhide them or clear the filter first."


class ColumnsForm(forms.Form):
    """Nothing is preselected unless a heading names it."""

    order = forms.ChoiceField(label="Order number")
    tracking_number = forms.ChoiceField(label="Tracking number")
    carrier = forms.ChoiceField(label="Carrier")
    sku = forms.ChoiceField(label="SKU", required=False, initial=NO_COLUMN)
    quantity = forms.ChoiceField(label="Quantity", required=False, initial=NO_COLUMN)
    tracking_url = forms.ChoiceField(label="Tracking link", required=False, initial=NO_COLUMN)
    has_headings = forms.BooleanField(label="The first row contains headings", required=False)

    def __init__(
        self,
        data: Any = None,
        *,
        table: ShipmentTable,
        known: dict[str, int | None] | None = None,
    ) -> None:
        initial = {
            name: NO_COLUMN if index is None else str(index)
            for name, index in (known or {}).items()
        }
        for name in ("sku", "quantity"):
            if any(columns_named(pattern, table.headings) for pattern in HEADINGS[name]):
                initial.setdefault(name, "")
        if links := columns_named(HEADINGS["tracking_url"][0], table.headings):
            initial.setdefault("tracking_url", str(links[0]))
        super().__init__(data, initial=initial, prefix="column")
        self.table = table
        choices = [(str(index), self._label(index)) for index in range(table.width)]
        for name, field in self.fields.items():
            if isinstance(field, forms.ChoiceField):
                field.required |= name in initial and name != "tracking_url"
                optional = [] if name == "order" else [(NO_COLUMN, "None")]
                field.choices = [("", "Choose a column"), *choices, *optional]
                field.error_messages["required"] = "Choose a column."
        if table.headings or len(table.rows) == 1:
            del self.fields["has_headings"]

    def clean(self) -> dict[str, Any]:
        values = self.cleaned_data
        chosen = [value for value in values.values() if str(value).isdecimal()]
        if len(chosen) != len(set(chosen)):
            raise forms.ValidationError("Choose a different column for each field.")
        if values.get("has_headings"):
            self.table = self.table.with_first_row_as_headings()
        return values

    def columns(self) -> Columns:
        def position(name: str) -> int | None:
            value = self.cleaned_data[name]
            return int(value) if value.isdecimal() else None

        return Columns(
            order=int(self.cleaned_data["order"]),
            tracking_number=position("tracking_number"),
            carrier=position("carrier"),
            sku=position("sku"),
            quantity=position("quantity"),
            tracking_url=position("tracking_url"),
        )

    def _label(self, index: int) -> str:
        heading = self.table.headings[index] if self.table.headings else ""
        example = next(filter(None, self.table.values(index)), "empty")
        name = heading[:30] or f"Column {column_letter(index)}"
        return f"{name}: {Truncator(example[:100]).chars(30)}"
