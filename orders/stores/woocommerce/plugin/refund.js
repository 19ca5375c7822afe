// Send WooCommerce's refund form to Sarvex, and reload the page once the refund is recorded.
jQuery(($) => {
  const POLL_MS = 2000;
  const MAX_POLLS = 30;
  const NOTICES = { refunded: "success", already_refunded: "info", pending: "info", rejected: "error" };
  const NO_RESULT = {
    status: "unknown",
    message:
      "The shop gave no result, so the buyer may or may not have been refunded. Do not refund" +
      " another way. You can press the button again: it will not refund twice.",
  };
  const page = window.woocommerce_admin_meta_boxes;
  const box = $("#woocommerce-order-items");

  const amountIn = (input) => accounting.unformat($(input).val(), woocommerce_admin.mon_decimal_point);
  const answers = () => $("#sarvex-questions :checked").get().map((input) => input.value);

  function post(action, fields) {
    const order = { order_id: page.post_id, refunded: $("#refunded_amount").val() };
    return $.post(page.ajax_url, { action, security: page.order_item_nonce, ...order, ...fields }, null, "json");
  }

  function readForm() {
    const lines = {};
    for (const row of box.find("tr[data-order_item_id]")) {
      const amounts = $(".refund_line_total, .refund_line_tax", row).get().map(amountIn);
      lines[row.dataset.order_item_id] = {
        quantity: Number($(".refund_order_item_qty", row).val() || 0),
        amount: amounts.reduce((sum, amount) => sum + amount, 0),
      };
    }
    return {
      amount: accounting.toFixed(amountIn("#refund_amount"), page.currency_format_num_decimals),
      lines: JSON.stringify(lines),
      reason: $("#refund_reason").val(),
      restock: $("#restock_refunded_items").is(":checked"),
      answers: answers(),
    };
  }

  function fieldsetFor({ text, choices }, position) {
    const type = Object.keys(choices).length > 1 ? "radio" : "checkbox";
    const given = answers();
    const rows = Object.entries(choices).map(([value, label]) => {
      const input = $("<input>", { type, value, name: `sarvex_answer_${position}`, checked: given.includes(value) });
      return $("<p>").append($("<label>").text(label).prepend(input));
    });
    return $("<fieldset>").append($("<legend>").css("font-weight", 600).text(text), rows);
  }

  function show({ status, message, questions = [] }) {
    const notice = $("#sarvex-result").prop("hidden", false);
    notice.attr("class", `notice inline notice-${NOTICES[status] || "warning"}`);
    notice.find("[role=alert]").text(message);
    // Other results keep the answers, so that a retry is the same request.
    if (status === "needs_answers" || status === "rejected") $("#sarvex-questions").html(questions.map(fieldsetFor));
  }

  async function reloadWhenRecorded() {
    for (let poll = 0; poll < MAX_POLLS; poll++) {
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      if ((await post("sarvex_is_recorded").catch(() => false)) === true) return location.reload();
    }
  }

  box.on("click", "#sarvex-refund", async () => {
    $("#refund_amount").trigger("change"); // updates the amount on the button
    if (!confirm(`${$("#sarvex-refund").text()}? You cannot undo this.`)) return;
    const buttons = $("#sarvex-refund, .do-manual-refund").prop("disabled", true);
    show({ status: "pending", message: "Waiting for Sarvex…" });
    const response = await post("sarvex_refund", readForm()).catch(() => null);
    const result = response?.message ? response : NO_RESULT;
    show(result);
    if (result.status === "refunded") reloadWhenRecorded();
    else buttons.prop("disabled", false);
  });

  // WooCommerce replaces the whole box after each edit.
  function prepareBox() {
    box.find(".refund-actions").prepend($("#sarvex-controls").remove().html());
    box.find(".do-manual-refund").removeClass("button-primary");
    box.find("tr.refund .description").text((_, reason) => reason.replace(/^<sarvex ref="[^"]*">/, "Via Sarvex."));
  }
  prepareBox();
  $(document).on("ajaxComplete", prepareBox);
});
