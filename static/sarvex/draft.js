// @ts-check
// The buyer's input that the server has not stored. Every other input shows the server's value.
// The draft stays in this tab, for the buyer's return from a bank, a provider or a sign-in.

const STORAGE_KEY = "sarvex-draft";

/** @typedef {HTMLInputElement} Control Or a select or a textarea. */

const checkoutId = document.getElementById("checkout")?.dataset.id;
/** @type {WeakMap<Control, string | boolean>} */
const lastValues = new WeakMap();
/** @type {Record<string, string | boolean>} */
let draft = {};

export const isTick = (/** @type {Control} */ control) => ["checkbox", "radio"].includes(control.type);
const valueOf = (/** @type {Control} */ control) => (isTick(control) ? control.checked : control.value);
const keyOf = (/** @type {Control} */ control) =>
  isTick(control) ? `${control.id || control.name} ${control.value}` : control.id;

/** @param {Control} control */
function serverValue(control) {
  if (control.tagName !== "SELECT") return isTick(control) ? control.defaultChecked : control.defaultValue;
  return (control.querySelector("[selected]") ?? control.firstElementChild)?.getAttribute("value") ?? "";
}

export const isEdited = (/** @type {Control} */ control) => !control.disabled && valueOf(control) !== serverValue(control);

/**
 * Never a provider's own inputs, which can hold a card, nor the copy of a value that a form showed.
 * @param {Element | null} within
 */
export function controls(within = document.getElementById("checkout")) {
  const all = /** @type {Control[]} */ ([...(within?.querySelectorAll("input:not([name^=initial-]), select, textarea") ?? [])]);
  return all.filter((control) => keyOf(control) && !control.closest("#fields"));
}

function store() {
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify([checkoutId, draft]));
  } catch {
    // The browser blocks storage, so the draft lasts only as long as this page.
  }
}

/** Add what has changed since the last call. An address is added whole, so that two never mix. */
export function recordDraft() {
  const changed = controls().filter((control) => lastValues.get(control) !== valueOf(control));
  const kept = controls().filter((control) => control.matches("[data-keep]")); // such as a suggested limit
  for (const control of [...changed.flatMap((each) => [each, ...controls(each.closest(".address"))]), ...kept]) {
    lastValues.set(control, (draft[keyOf(control)] = valueOf(control)));
  }
  store();
}

/** @param {Control[]} stored These follow the server again. */
export function forgetDraft(stored) {
  recordDraft();
  for (const control of stored) delete draft[keyOf(control)];
  store();
}

/** An input that is right already is not touched, which keeps its caret. */
export function applyDraft() {
  for (const control of controls()) {
    // The buyer can type before the scripts have loaded.
    if (!lastValues.has(control) && isEdited(control)) draft[keyOf(control)] ??= valueOf(control);
    const value = draft[keyOf(control)] ?? (control.closest("[data-keep]") ? valueOf(control) : serverValue(control));
    if (value !== valueOf(control)) {
      Object.assign(control, { [isTick(control) ? "checked" : "value"]: value });
      control.dispatchEvent(new Event("change"));
    }
    lastValues.set(control, valueOf(control));
  }
}

try {
  const [id, values] = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "[]");
  if (id && id === checkoutId) draft = values;
} catch {
  // As above.
}
document.addEventListener("input", recordDraft);
