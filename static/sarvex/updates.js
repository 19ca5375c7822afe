// @ts-check
// Update the payment page in place. The server renders every state, and requests run one at a time.

import { recordDraft } from "./draft.js";
import { morph } from "./morph.js";

const UPDATE_MS = 60_000;

/**
 * @typedef {object} Update
 * @property {string} [url] By default, the page's own.
 * @property {URLSearchParams} [body] A change to post.
 * @property {() => void} [onAccepted] Runs once the server has stored the change.
 * @property {string} [leaveTo] Where to go unless the purchase is known to be open.
 */

/** @type {Promise<boolean> | null} */
let last = null;

/** Return null if the page is current, or else a promise of whether all its updates succeed. */
export const pendingUpdates = () => last;

/**
 * Queue an update. The document then gets an "updated" or "updatefailed" event.
 * @param {Update} request
 */
export function update(request) {
  const checkout = document.getElementById("checkout");
  const fail = () => {
    document.dispatchEvent(new Event("updatefailed"));
    return request.leaveTo ? leave(request.leaveTo) : false;
  };
  const done = Promise.resolve(last ?? true)
    .then(async (succeeded) => (await load(request).catch(fail)) && succeeded)
    .finally(() => {
      if (last === done) last = null;
      checkout?.setAttribute("aria-busy", String(last !== null));
    });
  checkout?.setAttribute("aria-busy", "true");
  return (last = done);
}

/**
 * Never resolves, so that nothing more is sent from a page that is being left.
 * @param {string} url
 * @returns {Promise<never>}
 */
function leave(url) {
  return new Promise(() => location.assign(url));
}

/**
 * @param {Update} request
 * @returns {Promise<boolean>}
 */
async function load(request, canRepeat = true) {
  const ownUrl = new URL(location.href);
  for (const shownOnce of ["notice", "expired"]) ownUrl.searchParams.delete(shownOnce);
  const { url = ownUrl, body, onAccepted, leaveTo } = request;
  const response = await fetch(url, { method: body ? "POST" : "GET", body, signal: AbortSignal.timeout?.(UPDATE_MS) });
  if (!response.ok && response.status !== 404) throw new Error(`Status ${response.status}.`);
  const fresh = new DOMParser().parseFromString(await response.text(), "text/html").getElementById("checkout");
  if (!fresh) return leave(leaveTo ?? response.url);

  // An expired URL is renewed without the change.
  const isRenewed = new URL(response.url).pathname !== location.pathname;
  history.replaceState(null, "", response.url);
  if (body && isRenewed && canRepeat) return load(request, false);
  const isAccepted = Boolean(body) && response.redirected && !isRenewed;
  if (isAccepted) onAccepted?.();
  recordDraft();
  morph(/** @type {HTMLElement} */ (document.getElementById("checkout")), fresh);
  document.dispatchEvent(new Event("updated"));
  if (body ? !isAccepted : leaveTo) document.querySelector("#checkout .errorlist, #notice, #payment > .notice")?.scrollIntoView({ block: "nearest" });
  return isAccepted || !body || "preview" in fresh.dataset; // the server saves no preview
}
