"""Customers and payment methods. A method pays once unless it is attached to a customer."""

from __future__ import annotations

from ..identifiers import new_id
from . import lists
from .accounts import Account
from .calls import Call
from .cards import card_named
from .errors import invalid, state_error
from .forms import merged_metadata, metadata, names, only, qualified, required, string
from .records import Customer, PaymentMethod, Token
from .rendering import Document, render

KNOWN_TYPES = names(
    "acss_debit affirm afterpay_clearpay alipay alma amazon_pay au_becs_debit bacs_debit "
    "bancontact billie bizum blik boku_promptpay boleto capchase_pay card card_present cashapp "
    "check_scan click_to_pay crypto customer_balance demo_pay duitnow dummy_auth_push "
    "dummy_passthrough_card edenred eps fpx gcash getbalance gift_card giropay gopay grabpay "
    "id_bank_transfer ideal interac_present kakao_pay klarna knet konbini kr_card kr_market kriya "
    "link mb_way mobilepay momo mondu multibanco naver_pay netbanking ng_bank ng_bank_transfer "
    "ng_card ng_market ng_ussd ng_wallet nz_bank_account octopus oxxo p24 paper_check pay_by_bank "
    "payco paynow paypal paypay payto pix promptpay qris rechnung revolut_pay samsung_pay "
    "satispay scalapay sepa_debit sequra shop_pay shopeepay sofort south_korea_market "
    "stripe_balance sunbit swish tamara test_pay touch_n_go truemoney twint upi us_bank_account "
    "us_cash_voucher vipps wechat_pay wero zip"
)


def find(account: Account, method_id: str, *, status: int = 400) -> PaymentMethod:
    """Return a stored method, or a fresh unsaved one for a test name such as `pm_card_visa`."""
    if card_named(method_id) is not None:
        return PaymentMethod(method_id, account.clock.now(), card=method_id)
    return account.payment_methods.require(
        "PaymentMethod", method_id, param="payment_method", status=status
    )


def active_types(account: Account) -> list[str]:
    return ["card", "link", *account.options.payment_methods]


def check_type(method_type: str, *, param: str) -> str:
    if method_type not in KNOWN_TYPES:
        raise invalid(f"Invalid {param}: {method_type} is not a payment method type.", param=param)
    return method_type


def check_usable(method: PaymentMethod, customer: str | None) -> None:
    """Reject a method that is used up or belongs to a customer other than the given one."""
    if method.used:
        # No code and no param: a client can recognise this error by its message only.
        raise state_error(
            "The provided PaymentMethod was previously used with a PaymentIntent without Customer "
            "attachment, or was detached from a Customer. It may not be used again."
        )
    if method.customer in (None, customer):
        return
    if customer is None:
        raise state_error(
            f"The payment_method {method.id} belongs to the Customer {method.customer}. "
            "Send that Customer in the `customer` parameter.",
            code="parameter_missing",
            param="payment_method",
        )
    raise state_error(
        f"The PaymentMethod {method.id} does not belong to the Customer you supplied {customer}.",
        param="payment_method",
    )


def consume(call: Call, method: PaymentMethod) -> None:
    """Use up a single-use method. Attached methods and test names stay usable."""
    if method.customer is None and method.id != method.card:
        method.used = True
        call.save(method)


def create(call: Call) -> Document:
    only(call.form, ("type", "card", "metadata"))
    method_type = check_type(required(call.form, "type"), param="type")
    method = PaymentMethod(new_id("pm"), call.now, type=method_type, metadata=metadata(call.form))
    if method_type == "card":
        token = _redeem(call, required(qualified(call.form, "card", ("token",)), "card[token]"))
        method.card, method.wallet = token.card, token.wallet
    elif "card" in call.form:
        raise invalid("card can only be sent with type=card.", param="card")
    call.save(method)
    return render(method)


def _redeem(call: Call, token_id: str) -> Token:
    """Use up a token. Test names such as `tok_visa` stay usable."""
    card_name = "pm_card_" + token_id.removeprefix("tok_")
    if token_id.startswith("tok_") and card_named(card_name):
        return Token(token_id, call.now, card_name)
    token = call.account.tokens.require("token", token_id, param="card[token]", status=400)
    if token.used:
        raise state_error(f"The token {token_id} has already been used.", code="token_already_used")
    token.used = True
    call.save(token)
    return token


def retrieve(call: Call) -> Document:
    only(call.form, ())
    return render(find(call.account, call.id, status=404))


def list_all(call: Call) -> Document:
    """Return attached payment methods, newest first."""
    only(call.form, lists.COMMON - {"created"} | {"customer", "type"})
    matches = lists.filters(call.form, "customer", "type")
    return lists.page(
        call.account.payment_methods,
        call.form,
        url="/v1/payment_methods",
        show=render,
        matches=lambda method: method.customer is not None and matches(method),
    )


def attach(call: Call) -> Document:
    only(call.form, ("customer",))
    customer = find_customer(call.account, required(call.form, "customer"))
    method = find(call.account, call.id, status=404)
    check_usable(method, customer.id)
    attach_to(call, method, customer.id)
    return render(method)


def attach_to(call: Call, method: PaymentMethod, customer_id: str) -> None:
    """Attach a method. A test name gets an id of its own."""
    if method.id == method.card:
        method.id = new_id("pm")
    method.customer, method.used = customer_id, False
    call.save(method)
    call.emit("payment_method.attached", method)


def update(call: Call) -> Document:
    only(call.form, ("metadata",))
    method = _attached(call)
    method.metadata = merged_metadata(call.form, method.metadata)
    call.save(method)
    call.emit("payment_method.updated", method)
    return render(method)


def _attached(call: Call) -> PaymentMethod:
    method = find(call.account, call.id, status=404)
    if method.customer is None:
        raise state_error(f"The PaymentMethod {method.id} is not attached to a Customer.")
    return method


def detach(call: Call) -> Document:
    only(call.form, ())
    method = _attached(call)
    method.customer, method.used = None, True
    call.save(method)
    call.emit("payment_method.detached", method)
    return render(method)


def find_customer(account: Account, customer_id: str) -> Customer:
    return account.customers.require("customer", customer_id, param="customer", status=400)


def create_customer(call: Call) -> Document:
    form = call.form
    only(form, ("description", "email", "name", "phone", "metadata"))
    customer = Customer(
        id=new_id("cus"),
        created=call.now,
        description=string(form, "description", max_length=350),
        email=string(form, "email", max_length=512),
        name=string(form, "name", max_length=256),
        phone=string(form, "phone", max_length=20),
        metadata=metadata(form),
    )
    call.save(customer)
    call.emit("customer.created", customer)
    return render(customer)


def update_customer(call: Call) -> Document:
    only(call.form, ("metadata",))
    customer = call.account.customers.require("customer", call.id)
    customer.metadata = merged_metadata(call.form, customer.metadata)
    call.save(customer)
    return render(customer)
