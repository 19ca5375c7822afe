// @ts-check
// Stripe's Payment Element. It only creates a PaymentMethod, which the server then charges.

/**
 * @typedef {object} Config
 * @property {string} publishableKey
 * @property {number} amount
 * @property {string} currency
 * @property {"automatic" | "manual"} captureMethod
 * @property {Record<string, string>} metadata Binds the PaymentMethod to this visit.
 */

const UNAVAILABLE = "The card form is unavailable. Reload the page and try again.";
const darkMode = matchMedia("(prefers-color-scheme: dark)");

/** @returns {import("@stripe/stripe-js").Appearance} */
function appearance() {
  return { theme: darkMode.matches ? "night" : "stripe" };
}

/**
 * Stripe writes only these two types of error for buyers.
 * @param {import("@stripe/stripe-js").StripeError} error
 */
function buyerError(error) {
  const isForBuyer = error.type === "card_error" || error.type === "validation_error";
  return new Error((isForBuyer && error.message) || UNAVAILABLE);
}

/** @type {import("../../../../static/sarvex/pay").Mount<Config>} */
export const mount = async (container, config) => {
  if (!window.Stripe) throw new Error(UNAVAILABLE);
  const stripe = window.Stripe(config.publishableKey);
  const elements = stripe.elements({
    mode: "payment",
    amount: config.amount,
    currency: config.currency,
    captureMethod: config.captureMethod,
    allowedPaymentMethodTypes: ["card"],
    paymentMethodCreation: "manual",
    appearance: appearance(),
  });
  darkMode.addEventListener("change", () => elements.update({ appearance: appearance() }));
  const element = elements.create("payment", {
    layout: "tabs",
    wallets: { applePay: "never", googlePay: "never", link: "never" },
  });
  await new Promise((resolve, reject) => {
    element.on("ready", resolve);
    element.on("loaderror", ({ error }) => reject(buyerError(error)));
    element.mount(container);
  });

  /** @param {{email?: string}} billing_details */
  const createPaymentMethod = (billing_details) =>
    stripe.createPaymentMethod({
      elements,
      params: { billing_details, metadata: config.metadata },
    });

  /** @param {import("../../../../static/sarvex/pay").Attempt} attempt */
  async function tokenize({ email, save }) {
    // It must match the PaymentIntent, also after the buyer has unticked the box.
    await elements.update({ setupFutureUsage: save ? "off_session" : null });
    const { error } = await elements.submit();
    if (error) throw buyerError(error);
    let result = await createPaymentMethod(email ? { email } : {});
    // The email address only helps Radar, so it must not prevent the payment.
    if (result.error?.code === "email_invalid") result = await createPaymentMethod({});
    if (result.error) throw buyerError(result.error);
    return { token: result.paymentMethod.id };
  }

  // A challenge comes later, after a redirect.
  return { tokenize: (attempt) => attempt.inTime(tokenize(attempt)) };
};
