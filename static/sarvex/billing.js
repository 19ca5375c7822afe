// @ts-check
// The billing address, with the fields that its country uses.

/** @typedef {import("./pay.d.ts").Address} Address */
/**
 * @typedef {object} Country
 * @property {string} name
 * @property {boolean} needsCity
 * @property {boolean} hasPostalCode
 * @property {boolean} needsPostalCode
 * @property {Record<string, string>} states
 */

/** @param {string} name */
const control = (name) => /** @type {HTMLInputElement} */ (document.getElementById(`billing-${name}`));

/**
 * @param {string} name
 * @param {boolean} isShown
 */
function show(name, isShown) {
  control(name).disabled = !isShown; // a hidden field must not stop the form
  (control(name).closest(".field") ?? control(name)).toggleAttribute("hidden", !isShown);
}

/**
 * @param {string} name
 * @param {string[][]} options Values and their labels.
 */
function setOptions(name, options) {
  const choices = options.map(([value, label]) => new Option(label, value));
  control(name).replaceChildren(new Option(document.getElementById("words")?.dataset.choose, ""), ...choices);
}

/** @param {Country | undefined} country */
function showFieldsOf(country) {
  const states = Object.entries(country?.states ?? {});
  setOptions("state", states);
  show("state", states.length > 0);
  show("postal_code", country?.hasPostalCode ?? true);
  control("postal_code").required = Boolean(country?.needsPostalCode);
  control("city").required = Boolean(country?.needsCity);
}

/**
 * Fill in the delivery address, and return a function that reads the buyer's choice.
 * @param {{delivery: Address, countries: Record<string, Country>}} config
 * @returns {() => Address}
 */
export function mountBilling({ delivery, countries }) {
  setOptions("country", Object.entries(countries).map(([code, { name }]) => [code, name]));
  showFieldsOf(countries[delivery.country]);
  for (const [name, value] of Object.entries(delivery)) control(name).value = value;
  control("country").onchange = () => showFieldsOf(countries[control("country").value]);

  const isSame = () => Boolean(control("same")?.checked);
  control("same")?.addEventListener("change", () => show("fields", !isSame()));
  show("fields", !isSame());

  const entry = (/** @type {string} */ name) => [name, control(name).disabled ? "" : control(name).value.trim()];
  return () => (isSame() ? delivery : Object.fromEntries(Object.keys(delivery).map(entry)));
}
