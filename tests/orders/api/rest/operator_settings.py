"""An operator's settings module, with a permission and a throttle class."""

from tests.sarvex.waiting_settings import *  # noqa: F403
from tests.sarvex.waiting_settings import REST_FRAMEWORK

REST_FRAMEWORK["DEFAULT_PERMISSION_CLASSES"] = ["tests.orders.api.rest.policies.Permission"]
REST_FRAMEWORK["DEFAULT_THROTTLE_CLASSES"] = ["tests.orders.api.rest.policies.Throttle"]
