// Keep the submit button's label in sync with the amount as the user types.
for (const button of document.querySelectorAll("button[data-field]")) {
  const field = button.form.elements[button.dataset.field];
  const say = () => {
    const typed = field.value.trim();
    button.value = button.textContent = button.dataset.pattern.replace("{}", () => typed);
  };
  field.addEventListener("input", say);
  window.addEventListener("pageshow", () => {
    if (field.value !== field.defaultValue) say(); // the browser may have restored earlier input
  });
}

// Ask the server for the form's summary as the user fills it in. `data-total` labels the button meanwhile.
for (const total of document.querySelectorAll("[data-total]")) {
  const form = total.closest("form");
  const button = form.querySelector("button[data-main]");
  let timer;
  let edits = 0;
  const preview = async (edit) => {
    const body = new URLSearchParams([...new FormData(form), ["preview", ""], ["says", "?"]]);
    const response = await fetch(location.href, { method: "POST", body, redirect: "manual" });
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    const shown = page.querySelector("[data-total]");
    if (edit !== edits || !shown) return;
    total.textContent = shown.textContent;
    button.value = button.textContent = page.querySelector("button[data-main]").value;
  };
  form.addEventListener("input", ({ target }) => {
    if (["reason", "note", "message"].includes(target.name)) return;
    total.textContent = "";
    button.value = button.textContent = total.dataset.total;
    clearTimeout(timer);
    // If this fails, pressing the button calculates the total.
    timer = setTimeout((edit) => preview(edit).catch(() => {}), 250, ++edits);
  });
}
