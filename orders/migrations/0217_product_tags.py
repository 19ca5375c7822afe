"""Store a product's tags, and index them like its category."""

from importlib import import_module

from django.db import migrations, models

COLUMNS = import_module("orders.migrations.0189_product_search_terms").COLUMNS


def triggers(*more_labels: str) -> str:
    columns = [*COLUMNS, *more_labels]
    labels = ["brand", "category", *more_labels]
    texts = ["name", "options", *labels]

    def of(row: str, names: list[str]) -> str:
        return ", ".join(f"{row}.{name}" for name in names)

    # The brackets and quotes of JSON would send every row through the slow way of `search_split`.
    lists = "".join(
        f""", nullif(translate(NEW.{name}::text, '[]"', ''), '')""" for name in more_labels
    )
    return f"""
CREATE OR REPLACE FUNCTION product_words_are_added() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    PERFORM add_product_words(
        merchant_id, array_agg(concat_ws(' ', {", ".join(texts)}))
    ) FROM new_products GROUP BY merchant_id;
    RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION products_are_searchable() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    option_names text;
    option_values text;
    part int := CASE WHEN NEW.name LIKE '% % %' THEN 2 + NEW.id / 32 % 16 ELSE 1 END;
BEGIN
    IF jsonb_typeof(NEW.options) = 'object' AND NEW.options <> '{{}}' THEN
        SELECT string_agg(key, ' , '), string_agg(value, ' , ') INTO option_names, option_values
        FROM jsonb_each_text(NEW.options);
    END IF;
    NEW.search := array_to_tsvector(
        ARRAY['=' || NEW.merchant_id, '/' || part, 's:' || NEW.gtin]  -- even if empty, as in 0.4.0
        || search_description_terms(NEW.description) || search_name_terms(
            ARRAY[NEW.sku COLLATE "default", NEW.shop_sku, NEW.gtin],
            concat_ws(' , ', NEW.name, option_values),
            concat_ws(' , ', option_names, NEW.brand, NEW.category{lists})
        )
    );
    -- A statement trigger for updates would also run for every sale.
    IF TG_OP = 'UPDATE' AND (OLD.merchant_id, {of("OLD", texts)})
        IS DISTINCT FROM (NEW.merchant_id, {of("NEW", texts)})
    THEN
        PERFORM add_product_words(
            NEW.merchant_id, ARRAY[concat_ws(' ', {of("NEW", texts)})]
        );
    END IF;
    RETURN NEW;
END $$;

DROP TRIGGER changed_products_are_searchable ON orders_product;
CREATE TRIGGER changed_products_are_searchable
    BEFORE UPDATE OF {", ".join(columns)} ON orders_product FOR EACH ROW
    WHEN (NEW.search IS NULL OR ({of("OLD", columns)}) IS DISTINCT FROM ({of("NEW", columns)}))
    EXECUTE FUNCTION products_are_searchable();
"""  # noqa: S608


class Migration(migrations.Migration):
    dependencies = [("orders", "0216_queue_earlier_orders")]
    operations = [
        migrations.AddField(
            "product", "tags", models.JSONField(blank=True, db_default=[], default=list)
        ),
        migrations.RunSQL([triggers("tags")], [triggers()]),
    ]
