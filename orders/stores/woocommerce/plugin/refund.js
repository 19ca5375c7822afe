// Fill the Sarvex box, send refunds to Sarvex, and reload the page once a refund is recorded.
jQuery(($) => {
  const POLL_MS = 2000;
  const MAX_POLLS = 30;
  const NOTICES = { refunded: "success", already_refunded: "info", pending: "info", rejected: "error" };
  const texts = window.sarvexTexts;
  const page = window.woocommerce_admin_meta_boxes;
  const box = $("#woocommerce-order-items");
  let refunded; // as the page last showed it
  let statusLoads = 0;

  const pause = () => new Promise((resolve) => setTimeout(resolve, POLL_MS));
  const paragraph = (text) => $("<p>").text(text);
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

  function show(notice, { status, message }) {
    $(notice).prop("hidden", false).attr("class", `notice inline notice-${NOTICES[status] || "warning"}`);
    $(notice).find("[role=alert]").text(message);
  }

  // Return the result, or an empty object if the user does not confirm.
  async function send(action, fields, { button, notice, warnings = "" }) {
    const question = texts.confirm.replace("%s", () => $(button).text());
    if (!confirm(`${question} ${warnings}`.trim())) return {};
    const buttons = $("#sarvex-refund, #sarvex-send, .do-manual-refund").prop("disabled", true);
    show(notice, { status: "pending", message: texts.waiting });
    const response = await post(action, fields).catch(() => null);
    const result = response?.message ? response : texts.noResult;
    show(notice, result);
    buttons.prop("disabled", result.status === "refunded");
    return result;
  }

  // Have Sarvex read the order, and return whether it has finished.
  async function loadStatus() {
    const load = ++statusLoads;
    const content = $("#sarvex-status").html(paragraph(texts.checking));
    for (let poll = 1; poll <= MAX_POLLS; poll++) {
      const status = await post("sarvex_status", { refresh: poll === 1 }).catch(() => null);
      if (load !== statusLoads) return false;
      content.html(status?.html ?? paragraph(status?.reason ?? texts.unreachable));
      if (!status?.is_syncing) return Boolean(status?.html);
      content.append(paragraph(poll < MAX_POLLS ? texts.checking : texts.outdated));
      await pause();
    }
    return false;
  }

  async function reloadWhenRecorded() {
    for (let poll = 0; poll < MAX_POLLS; poll++) {
      await pause();
      if ((await post("sarvex_is_recorded").catch(() => false)) === true) return location.reload();
    }
  }

  box.on("click", "#sarvex-refund", async () => {
    $("#refund_amount").trigger("change"); // updates the amount on the button
    const controls = { button: "#sarvex-refund", notice: "#sarvex-result" };
    const { status, questions = [] } = await send("sarvex_refund", readForm(), controls);
    // Other results keep the answers, so that a retry is the same request.
    if (status === "needs_answers" || status === "rejected") $("#sarvex-questions").html(questions.map(fieldsetFor));
    if (status === "refunded") reloadWhenRecorded();
    else if (status) loadStatus();
  });

  $("#sarvex-box").on("click", "#sarvex-send", async ({ currentTarget: button }) => {
    const controls = { button, notice: "#sarvex-sent", warnings: $("#sarvex-warnings").text() };
    const { status } = await send("sarvex_send_owed", button.dataset, controls);
    if (!status || status === "unknown") return; // the same button repeats the same request
    // The sync can change the order's status, and this page would save the old one.
    if ((await loadStatus()) && status !== "rejected") location.reload();
  });

  // WooCommerce replaces the whole box after each edit.
  function prepareBox() {
    if (!$("#sarvex-controls").length) return;
    box.find(".refund-actions").prepend($("#sarvex-controls").remove().html());
    box.find(".do-manual-refund").removeClass("button-primary");
    box.find("tr.refund .description").text((_, reason) => reason.replace(/^<sarvex ref="[^"]*">/, texts.via));
    if (refunded !== $("#refunded_amount").val()) {
      refunded = $("#refunded_amount").val();
      loadStatus();
    } else {
      // A sync halfway through a swap would ask managers to refund the removed item.
      statusLoads++;
      $("#sarvex-status").children("p").remove().end().append(paragraph(texts.edited));
    }
  }
  prepareBox();
  $(document).on("ajaxComplete", prepareBox);
});
