"""Index quantities and the shop's own SKU, collect each merchant's words, and do less per row.

Unicode normalisation takes about a microsecond for each character of a text that is not all ASCII.
A description's words are therefore made distinct, and only those that need it are normalised.
Loops replace subqueries, which take longer to start than a short text takes to process.
"""

from importlib import import_module

from django.db import migrations

previous = import_module("orders.migrations.0141_product_search")
CJK, SPACE, PUNCTUATION = previous.CJK, previous.SPACE, previous.PUNCTUATION
COLUMNS = [*previous.COLUMNS, "shop_sku"]
OLD, NEW = (", ".join(f"{row}.{column}" for column in COLUMNS) for row in ("OLD", "NEW"))

FUNCTIONS = rf"""
CREATE OR REPLACE FUNCTION search_split(t text) RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
    t := rtrim(replace(replace(replace(t, ', ', ' '), '. ', ' '), ' - ', ' '), '.');
    IF t !~ '[^a-z0-9 ]' THEN
        RETURN t;
    END IF;
    t := regexp_replace(regexp_replace(t, '[{SPACE}]', ' ', 'g'), '[{PUNCTUATION}]+', '-', 'g');
    IF t ~ '[^ ]-[^ ]' THEN
        t := t || ' ' || replace(regexp_replace(' ' || t || ' ', ' [^-]* ', ' ', 'g'), '-', '');
    END IF;
    t := replace(t, '-', ' ');
    IF octet_length(t) > length(t) AND t ~ '[{CJK}]' THEN
        t := regexp_replace(t, '[{CJK}]+', ' ', 'g') || ' ' || array_to_string(ARRAY(
            SELECT substr(run[1], place, 1) || ' ' || substr(run[1], place, 2)
            FROM regexp_matches(t, '[{CJK}]+', 'g') run, generate_series(1, length(run[1])) place
        ), ' ');
    END IF;
    RETURN t;
END $$;

CREATE OR REPLACE FUNCTION search_unaccented(t text) RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
    IF octet_length(t) = length(t) THEN
        RETURN t;
    END IF;
    t := regexp_replace(normalize(t, NFD), '[\u0300-\u036f]', '', 'g');
    IF t IS NOT NFC NORMALIZED THEN
        t := normalize(t, NFC);
    END IF;
    IF t ~ '[øłđðħ\u0131ŋŧə]' THEN
        t := translate(t, U&'øłđðħ\0131ŋŧə', 'olddhinte');
    END IF;
    RETURN replace(replace(replace(t, 'þ', 'th'), 'æ', 'ae'), 'œ', 'oe');
END $$;

-- The words between spaces, cut to 60 characters.
CREATE FUNCTION search_word_list(t text) RETURNS text[] LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
    RETURN array_remove(string_to_array(t, ' '), '')::varchar(60)[];
END $$;

CREATE OR REPLACE FUNCTION search_stems(mark text, t text) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
DECLARE
    words text[] := search_word_list(search_unaccented(search_split(
        regexp_replace(t, '[''\u2019]s\M', '', 'g')
    )));
    word text;
    stems text[] := '{{}}';
BEGIN
    FOREACH word IN ARRAY words LOOP
        stems := stems || (mark || coalesce((ts_lexize('pg_catalog.english_stem', word))[1], word));
    END LOOP;
    RETURN stems;
END $$;

CREATE OR REPLACE FUNCTION search_spellings(t text) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
DECLARE
    words text := search_split(t);
    written_out text := words;
BEGIN
    IF octet_length(words) > length(words) THEN
        written_out := search_unaccented(replace(replace(replace(replace(replace(
            words, 'ä', 'ae'), 'ö', 'oe'), 'ü', 'ue'), 'ø', 'oe'), 'å', 'aa'));
        words := search_unaccented(words) || ' ' || written_out;
    END IF;
    IF written_out ~ '[aou]e|aa' THEN
        words := words || ' ' || regexp_replace(written_out, '([aou])e|(a)a', '\1\2', 'g');
    END IF;
    RETURN search_word_list(words);
END $$;

-- "2,5 mg" is #, #2.5 and #2.5mg.
CREATE FUNCTION search_quantities(mark text, t text) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
DECLARE
    quantity text;
    digits text;
    terms text[] := ARRAY[mark || '#'];
BEGIN
    IF t !~ '[0-9]' THEN
        RETURN '{{}}';
    END IF;
    FOREACH quantity IN ARRAY (string_to_array(regexp_replace(
        replace(replace(t, ',', '.'), '|', '/'),
        '[0-9]+(?:\.[0-9]+)?[ \xa0\u202f-]?[a-z\xdf-\xf6\xf8-\u045f]*', '|\&|', 'g'
    ), '|')) LOOP
        CONTINUE WHEN ascii(quantity) NOT BETWEEN ascii('0') AND ascii('9');
        quantity := left(translate(quantity, U&' \00A0\202F-', ''), 60);
        digits := left(quantity, length(quantity) - length(ltrim(quantity, '0123456789.')));
        terms := terms || ARRAY[mark || '#' || digits, mark || '#' || quantity];
    END LOOP;
    RETURN terms;
END $$;

CREATE FUNCTION search_name_terms(codes text[], title text, labels text) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
DECLARE
    code text;
    terms text[];
BEGIN
    title := search_folded(title);
    labels := search_folded(labels);
    terms := search_quantities('n:', title) || search_quantities('l:', labels);
    FOREACH code IN ARRAY array_remove(codes, '') LOOP
        code := left(search_folded(code), 200);
        terms := terms || ('s:' || code);
        labels := labels || ' , ' || code;
    END LOOP;
    IF octet_length(labels) = length(labels) AND strpos(labels, '''') = 0 THEN
        labels := search_split(labels);  -- once, instead of in both functions
    END IF;
    RETURN terms || search_spellings(title || ' , ' || labels) || search_stems('l:', labels)
        -- "X-Large" is not large.
        || search_stems(
            'n:', regexp_replace(title, '\m([0-9]?x+(?=-)|extra)[ -](large|small)', '\1\2', 'g')
        );
END $$;

CREATE FUNCTION search_description_terms(t text) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
DECLARE
    plain text;
    other text;
BEGIN
    IF t = '' THEN
        RETURN '{{}}';
    END IF;
    t := lower(left(t, 5000) COLLATE "C");
    IF octet_length(t) = length(t) AND length(t) < 1000 THEN
        plain := t;
    ELSIF t ~ '[{CJK}]' THEN
        other := t;  -- pairs of characters span spaces
    ELSE
        SELECT string_agg(piece, ' ') FILTER (WHERE octet_length(piece) = length(piece)),
            string_agg(piece, ' ') FILTER (WHERE octet_length(piece) > length(piece))
        INTO plain, other
        FROM (
            SELECT DISTINCT unnest(string_to_array(replace(t, E'\n', ' '), ' ')) COLLATE "C"
        ) pieces(piece);
    END IF;
    RETURN search_quantities('d:', t) || search_stems('d:', plain)
        || search_stems('d:', search_folded(other));
END $$;

-- The distinct words of the texts, with their accents. Numbers and codes are never corrected.
CREATE FUNCTION search_vocabulary(texts text[]) RETURNS SETOF text
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
DECLARE
    pieces text := array_to_string(ARRAY(
        SELECT search_folded(piece) FROM (
            SELECT DISTINCT unnest(string_to_array(array_to_string(texts, ' '), ' '))
        ) list(piece) WHERE piece ~ '[^0-9]{{3}}'
    ), ' ');
BEGIN
    RETURN QUERY SELECT DISTINCT word FROM unnest(search_word_list(search_split(pieces))) word
        WHERE length(word) > 2 AND word !~ '[0-9]';
END $$;

-- The plan may be made while the table is empty, and must still use its index.
CREATE FUNCTION add_product_words(merchant text, texts text[]) RETURNS void
LANGUAGE plpgsql STRICT SET enable_seqscan = off SET jit = off AS $$
BEGIN
    INSERT INTO orders_productword (merchant_id, word, trigrams)
    SELECT merchant, candidate, array_to_tsvector(('=' || merchant) || ARRAY(
        SELECT substr(padded, generate_series(1, length(padded) - 2), 3)
        FROM concat('__', search_unaccented(candidate), '__') padded
    ))
    FROM search_vocabulary(texts) candidate
    WHERE (
        SELECT true FROM orders_productword
        WHERE merchant_id = merchant AND word = candidate LIMIT 1
    ) IS NULL;
END $$;

CREATE FUNCTION product_words_are_added() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    PERFORM add_product_words(
        merchant_id, array_agg(concat_ws(' ', name, options, brand, category))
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
            concat_ws(' , ', option_names, NEW.brand, NEW.category)
        )
    );
    -- A statement trigger for updates would also run for every sale.
    IF TG_OP = 'UPDATE' AND (OLD.merchant_id, OLD.name, OLD.options, OLD.brand, OLD.category)
        IS DISTINCT FROM (NEW.merchant_id, NEW.name, NEW.options, NEW.brand, NEW.category)
    THEN
        PERFORM add_product_words(
            NEW.merchant_id, ARRAY[concat_ws(' ', NEW.name, NEW.options, NEW.brand, NEW.category)]
        );
    END IF;
    RETURN NEW;
END $$;

DROP TRIGGER changed_products_are_searchable ON orders_product;
CREATE TRIGGER changed_products_are_searchable
    BEFORE UPDATE OF {", ".join(COLUMNS)} ON orders_product
    FOR EACH ROW WHEN (NEW.search IS NULL OR ({OLD}) IS DISTINCT FROM ({NEW}))
    EXECUTE FUNCTION products_are_searchable();
CREATE TRIGGER new_products_add_their_words AFTER INSERT ON orders_product
    REFERENCING NEW TABLE AS new_products
    FOR EACH STATEMENT EXECUTE FUNCTION product_words_are_added();
"""  # noqa: S608
DROP_FUNCTIONS = """
DROP TRIGGER new_products_add_their_words ON orders_product;
DROP FUNCTION product_words_are_added, add_product_words, search_vocabulary,
    search_description_terms, search_name_terms, search_quantities, search_word_list;
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0188_product_words")]
    operations = [
        migrations.RunSQL(
            [FUNCTIONS], [DROP_FUNCTIONS, previous.DROP_FUNCTIONS, previous.FUNCTIONS]
        )
    ]
