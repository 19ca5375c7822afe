// @ts-check
// Send the buyer's changes to the order: address, delivery option, code, note and payment method.

import { showCountryFields, showField } from "./address_fields.js";
import { controls, forgetDraft, isEdited, recordDraft } from "./draft.js";
import { update } from "./updates.js";

const byId = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (document.getElementById(id));
const addressForm = () => /** @type {HTMLFormElement | null} */ (document.getElementById("address"));
const addressBox = () => addressForm()?.closest("details");
const postalControls = () => controls(byId("postal-fields"));
const contactControls = () => [byId("email"), ...controls(byId("contact"))];
/** A pickup asks for a name instead of an address, unless the buyer opens one. */
const isContactOnly = () => Boolean(byId("contact") && !addressBox()?.open);
const isPaying = () => byId("delivery").inert;

/** Whether the total is final, so that the page can pay it. */
export const isPriced = () => Boolean(byId("pay").dataset.version);

/** Beside a folded address, the email goes with the payment instead. */
export function hasUnsavedAddress() {
  const hasEdits = postalControls().some(isEdited);
  if (byId("contact")) return hasEdits && !isContactOnly();
  return hasEdits || Boolean(addressBox()?.open && isEdited(byId("email")));
}

/** A code whose rejection is shown does not count, unless the email may have changed the reason. */
export function hasUnappliedCode() {
  const [code, email] = [byId("discount-code"), byId("email")];
  if (!code?.value.trim()) return false;
  return isEdited(code) || !code.hasAttribute("aria-invalid") || (isEdited(email) && email.checkValidity());
}

let sentAddress = ""; // while it is on its way, or after it was rejected
let sentContact = ""; // while it is on its way

/**
 * @param {HTMLFormElement} form
 * @param {HTMLElement | null} [submitter]
 */
function bodyOf(form, submitter) {
  const body = new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));
  if (submitter instanceof HTMLButtonElement && submitter.name) body.set(submitter.name, submitter.value);
  return body;
}

/**
 * Post a change. Its inputs then follow the server again, unless the buyer has typed on.
 * @param {URLSearchParams} body
 */
function post(body, onAccepted = () => {}) {
  if (body.has("line1")) sentAddress = String(body);
  return update({
    body,
    onAccepted() {
      forgetDraft(controls().filter((control) => control.value === body.get(control.name) && !control.matches("[data-keep]")));
      if (sentAddress === String(body)) sentAddress = "";
      onAccepted();
    },
  });
}

/** Send a pickup's name, and an email that can show that another person than the account's pays. */
function sendContact() {
  const all = contactControls();
  const isNeeded = byId("contact") || "signedIn" in byId("email").dataset;
  if (!isNeeded || !all.some(isEdited) || !all.every((control) => control.checkValidity())) return;
  const body = new URLSearchParams(all.map((control) => [control.name, control.value]));
  if (String(body) === sentContact) return;
  sentContact = String(body);
  post(body).then(() => (sentContact = ""));
}

/** A page that has come without the typed email must ask again who is paying. */
export function resendContact() {
  if (!addressBox()?.open) sendContact();
}

function sendNote() {
  const note = byId("note");
  if (note && isEdited(note)) post(new URLSearchParams({ note: note.value }));
}

/** Send the details that the server lacks. Return false, and show why, if they are incomplete. */
export function submitDetails() {
  const form = addressForm();
  if (form && (hasUnsavedAddress() || (addressBox()?.open && !isPriced() && !byId("contact")))) {
    if (!form.reportValidity()) return false;
    post(bodyOf(form));
  } else {
    if (!contactControls().every((control) => !control.offsetParent || control.reportValidity())) return false;
    sendContact();
  }
  sendNote();
  return true;
}

/** @param {Event} event */
function sendContactWhenDone(event) {
  const isContact = contactControls().some((control) => control === event.target);
  if (isContact && !isPaying() && !addressBox()?.open) sendContact();
}

/**
 * Enter would submit the address, which a pickup does not need.
 * @param {KeyboardEvent} event
 */
function sendContactOnEnter(event) {
  if (event.key !== "Enter" || !isContactOnly() || !contactControls().some((control) => control === event.target)) return;
  event.preventDefault();
  if (!isPaying()) submitDetails();
}

/** Resolve to whether the store has accepted the typed code. */
export function submitCode() {
  const [code, email] = [byId("discount-code"), byId("email")];
  // A store can limit a code to its buyer's email.
  if (email.value !== email.dataset.stored && email.checkValidity()) post(new URLSearchParams({ email: email.value }));
  return post(new URLSearchParams({ [code.name]: code.value }), () => byId("code-box").removeAttribute("open"));
}

/** @param {Event} event */
function clearOldState(event) {
  if (event.target !== byId("id_country")) return;
  byId("id_state").value = "";
  recordDraft();
}

/**
 * Send a new address once it is complete, and an edited one once the buyer has left its fields.
 * @param {Event} event
 */
function sendAddressWhenDone(event) {
  const form = addressForm();
  const isInForm = (/** @type {unknown} */ control) => /** @type {HTMLInputElement | null} */ (control)?.form === form;
  if (!form || isPaying() || !isInForm(event.target)) return;
  showAddressFields();
  // An arrow key changes a closed select, before the buyer has chosen.
  if (event.type === "change" && byId("id_receipt_name")?.matches(":focus-visible")) return;
  const isDone = !isPriced() || (event instanceof FocusEvent && !isInForm(event.relatedTarget));
  if (isDone && hasUnsavedAddress() && form.checkValidity() && String(bodyOf(form)) !== sentAddress) post(bodyOf(form));
}

/** @param {SubmitEvent} event */
function sendForm(event) {
  const form = /** @type {HTMLFormElement} */ (event.target);
  if (form.hasAttribute("action") || !form.closest("#checkout")) return;
  event.preventDefault();
  if (isPaying()) return;
  const [body, email] = [bodyOf(form, event.submitter), byId("email")];
  if (form.classList.contains("saved")) {
    body.set("email", email.value || (body.get("email") ?? ""));
    forgetDraft(postalControls());
  } else if (body.has("email") && form !== addressForm()) {
    forgetDraft([email]);
  }
  const isPickup = event.submitter?.hasAttribute("data-pickup");
  const ownBox = form.closest("details");
  const fold = () => {
    // The server opens these again if it needs more.
    for (const box of [ownBox, (isPickup || !byId("id_line1")?.value) && addressBox()]) if (box) box.open = false;
  };
  // Before the page is updated, leaving the address would send it again and unfold it.
  const sent = body.has("discount_code") ? submitCode() : post(body, fold);
  sent.then((isAccepted) => isAccepted && ownBox?.querySelector("summary")?.focus());
}

/** @param {MouseEvent} event */
function followChoice(event) {
  const link = /** @type {Element} */ (event.target).closest("#checkout a[href^='?']");
  if (!(link instanceof HTMLAnchorElement) || isPaying()) return; // a stuck payment needs a new page
  event.preventDefault();
  update({ url: link.href }).then(resendContact);
}

/** Show only the fields of the chosen country, and never fold an edit that is not saved. */
export function showAddressFields() {
  const email = byId("email");
  if (email?.closest(".known") && isEdited(email)) email.closest(".known")?.classList.remove("known");
  if (!addressForm()) return;
  const country = JSON.parse(byId("countries").textContent ?? "")[byId("id_country").value];
  showCountryFields("id_", country);
  showField(byId("id_state"), Boolean(country?.hasState));
  if (hasUnsavedAddress()) addressBox()?.setAttribute("open", "");
}

document.addEventListener("input", clearOldState);
document.addEventListener("keydown", sendContactOnEnter);
document.addEventListener("change", sendContactWhenDone);
document.addEventListener("change", sendAddressWhenDone);
document.addEventListener("change", (event) => event.target === byId("note") && !isPaying() && sendNote());
document.addEventListener("focusout", sendAddressWhenDone);
document.addEventListener("submit", sendForm);
document.addEventListener("click", followChoice);
