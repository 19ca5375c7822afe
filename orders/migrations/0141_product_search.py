"""Keep `Product.search` current in the database, with more of a product's text.

The vector keeps every term that `product_words` gives it, so the previous release still finds
products. `orders.stores.catalogue.search` describes the terms. Nothing here depends on the
database's locale.
"""

import re
import unicodedata

import django.contrib.postgres.indexes
from django.db import migrations

# Without those that Unicode 16 and 17 added, so that every Python creates the same function.
LATER = re.compile(
    r"[\u1c89\ua7cb-\ua7ce\ua7d2\ua7d4\ua7da\ua7dc\U00010d50-\U00010d65\U00016ea0-\U00016eb8]"
)
CAPITALS = "".join(
    letter
    for letter in map(chr, range(128, 0x20000))
    if letter.casefold() != letter
    and len(letter.casefold()) == 1
    and unicodedata.is_normalized("NFKD", letter)
    and not LATER.match(letter)
)
CJK = (
    r"\u3005\u3041-\u30fa\u30fc-\u30ff\u3400-\u9fff\uac00-\ud7a3\uf900-\ufaff\U00020000-\U0003ffff"
)
SPACE = r"\x09-\x0d\x1c-\x1f\x85\u1680\u2028\u2029@"
PUNCTUATION = (
    r"\x01-\x1f\x21-\x2f\x3a-\x40\x5b-\x60\x7b-\xa9\xab-\xb4\xb6-\xb9\xbb-\xbf\xd7\xf7\u02b0-\u02ff"
    r"\u2000-\u2bff\u3000-\u3004\u3008-\u3020\u30fb\ufe30-\ufe6f"
)
COLUMNS = [
    "merchant_id",
    "sku",
    "name",
    "options",
    "description",
    "category",
    "brand",
    "gtin",
    "search",
]
OLD, NEW = (", ".join(f"{row}.{column}" for column in COLUMNS) for row in ("OLD", "NEW"))

FUNCTIONS = rf"""
CREATE FUNCTION search_folded(t text) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS $$
DECLARE
    letter text;
BEGIN
    IF octet_length(t) = length(t) THEN
        RETURN lower(t COLLATE "C");
    END IF;
    t := translate(t, U&'\00B4\00AD\200B\200C\200D\2060\FEFF', '''');
    t := replace(replace(lower(normalize(t, NFKD) COLLATE "C"), 'ß', 'ss'), 'ẞ', 'ss');
    FOR letter IN SELECT DISTINCT m[1] FROM regexp_matches(t, '[{CAPITALS}]', 'g') m LOOP
        t := replace(t, letter, translate(letter, '{CAPITALS}', '{CAPITALS.casefold()}'));
    END LOOP;
    RETURN regexp_replace(normalize(t, NFC), '(?<=[{CJK}])[ \n\u30fb]+(?=[{CJK}])', '', 'g');
END $$;

-- Folded text as words between spaces: "t-shirt" is t, shirt and tshirt. Chinese, Japanese and
-- Korean become single characters and pairs.
CREATE FUNCTION search_split(t text) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
    t := regexp_replace(regexp_replace(t, '[{SPACE}]', ' ', 'g'), '[{PUNCTUATION}]+', '-', 'g');
    IF strpos(t, '-') > 0 THEN
        t := replace(t, '-', ' ') || ' ' || replace(array_to_string(ARRAY(
            SELECT piece FROM unnest(string_to_array(t, ' ')) piece WHERE piece LIKE '%_-_%'
        ), ' '), '-', '');
    END IF;
    IF octet_length(t) > length(t) AND t ~ '[{CJK}]' THEN
        t := regexp_replace(t, '[{CJK}]+', ' ', 'g') || ' ' || array_to_string(ARRAY(
            SELECT substr(run[1], place, 1) || ' ' || substr(run[1], place, 2)
            FROM regexp_matches(t, '[{CJK}]+', 'g') run, generate_series(1, length(run[1])) place
        ), ' ');
    END IF;
    RETURN t;
END $$;

CREATE FUNCTION search_unaccented(t text) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
    IF octet_length(t) = length(t) THEN
        RETURN t;
    END IF;
    t := normalize(regexp_replace(normalize(t, NFD), '[\u0300-\u036f]', '', 'g'), NFC);
    t := translate(t, U&'øłđðħ\0131ŋŧə', 'olddhinte');
    RETURN replace(replace(replace(t, 'þ', 'th'), 'æ', 'ae'), 'œ', 'oe');
END $$;

-- Stop words are kept: a shop sells cans, and size S.
CREATE FUNCTION search_stem(word text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
    SELECT coalesce((ts_lexize('pg_catalog.english_stem', left(word, 60)))[1], left(word, 60))
$$;

-- The "s" of "men's" is left out, because it is not a size.
CREATE FUNCTION search_stems(mark text, t text) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
    t := search_unaccented(search_split(regexp_replace(t, '[''\u2019]s\M', '', 'g')));
    RETURN ARRAY(
        SELECT mark || search_stem(word) FROM unnest(string_to_array(t, ' ')) word WHERE word <> ''
    );
END $$;

-- Müller is muller and mueller, and so is Mueller.
CREATE FUNCTION search_spellings(t text) RETURNS text[] LANGUAGE plpgsql IMMUTABLE STRICT AS $$
DECLARE
    words text := search_split(t);
    written_out text := search_unaccented(replace(replace(replace(replace(replace(
        words, 'ä', 'ae'), 'ö', 'oe'), 'ü', 'ue'), 'ø', 'oe'), 'å', 'aa'));
    shortened text := regexp_replace(written_out, '([aou])e|(a)a', '\1\2', 'g');
BEGIN
    words := concat_ws(' ', search_unaccented(words), written_out, shortened);
    RETURN ARRAY(
        SELECT left(word, 60) FROM unnest(string_to_array(words, ' ')) word WHERE word <> ''
    );
END $$;

CREATE FUNCTION products_are_searchable() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    option_names text;
    option_values text;
    title text;
    labels text;
BEGIN
    IF jsonb_typeof(NEW.options) = 'object' AND NEW.options <> '{{}}' THEN
        SELECT string_agg(key, ' , '), string_agg(value, ' , ') INTO option_names, option_values
        FROM jsonb_each_text(NEW.options);
    END IF;
    title := search_folded(concat_ws(' , ', NEW.name, option_values));
    labels := search_folded(
        concat_ws(' , ', NEW.sku, option_names, NEW.brand, NEW.category, NEW.gtin)
    );
    NEW.search := array_to_tsvector(
        ARRAY['=' || NEW.merchant_id, 's:' || search_folded(NEW.sku), 's:' || NEW.gtin]
        || search_spellings(title || ' , ' || labels)
        || search_stems('n:', title)
        || search_stems('l:', labels)
        || search_stems('d:', search_folded(left(NEW.description, 5000)))
    );
    RETURN NEW;
END $$;

CREATE TRIGGER new_products_are_searchable BEFORE INSERT ON orders_product
    FOR EACH ROW EXECUTE FUNCTION products_are_searchable();
CREATE TRIGGER changed_products_are_searchable
    BEFORE UPDATE OF {", ".join(COLUMNS)} ON orders_product
    FOR EACH ROW WHEN (NEW.search IS NULL OR ({OLD}) IS DISTINCT FROM ({NEW}))
    EXECUTE FUNCTION products_are_searchable();
"""  # noqa: S608
DROP_FUNCTIONS = """
DROP FUNCTION products_are_searchable CASCADE;
DROP FUNCTION search_spellings, search_stems, search_stem, search_unaccented, search_split,
    search_folded;
"""
INDEX = "products_by_words"
PENDING_KB = 512


class Migration(migrations.Migration):
    dependencies = [("orders", "0140_catalogue_details")]
    operations = [
        migrations.RunSQL([FUNCTIONS], [DROP_FUNCTIONS]),
        migrations.RunSQL(
            f"ALTER INDEX {INDEX} SET (gin_pending_list_limit = {PENDING_KB})",
            f"ALTER INDEX {INDEX} RESET (gin_pending_list_limit)",
            state_operations=[
                migrations.RemoveIndex(model_name="product", name=INDEX),
                migrations.AddIndex(
                    model_name="product",
                    index=django.contrib.postgres.indexes.GinIndex(
                        fields=["search"], gin_pending_list_limit=PENDING_KB, name=INDEX
                    ),
                ),
            ],
        ),
    ]
