// Show that a large file is being uploaded and checked.
for (const form of document.querySelectorAll("form[data-upload]")) {
  const busy = form.querySelector("[data-busy]");
  form.addEventListener("submit", () => (busy.hidden = false));
  window.addEventListener("pageshow", () => (busy.hidden = true));
}
