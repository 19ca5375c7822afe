import pytest

from tests.frameworks.model import Model
from tests.frameworks.programs import Program, code_under, install_frameworks
from tests.frameworks.proxy import Proxy
from tests.support.deployment.exchanges import serving
from tests.support.shops.stores import add_product

HEADINGS = {
    "openai": "OpenAI Agents SDK",
    "pydantic": "pydantic-ai",
    "langchain": "LangChain",
    "genai": "google-genai",
}


@pytest.fixture(scope="session")
def python():
    return install_frameworks()


@pytest.fixture(params=HEADINGS)
def recipe(request):
    return code_under(HEADINGS[request.param])


@pytest.fixture
def model():
    return Model()


@pytest.fixture
def proxy(web):
    return Proxy(web)


@pytest.fixture
def program(recipe, python, acme, model, proxy, tmp_path):
    add_product(acme)
    with serving(model) as model_url, serving(proxy) as sarvex_url:
        yield Program.saved(
            recipe,
            python=python,
            folder=tmp_path,
            sarvex_url=sarvex_url,
            sarvex_key=acme.keys["agent"],
            model_url=model_url,
        )
