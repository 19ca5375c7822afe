"""An operator follows the deployment guide with the wheel, and without a database superuser."""

from __future__ import annotations

import html
import json
import re
from base64 import urlsafe_b64encode
from contextlib import ExitStack, closing
from functools import partial
from hashlib import sha256
from urllib.parse import urlencode, urljoin

import pytest

from orders.base.spreadsheets.spreadsheet import MAX_FILE_SIZE
from orders.sandbox.client import SandboxControl
from sarvex import __version__
from sarvex.dev.burst import PAYMENT, SESSION
from sarvex.dev.servers import CHECKOUT
from sarvex.home import read_env
from tests.dev.conftest import short_folder
from tests.orders.api.oauth.flows import CALLBACK, METADATA, query_of
from tests.orders.mails.servers import mail_server, text_of
from tests.protocols.mcp import tool_request
from tests.support.buyers.buyer import ADDRESS, Tab
from tests.support.deployment.deployment_files import health_check
from tests.support.providers.stripe_fields import enter_card
from tests.support.runner.timeouts import TEST_TIMEOUT, eventually
from tests.support.shops.shop import Reply, addressed, new_key
from tests.support.shops.stores import new_buyer
from tests.wheel.installations import run
from tests.wheel.proxies import FILES, program
from tests.wheel.server import Server, commands_under

STRIPE_KEY = "sk_test_golive"
MANAGER = {"username": "mia", "password": "a long password for tests"}
MCP, ACCOUNT = "/merchants/acme/mcp", "/account/acme"
IMPORT = "/orders/store/products/import"
RESTORE, RELEASE = "/orders/restore/acme", "Release all orders"


@pytest.fixture(scope="module")
def mails():
    with mail_server() as server:
        yield server


@pytest.fixture(scope="module")
def server(installations, stripe_url, mails):
    variables = {
        "STRIPE_API_BASE": stripe_url,
        "EMAIL_HOST": "127.0.0.1",
        "EMAIL_PORT": str(mails.port),
        "DEFAULT_FROM_EMAIL": "shop@example.com",
    }
    with short_folder() as root:
        server = Server(root, program=installations["wheel"].program, variables=variables)
        with server.running_postgres(), closing(server):
            server.follow("Go live")
            yield server


@pytest.fixture(scope="module")
def api_key(server):
    merchant = ("acme", "--name=Acme", "--currency=usd", f"--stripe-secret-key={STRIPE_KEY}")
    keys = json.loads(server.sarvex("create_merchant", *merchant, "--json"))["api_keys"]
    password, email = f"--password={MANAGER['password']}", "--email=mia@example.com"
    server.sarvex("create_member", "acme", MANAGER["username"], "--role=manager", password, email)
    return keys["merchant"]


class Client:
    """A program, or a browser without JavaScript, at the public URL."""

    def __init__(self, server, session, api_key):
        self.url, self.session, self.api_key = server.url, session, api_key
        self.registered = self.access_token = None

    def request(self, method, path, **options):
        return self.session.request(
            method, urljoin(self.url, path), timeout=TEST_TIMEOUT, **options
        )

    def api(self, path, body=None, token=None, **headers):
        headers["Authorization"] = f"Bearer {token or self.api_key}"
        return self.request("POST" if body else "GET", path, json=body, headers=headers)

    def new_payment(self, **headers):
        """Create a checkout, and return a function that pays it or retries."""
        checkout_id = self.api("/checkout", addressed(SESSION | {"buyer": new_buyer()})).json()[
            "id"
        ]
        headers["Idempotency-Key"] = checkout_id
        return checkout_id, partial(
            self.api, f"/checkout/{checkout_id}/complete", PAYMENT, **headers
        )

    def act(self, order_id, action, **body):
        headers = {"Authorization": f"Bearer {self.api_key}", "Idempotency-Key": new_key()}
        path = f"/merchants/acme/orders/{order_id}/{action}"
        return self.request("POST", path, json=body, headers=headers)

    def orders(self):
        """Return each payment's order and its amounts."""
        names = ("order_id", "amount_captured", "amount_refunded")
        orders = self.api("/merchants/acme/orders?limit=100").json()["data"]
        return {order["payment"]["reference"]: [*map(order.get, names)] for order in orders}

    def submit(self, page, button, fields=(), **options):
        assert page.ok, page.text
        forms = re.findall(r"(?s)<form(.*?)</form>", page.text)
        form = html.unescape(next(form for form in forms if f">{button}</button>" in form))
        hidden = dict(re.findall(r'type="hidden" name="(.*?)" value="(.*?)"', form))
        action = re.match(r'[^>]* action="(.*?)"', form)
        url = urljoin(page.url, action[1] if action else "")
        data, headers = hidden | dict(fields), {"Origin": self.url}
        return self.request("POST", url, data=data, headers=headers, **options)

    def connect(self, email, mails):
        """Sign in as a buyer and connect an assistant. Return the authorisation code."""
        mcp, verifier = self.url + MCP, "v" * 43
        body, headers = tool_request("list_orders", {})
        challenge = self.request("POST", mcp, json=body, headers=headers).headers[
            "WWW-Authenticate"
        ]
        resource = self.request("GET", re.search('resource_metadata="(.*?)"', challenge)[1]).json()
        assert resource["authorization_servers"] == [self.url]
        issuer = self.request("GET", "/.well-known/oauth-authorization-server").json()
        self.registered = (
            self.registered
            or self.request("POST", issuer["registration_endpoint"], json=METADATA).json()
        )
        common = {
            "client_id": self.registered["client_id"],
            "redirect_uri": CALLBACK,
            "resource": mcp,
        }
        query = common | {
            "response_type": "code",
            "code_challenge": urlsafe_b64encode(sha256(verifier.encode()).digest()).rstrip(b"="),
            "code_challenge_method": "S256",
        }

        page = self.request("GET", f"{issuer['authorization_endpoint']}?{urlencode(query)}")
        mail_count = len(mails.received)
        page = self.submit(page, "Email me a code", {"email": email})

        def codes():
            texts = [text_of(mail) for mail in mails.received[mail_count:] if mail["To"] == email]
            return re.findall(r"\d{4} \d{4}", "".join(texts))

        eventually(codes)
        page = self.submit(page, "Sign in", {"code": codes()[0]})
        redirect = self.submit(page, "Connect", {"decision": "allow"}, allow_redirects=False)
        code = query_of(redirect.headers["Location"])["code"]
        grant = {"grant_type": "authorization_code", "code": code, "code_verifier": verifier}
        tokens = self.request("POST", issuer["token_endpoint"], data=common | grant).json()
        self.access_token = tokens["access_token"]
        return code

    def tool(self, name, **arguments):
        body, headers = tool_request(name, arguments)
        return self.api(MCP, body, token=self.access_token, **headers)

    def open_import_page(self):
        return self.submit(self.request("GET", IMPORT), "Sign in", MANAGER)


@pytest.fixture
def client(server, api_key):
    with server.proxy.session() as session:
        yield Client(server, session, api_key)


class TestTheInstallation:
    def test_passes_the_doctor(self, server):
        findings = re.findall(r"(?m)^(\w+) +(\w+)  ", server.output["doctor"])

        assert {area for status, area in findings if status != "ok"} <= {"clock"}
        assert {"background", "keys", "privileges", "proxy"} <= {area for _, area in findings}
        assert server.as_superuser("SELECT rolname FROM pg_roles WHERE rolsuper") == [("postgres",)]

    def test_has_the_user_and_program_that_the_units_name(self, server):
        install, shell = commands_under("Install"), server.shell

        assert any(line.endswith("{WorkingDirectory} {User}".format(**shell)) for line in install)
        link = shell["ExecStart"].removesuffix("/bin/sarvex")
        assert install[-2].startswith(f"{link}-{__version__}/bin/pip install --require-hashes")
        lock = server.program.parent.parent / install[-2].rpartition(f"{__version__}/")[2]
        assert lock.read_bytes() == (CHECKOUT / "requirements/base.txt").read_bytes()
        assert install[-1] == f"ln -sT {link}-{__version__} {link}"

    def test_has_valid_hardened_units(self, server, tmp_path):
        for path in server.folder.glob("deploy/*.service"):
            unit = tmp_path / path.name.replace("@", f"@{__version__}")
            unit.write_text(re.sub(r"/opt/\S+/bin/sarvex", str(server.program), path.read_text()))
            analyze = partial(run, program("systemd-analyze"))

            analyze("verify", "--recursive-errors=no", unit)
            analyze("security", "--offline=true", "--threshold=20", unit)

    def test_works_in_the_background(self, server, client):
        _, pay = client.new_payment(Prefer="respond-async")

        assert pay().json()["status"] == "accepted"
        eventually(lambda: "sync.order.created" in client.api("/merchants/acme/events").text)
        token = read_env(server.folder / ".env")["SARVEX_METRICS_TOKEN"]
        long_task_ran = re.compile(r'task="orders.reconcile_operations"\} [1-9]')
        eventually(lambda: long_task_ran.search(client.api("/metrics", token=token).text))

    def test_serves_its_style_sheets(self, client):
        for path in ("/admin/", "/orders/", "/docs"):
            sheets = re.findall(r'href="(/static/\S+\.css)"', client.request("GET", path).text)
            assert sheets
            for sheet in sheets:
                assert client.request("GET", sheet).headers["Content-Type"].startswith("text/css")

    def test_passes_the_health_check_of_the_image(self, server):
        python, *script = health_check()

        run(server.program.with_name(python), *script, env={"PORT": str(server.web_port)})


@pytest.fixture(scope="class", params=FILES)
def proxy(request, server):
    """Put this proxy at the public URL."""
    if request.param == "nginx":
        certbot, *commands = commands_under("Reverse proxy")
        assert certbot.startswith("certbot ")
        for line in commands:
            server.type(line)
        server.type("sarvex doctor")
    assert server.proxy.name == request.param
    yield server.proxy
    if request.param == "nginx":
        server.type("systemctl restart caddy")


@pytest.mark.usefixtures("proxy")
class TestEachProxy:
    @pytest.mark.extended
    def test_takes_the_largest_product_file(self, client, proxy):
        row = f"{proxy.name}-{{:04}},Mug,9.50,{'x' * (MAX_FILE_SIZE // 1000 - 30)}\n"
        content = "sku,name,price,remarks\n" + "".join(map(row.format, range(1000)))
        assert 0.99 * MAX_FILE_SIZE < len(content) <= MAX_FILE_SIZE

        files = {"file": ("products.csv", content)}
        preview = client.submit(client.open_import_page(), "Preview", files=files)

        assert "Import 1,000 products?" in preview.text
        assert "Import finished" in client.submit(preview, "Import").text

    def test_explains_a_file_that_is_too_large(self, client, proxy):
        client.open_import_page()
        headers = {
            "Content-Type": "multipart/form-data; boundary=x",
            "Cookie": f"sessionid={client.session.cookies['sessionid']}",
        }

        with proxy.begin_post(IMPORT, length=2 * MAX_FILE_SIZE, headers=headers) as connection:
            response = connection.getresponse()
            assert response.status == 413
            assert b"Split it into files of at most 50 MB" in response.read()

    @pytest.mark.parametrize("is_chunked", [False, True])
    def test_explains_a_body_that_is_too_large(self, client, is_chunked):
        body = json.dumps(SESSION).ljust(256 * 1024 + 1).encode()
        headers = {"Authorization": f"Bearer {client.api_key}", "Content-Type": "application/json"}

        data = iter([body]) if is_chunked else body
        response = client.request("POST", "/checkout", data=data, headers=headers)

        assert (response.status_code, response.json()["code"]) == (413, "payload_too_large")
        assert client.api("/checkout", SESSION).status_code == 201

    def test_connects_an_assistant_through_oauth(self, client, proxy, mails):
        code = client.connect(f"{proxy.name}@example.com", mails)

        assert client.tool("list_orders").json()["result"]["isError"] is False
        eventually(lambda: "/oauth/token" in proxy.logs)
        assert code not in proxy.logs
        assert client.access_token not in proxy.logs


class Buyer(Client, Tab):
    """A buyer's browser, with their assistant."""

    def send(self, method, url, body="", content_type="text/plain"):
        headers = {"Content-Type": content_type, "Origin": self.url}
        response = self.request(method, url, data=body, headers=headers)
        return Reply(response.status_code, response.headers, response.content)

    def cart(self, mugs):
        items = [{"sku": "MUG", "quantity": mugs}]
        response = self.tool("create_checkout", line_items=items, shipping_address=ADDRESS)
        return response.json()["result"]["structuredContent"]

    def grant_budget(self, stripe):
        self.text = html.unescape(self.request("GET", self.cart(1)["buyer_url"]).text)
        config = json.loads(re.search(r'id="config"[^>]*>(.*?)</script>', self.text)[1])
        card = enter_card(stripe.base_url, config, "succeed", saves=True)
        paid = self.pay(card, budget="100.00", email=self.email)
        for payment in stripe.provider("stripe", STRIPE_KEY).payments():
            if payment.status == "pending":
                stripe.authenticate(payment.reference)
        self.request("GET", f"{paid['url']}/return")
        eventually(lambda: "Pause budget" in self.request("GET", ACCOUNT).text)

    def spend(self, mugs):
        cart = self.cart(mugs)
        arguments = {name: cart.get(name) for name in ("checkout_id", "repeat_of")}
        arguments["idempotency_key"] = new_key()
        return self.tool("complete_checkout", payment={"handler": "saved"}, **arguments).text

    def press(self, button):
        assert self.submit(self.request("GET", ACCOUNT), button).ok


@pytest.fixture
def buyers(server, client, mails, stripe_url):
    """Three buyers, each with a budget of 100.00 for mugs at 15.00."""
    public_key = STRIPE_KEY.replace("sk_", "pk_")
    server.sarvex("set_agent_settings", "acme", f"--payment=stripe.publishable_key={public_key}")
    mug = {"sku": "MUG", "name": "Mug", "unit_amount": 1500}
    assert client.api("/merchants/acme/products", mug, **{"Idempotency-Key": "mug"}).ok
    with ExitStack() as stack:
        buyers = [Buyer(server, stack.enter_context(server.proxy.session()), "") for _ in range(3)]
        for number, buyer in enumerate(buyers):
            buyer.email = f"buyer{number}@example.com"
            buyer.connect(buyer.email, mails)
        for buyer in buyers:
            buyer.grant_budget(SandboxControl(stripe_url))
        yield buyers


@pytest.mark.extended
def test_a_restore_loses_no_order_and_keeps_revocations(server, client, buyers, mails, stripe_url):
    spender, erased, disconnected = buyers
    created = server.sarvex("create_api_key", "acme", "--role=merchant")
    leaked_key, prefix = re.search(r"((svx_merchant_\w{8})_[\w-]+)", created).groups()
    _, pay_earlier = client.new_payment()
    earlier = pay_earlier().json()
    checkout_id, pay_later = client.new_payment()
    server.follow("Back up")
    later = pay_later().json()
    assert '"completed"' in spender.spend(6)
    lost = client.new_payment()[1]().json()
    shipped = [earlier["order_id"], lost["order_id"]]
    assert all(client.act(order_id, "ship").ok for order_id in shipped)
    assert client.act(later["order_id"], "refund", amount=100).ok
    before = client.orders()
    spender.press("Pause budget")
    disconnected.press("Disconnect")
    server.sarvex("revoke_api_key", prefix)
    server.sarvex("erase_buyer", "acme", f"--email={erased.email}", "--force", "--yes")
    assert "svxrev1." in (server.root / "sarvex-web.log").read_text()

    server.as_superuser("DROP DATABASE sarvex WITH (FORCE)")
    # By default, the restore waits a minute for requests that are still in flight.
    server.follow("Restore", SARVEX_PROVIDER_TIMEOUT="5", SARVEX_STALE_AFTER="5.1")

    assert "3 recovered orders to check" in server.output["restore"]
    assert server.output["restore"].count(lost["payment"]["reference"]) == 1
    payments = SandboxControl(stripe_url).provider("stripe", STRIPE_KEY).payments()
    assert sorted(client.orders()) == sorted(each.reference for each in payments if each.captured)
    assert client.orders() == before
    assert [client.act(order_id, "ship").status_code for order_id in shipped] == [409, 409]
    eventually(lambda: any("check your orders" in mail["Subject"] for mail in mails.received))
    page = client.submit(client.request("GET", RESTORE), "Sign in", MANAGER)
    assert "The orders are released" in client.submit(page, RELEASE, {"shipped": shipped}).text
    assert [client.act(order_id, "ship").status_code for order_id in shipped] == [409, 409]
    assert client.act(later["order_id"], "ship", despite_holds=["amount_unassigned"]).ok
    assert pay_earlier().json() == earlier
    assert pay_later().json()["order_id"] == later["order_id"]
    summary = SandboxControl(stripe_url).summary(
        STRIPE_KEY, metadata={"sarvex_checkout": checkout_id}
    )
    assert summary.charges == 1

    refund = f"/merchants/acme/orders/{earlier['order_id']}/refund"
    refunded = client.api(refund, {"amount": 1}, leaked_key, **{"Idempotency-Key": "refund"})
    assert refunded.status_code == 401
    for buyer in buyers:
        assert buyer.tool("list_orders").status_code == 401
        assert "Email me a code" in buyer.request("GET", ACCOUNT).text
    orders = client.api("/merchants/acme/orders").text
    assert (spender.email in orders, erased.email in orders) == (True, False)
    budgets = client.api("/merchants/acme/mandates").json()["data"]
    assert sorted(budget["status"] for budget in budgets) == ["revoked", "revoked", "suspended"]
    spender.connect(spender.email, mails)
    assert "mandate_suspended" in spender.spend(2)
    spender.press("Resume budget")
    assert "mandate_limit_exceeded" in spender.spend(6)
    server.type("sarvex doctor")
