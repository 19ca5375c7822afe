"""Create the schema of release 0.4.0 in an empty database."""

from django.db import migrations

from audit.migrations._baseline import tables
from audit.migrations._operations import CreateModels, create_functions, migrations_through


class Migration(migrations.Migration):
    initial = True
    replaces = migrations_through("audit", "0015")
    operations = [
        CreateModels(tables.MODELS),
        # The unmanaged LegacySeal reads this table.
        migrations.SeparateDatabaseAndState(state_operations=[migrations.DeleteModel("Seal")]),
        create_functions("audit", "functions.sql"),
    ]
