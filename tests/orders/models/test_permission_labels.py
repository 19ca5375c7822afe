"""Stored permission labels, which Django does not update when a model's labels change."""

from importlib import import_module

import pytest
from django.apps import apps
from django.contrib.auth.models import Permission
from django.db import transaction

migration = import_module("orders.migrations.0180_permission_labels")


@pytest.fixture(autouse=True)
def rolled_back():
    with transaction.atomic():
        yield
        transaction.set_rollback(True)


def stored_labels():
    permissions = Permission.objects.filter(content_type__app_label__in=migration.APPS)
    return dict(permissions.values_list("codename", "name"))


def test_stored_labels_match_the_models():
    declared = {}
    for app in migration.APPS:
        for model in apps.get_app_config(app).get_models():
            meta = model._meta
            declared |= dict(meta.permissions)
            if "view" in meta.default_permissions:
                declared[f"view_{meta.model_name}"] = f"Can view {meta.verbose_name}"

    assert declared.items() - stored_labels().items() == set()


def test_the_migration_is_reversible():
    labels = stored_labels()

    migration.restore_labels(apps, None)
    assert stored_labels()["decide_refundrequest"] == "Can decide refundrequest"

    migration.update_labels(apps, None)
    assert stored_labels() == labels


def test_the_migration_keeps_an_edited_label():
    Permission.objects.filter(codename="end_access").update(name="Can offboard users")

    migration.update_labels(apps, None)

    assert stored_labels()["end_access"] == "Can offboard users"
