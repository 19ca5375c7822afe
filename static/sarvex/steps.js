// Keep the submit button's label in sync with the amount as the user types.
function patternFor({ pattern, limit, patternAbove, anyAmount }, typed) {
  if (!limit) return pattern;
  // The limit has the currency's decimals. The server parses all other formats.
  const decimals = (limit.split(".")[1] ?? "").length;
  const plain = /^\d+(?:[.,](\d+))?$/.exec(typed);
  if (!plain || (plain[1] ?? "").length > decimals) return anyAmount;
  return Number(typed.replace(",", ".")) > Number(limit) ? patternAbove : pattern;
}

for (const button of document.querySelectorAll("button[data-field]")) {
  const field = button.form.elements[button.dataset.field];
  const say = () => {
    const typed = field.value.trim();
    button.value = button.textContent = patternFor(button.dataset, typed).replace("{}", () => typed);
  };
  field.addEventListener("input", say);
  if (button.value === button.dataset.anyAmount) say();
  window.addEventListener("pageshow", () => {
    if (field.value !== field.defaultValue) say(); // the browser may have restored earlier input
  });
}
