// The card inputs of every simulated provider script. They have no names, so no form posts them.

const sandboxCard = {
  behaviours: {
    4242424242424242: "succeed",
    4000000000000002: "decline",
    4000000000003220: "challenge",
    // These two can be saved. Later charges need 3-D Secure, or are declined.
    4000002760003184: "challenge_later",
    4000000000000341: "decline_later",
  },
  labels: { number: "Card number", expiry: "Expiry date", cvc: "Security code" },
  placeholders: { number: "1234 1234 1234 1234", expiry: "MM / YY", cvc: "123" },
  inputs: {},

  /** Return one input, for a provider that leaves the labels to the page. */
  input(kind) {
    const input = (this.inputs[kind] = document.createElement("input"));
    Object.assign(input, { type: "text", inputMode: "numeric", autocomplete: "off" });
    input.placeholder = this.placeholders[kind];
    input.setAttribute("aria-label", this.labels[kind]);
    input.style.width = "100%";
    return input;
  },

  /** Return a list of the test cards. */
  hint() {
    const hint = document.createElement("p");
    hint.style.cssText = "grid-column: 1 / -1; font-size: 0.8125rem; white-space: pre-line";
    hint.textContent = `Simulated cards, with any date and code:
      4242 4242 4242 4242 pays.
      4000 0000 0000 0002 is declined.
      4000 0000 0000 3220 needs confirmation.`;
    return hint;
  },

  /** Show all inputs with their labels. */
  mount(container) {
    const grid = document.createElement("div");
    grid.style.cssText = "display: grid; grid-template-columns: 1fr 1fr; gap: 0.75rem";
    for (const [kind, text] of Object.entries(this.labels)) {
      const label = grid.appendChild(document.createElement("label"));
      label.style.cssText = "display: grid; gap: 0.25rem";
      label.append(text, this.input(kind));
      if (kind === "number") label.style.gridColumn = "1 / -1";
    }
    grid.append(this.hint());
    container.append(grid);
  },

  /** Return the entered card's behaviour, or null unless it is a complete test card. */
  behaviour() {
    const digits = (kind) => this.inputs[kind].value.replace(/\D/g, "");
    const isComplete = digits("expiry").length >= 4 && digits("cvc").length >= 3;
    return (isComplete && this.behaviours[digits("number")]) || null;
  },
};
