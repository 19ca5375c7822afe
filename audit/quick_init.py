"""Create the models that every purchase writes, at a fraction of Django's cost."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import Any, NamedTuple

from django.db import models
from django.db.models.base import DEFERRED, ModelState
from django_fsm import ConcurrentTransitionMixin, FSMFieldMixin


class QuickInit(models.Model):
    """Copy the values in one step, where Django sets each field. No init signals are sent."""

    class Meta:
        abstract = True

    def __init__(self, *args: Any, **fields: Any) -> None:
        constants, factories, relations, names, attributes = _defaults(type(self))
        if len(args) == len(attributes) and not fields:  # a row from the database
            row = zip(attributes, args, strict=True)
            loaded = {name: value for name, value in row if value is not DEFERRED}
            vars(self).update(loaded, _state=ModelState())
            return
        if args or not fields.keys() <= names:
            super().__init__(*args, **fields)
            return
        related = [(name, fields.pop(name)) for name in relations if name in fields]
        generated = {name: factory() for name, factory in factories if name not in fields}
        vars(self).update(constants, **generated, **fields, _state=ModelState())
        for name, row in related:
            if relations[name] not in fields:  # as in Django, an id takes precedence
                setattr(self, name, row)


class QuickTransitions(ConcurrentTransitionMixin):
    """django-fsm searches all of a model's fields for every new instance.

    It would also load a deferred status, which `save()` does not write.
    """

    @property
    def state_fields(self) -> list[Any]:
        return [field for field in _state_fields(type(self)) if field.attname in self.__dict__]


@cache
def _state_fields(model: type[models.Model]) -> list[Any]:
    return [field for field in model._meta.fields if isinstance(field, FSMFieldMixin)]


class _Defaults(NamedTuple):
    constants: dict[str, Any]
    factories: list[tuple[str, Callable[[], Any]]]
    relations: dict[str, str]  # each name and its column's attribute
    names: set[str]
    attributes: list[str]


@cache
def _defaults(model: type[models.Model]) -> _Defaults:
    defaults = _Defaults({}, [], {}, set(), [])
    for field in model._meta.concrete_fields:
        defaults.names.update((field.name, field.attname))
        defaults.attributes.append(field.attname)
        if field.is_relation:
            defaults.relations[field.name] = field.attname
        if field.has_default() and callable(field.default):
            defaults.factories.append((field.attname, field.default))
        else:
            defaults.constants[field.attname] = field.get_default()
    return defaults
