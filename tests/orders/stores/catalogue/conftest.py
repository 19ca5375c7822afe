from functools import partial

import pytest
from django.utils import timezone

from orders.models import Merchant
from orders.stores.catalogue.entries import create_entry


@pytest.fixture
def merchant(acme):
    return Merchant.objects.get(id=acme.id)


@pytest.fixture
def add(merchant):
    create = partial(create_entry, merchant=merchant, actor="merchant:ann", now=timezone.now())
    return lambda kind, **values: create(kind, values=values)
