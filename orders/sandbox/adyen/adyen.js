// Simulates the part of Adyen Web 6 that the buyer's page uses.

const NUMBERS = {
  succeed: "test_4111111111111111",
  decline: "test_4000000000000002",
  challenge: "test_4212345678901237",
  challenge_later: "test_4000002760003184",
  decline_later: "test_4000000000000341",
};

async function AdyenCheckout(options) {
  if (!options.countryCode) throw new Error("A countryCode is required.");
  if (options.clientKey?.slice(0, 4) !== options.environment.slice(0, 4)) {
    throw new Error("The clientKey belongs to another environment.");
  }
  sandboxCard.locale = options.locale ?? "en-US";
  return { options };
}

class Card {
  constructor(checkout, props) {
    this.props = { ...checkout.options, ...props };
  }

  mount(container) {
    sandboxCard.mount(container);
    container.addEventListener("keydown", (event) => {
      if (event.key !== "Enter") return;
      event.preventDefault();
      this.props.onEnterKeyPressed?.(document.activeElement, this);
    });
    setTimeout(() => this.props.onConfigSuccess?.({ iframesConfigured: true }));
    return this;
  }

  updateStyles() {
    return this;
  }

  showValidation() {
    sandboxCard.inputs.number.focus();
    return this;
  }

  get isValid() {
    return sandboxCard.behaviour() !== null;
  }

  /** The name has no input here, and keeps its initial value. */
  get data() {
    const riskData = { clientData: btoa(JSON.stringify({ deviceFingerprint: "simulated" })) };
    return {
      paymentMethod: {
        type: "scheme",
        brand: "visa",
        holderName: this.props.data?.holderName || "Test Buyer",
        encryptedCardNumber: NUMBERS[sandboxCard.behaviour()],
        encryptedExpiryMonth: "test_03",
        encryptedExpiryYear: "test_2030",
        encryptedSecurityCode: "test_737",
        checkoutAttemptId: "simulated",
        sdkData: btoa(JSON.stringify({ schemaVersion: 1, riskData })),
      },
      browserInfo: {
        acceptHeader: "*/*",
        colorDepth: screen.colorDepth,
        javaEnabled: false,
        language: sandboxCard.locale, // for the simulated bank; Adyen Web sends the browser's
        screenHeight: screen.height,
        screenWidth: screen.width,
        timeZoneOffset: new Date().getTimezoneOffset(),
        userAgent: navigator.userAgent,
      },
      riskData,
    };
  }
}

window.AdyenWeb = { AdyenCheckout, Card };
