"""Replace long checks with equivalent ones that PostgreSQL parses faster."""

from django.db import migrations, models
from django.db.models import Case, F, Q, When
from django.db.models.lookups import Exact

from audit.migrations._checks import AlterChecks


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("idempotency", "0013_index_urgent_events")]
    operations = [
        AlterChecks(
            "idempotencyrecord",
            only_answered_records_have_an_answer=Case(
                When(
                    state="answered",
                    then=~(Q(answer_status=None) | Q(answered_at=None) | Q(expires_at=None)),
                ),
                default=Q(answer_status=None, expires_at=None),
                output_field=models.BooleanField(),
            ),
            no_stored_answer_is_a_guess=Q(answer_status__lt=500)
            & ~Q(Exact(F("answer_status"), 202)),
        ),
    ]
