"""Create the schema of release 0.4.0 in an empty database."""

from django.db import migrations

from audit.migrations._operations import CreateModels, create_functions, migrations_through
from idempotency.migrations._baseline import tables


class Migration(migrations.Migration):
    initial = True
    replaces = migrations_through("idempotency", "0012")
    operations = [CreateModels(tables.MODELS), create_functions("idempotency", "functions.sql")]
