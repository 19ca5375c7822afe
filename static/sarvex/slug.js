/* Suggests an ID from a name until the user edits the ID. Without this file the server does it. */

"use strict";

for (const field of document.querySelectorAll("[data-slug-of]")) {
  const source = field.form.elements[field.dataset.slugOf];
  let suggestion = "";
  source.addEventListener("input", () => {
    if (field.value && field.value !== suggestion) return;
    field.value = suggestion = source.value
      .normalize("NFKD")
      .toLowerCase()
      .replace(/[^\w\s-]/g, "")
      .replace(/[\s-]+/g, "-")
      .replace(/^[-_]+|[-_]+$/g, "")
      .slice(0, field.maxLength);
  });
}
