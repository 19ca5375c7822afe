"""The latest run of `check_provider --probes` for each merchant and handler."""

from __future__ import annotations

from django.db import models

from orders.models.merchants import merchant_foreign_key


class ProbeRun(models.Model):
    """A run's results, and the state from which `--resume` continues. It has no buyer's data."""

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("probe_runs", on_delete=models.CASCADE)
    handler = models.CharField(max_length=40)
    account = models.CharField(max_length=64)  # a digest of the credentials and the provider's URL
    is_simulated = models.BooleanField()
    amount = models.BigIntegerField()
    currency = models.CharField(max_length=3)
    started_at = models.DateTimeField()
    version = models.IntegerField(default=0)  # of two commands, only one can save
    results = models.JSONField(default=list)
    attempts = models.JSONField(default=dict)  # each money request, saved before it is sent
    notes = models.JSONField(default=dict)
    transcript = models.JSONField(default=dict)  # each probe's redacted requests
    # The browser stage: the command writes a prompt, and the page at the secret link replies.
    secret = models.CharField(max_length=32)
    link_expires_at = models.DateTimeField(null=True)
    prompt = models.JSONField(null=True)
    reply = models.JSONField(null=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "handler"], name="one_probe_run_per_merchant_and_handler"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.merchant_id} at {self.handler}"

    @property
    def path(self) -> str:
        return f"/buyer/check/run_secret_{self.secret}"
