// @ts-check
// The cardholder for 3-D Secure. One invalid value fails the look-up, so doubtful ones are omitted.

const EMAIL = /^[\w.+'-]+@([a-z0-9-]+\.)+[a-z]{2,}$/i;
const MAX_LENGTH = 50;
/** @type {Record<string, string>} Characters that Unicode does not decompose. */
const SPELLINGS = {
  ß: "ss", æ: "ae", Æ: "AE", œ: "oe", Œ: "OE", ø: "o", Ø: "O", ł: "l", Ł: "L",
  đ: "d", Đ: "D", ð: "d", þ: "th", Þ: "Th", ı: "i", "’": "'", "–": "-",
};

/** Return Latin text in the printable ASCII that Braintree requires, or else undefined. */
function ascii(text = "") {
  const bare = text.normalize("NFKD").replace(/\p{M}/gu, "");
  const spelled = [...bare].map((letter) => SPELLINGS[letter] ?? letter).join("");
  return /^[ -~]+$/.test(spelled) ? spelled.slice(0, MAX_LENGTH) : undefined;
}

/**
 * @param {import("../../../../static/sarvex/pay").Attempt} attempt
 * @param {string | undefined} name
 * @param {string} ipAddress
 */
export function cardholder({ email, billing }, name, ipAddress) {
  const names = (name ?? "").trim().split(/\s+/);
  return {
    email: EMAIL.test(email) ? email : undefined,
    billingAddress: {
      givenName: ascii(names.slice(0, -1).join(" ")),
      surname: ascii(names.at(-1)),
      streetAddress: ascii(billing?.line1),
      extendedAddress: ascii(billing?.line2),
      locality: ascii(billing?.city),
      region: ascii(billing?.state),
      postalCode: billing?.postal_code.match(/^[A-Za-z0-9 -]{1,10}$/)?.[0],
      // These three are not in ISO 3166-1.
      countryCodeAlpha2: billing?.country.match(/^(?!AC|TA|XK)[A-Z]{2}$/)?.[0],
    },
    additionalInformation: { ipAddress: ipAddress || undefined },
  };
}
