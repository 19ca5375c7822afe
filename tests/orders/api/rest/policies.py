"""A permission and a throttle class that reject the requests with a header."""

from rest_framework.permissions import BasePermission
from rest_framework.throttling import BaseThrottle


class Permission(BasePermission):
    message = "Closed for stocktaking."

    def has_permission(self, request, view):
        return "Deny" not in request.headers


class Throttle(BaseThrottle):
    def allow_request(self, request, view):
        return "Throttle" not in request.headers

    def wait(self):
        return 42
