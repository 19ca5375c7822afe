// @ts-check
// Stripe's Payment Element. It only creates a ConfirmationToken, which the server then charges.

/**
 * @typedef {object} Config
 * @property {string} publishableKey
 * @property {number} amount
 * @property {string} currency
 * @property {"automatic" | "manual"} captureMethod
 * @property {string[]} bankMethods
 * @property {string} name The buyer's, which some bank methods require.
 * @property {Record<string, string>} metadata Binds the token to this visit.
 * @property {"auto" | "never"} wallets
 * @property {import("@stripe/stripe-js").StripeElementLocale} locale
 * @property {string} walletNotOpened
 * @property {string} unavailable The message for an error that is not the buyer's.
 */

const darkMode = matchMedia("(prefers-color-scheme: dark)");

/** @returns {import("@stripe/stripe-js").Appearance} */
function appearance() {
  return { theme: darkMode.matches ? "night" : "stripe" };
}

/** @type {import("../../../../static/sarvex/pay").Mount<Config>} */
export const mount = async (container, config) => {
  /**
   * Stripe writes only these two types of error for buyers.
   * @param {import("@stripe/stripe-js").StripeError} error
   */
  function buyerError(error) {
    const isForBuyer = error.type === "card_error" || error.type === "validation_error";
    return new Error((isForBuyer && error.message) || config.unavailable, { cause: error });
  }

  if (!window.Stripe) throw new Error("Stripe.js did not load.");
  const stripe = window.Stripe(config.publishableKey, { locale: config.locale });
  let isSaving = false;
  let isCard = true;
  const offered = config.bankMethods; // a later config lacks them if Stripe did not respond
  const bankMethods = () => (isSaving ? [] : offered);
  /** The options that must match the PaymentIntent. A wallet's sheet shows this amount. */
  const terms = () => ({
    amount: config.amount,
    captureMethod: config.captureMethod,
    setupFutureUsage: isSaving ? /** @type {const} */ ("off_session") : null,
    // Link then returns a card too, so the charge is the same whether or not the account has Link.
    allowedPaymentMethodTypes: ["card", ...bankMethods()],
  });
  let applied = JSON.stringify(terms()); // empty during an update, and after one has failed
  const isCurrent = () => applied === JSON.stringify(terms());

  const elements = stripe.elements({ mode: "payment", currency: config.currency, appearance: appearance(), ...terms() });
  darkMode.addEventListener("change", () => elements.update({ appearance: appearance() }));
  const element = elements.create("payment", {
    layout: "tabs",
    defaultValues: { billingDetails: { name: config.name } },
    wallets: { applePay: config.wallets, googlePay: config.wallets, link: config.wallets },
  });
  await new Promise((resolve, reject) => {
    element.on("ready", resolve);
    element.on("loaderror", ({ error }) => reject(buyerError(error)));
    element.mount(container);
  });

  async function applyTerms() {
    if (isCurrent()) return;
    const wanted = terms();
    applied = "";
    if (!(await elements.update(wanted)).error) applied = JSON.stringify(wanted);
  }

  let updates = Promise.resolve();
  const sync = () => (updates = updates.then(applyTerms).catch(console.info));

  /** @param {{email?: string}} billing_details */
  const createToken = (billing_details) =>
    stripe.createConfirmationToken({
      elements,
      params: { metadata: config.metadata, payment_method_data: { billing_details } },
    });

  /** @param {import("../../../../static/sarvex/pay").Attempt} attempt */
  async function tokenize({ email, save = false, inTime }) {
    isSaving = save;
    if (!isCurrent()) await inTime(sync());
    if (!isCurrent()) throw new Error(config.unavailable);
    const risk = Object.fromEntries(bankMethods().map((type) => [type, true]));
    // This opens a wallet's sheet, where the buyer can take their time. It throws if the page had
    // to wait for an address or an update first, because the click is over by then.
    const submitted = (async () => elements.submit())().catch((cause) => {
      throw new Error(config.wallets === "auto" ? config.walletNotOpened : config.unavailable, { cause });
    });
    const { error } = await (config.wallets === "auto" ? submitted : inTime(submitted));
    if (error) throw buyerError(error);
    let result = await inTime(createToken(email ? { email } : {}));
    // A card needs the email address only for Radar, so it must not prevent the payment.
    if (result.error?.code === "email_invalid") result = await inTime(createToken({}));
    if (result.error) throw buyerError(result.error);
    isCard = result.confirmationToken.payment_method_preview.type === "card";
    return { token: result.confirmationToken.id, risk };
  }

  return {
    tokenize,
    setSaving(save) {
      isSaving = save;
      sync();
    },
    update(changed) {
      config = changed;
      sync();
    },
    // A bank's own page refuses a frame, and may open its app.
    get framesChallenge() {
      return isCard;
    },
  };
};
