

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

CREATE SCHEMA quorate;

COMMENT ON SCHEMA quorate IS 'The store of a quorate app. Back it up together with the other tables of the app.';

CREATE FUNCTION quorate.delete(of_key text, if_revision bigint, guard_key text, guard_token bigint, OUT refusal text) RETURNS text
    LANGUAGE plpgsql
    AS $$
  BEGIN
    PERFORM "quorate".lock();
    IF NOT EXISTS (SELECT FROM "quorate".entries WHERE key = of_key) THEN
      refusal := 'missing';
    ELSE
      refusal := "quorate".refusal(of_key, if_revision, guard_key, guard_token);
    END IF;
    IF refusal IS NOT NULL THEN RETURN; END IF;
    DELETE FROM "quorate".entries WHERE key = of_key;
    PERFORM "quorate".next_revision(of_key);
  END $$;

CREATE FUNCTION quorate.list(from_key text, to_key text, most bigint) RETURNS TABLE(store_revision bigint, key text, value bytea, revision bigint)
    LANGUAGE plpgsql
    AS $$
  #variable_conflict use_column
  BEGIN
    PERFORM "quorate".look();
    RETURN QUERY SELECT store.revision, entries.key, entries.value, entries.revision
      FROM "quorate".store LEFT JOIN LATERAL (
        SELECT * FROM "quorate".entries WHERE key >= from_key AND key < to_key ORDER BY key LIMIT most
      ) AS entries ON true ORDER BY entries.key;
  END $$;

CREATE FUNCTION quorate.lock(ended text DEFAULT NULL::text) RETURNS void
    LANGUAGE plpgsql
    AS $$
  DECLARE
    deleted text[];
    moment timestamptz;
  BEGIN
    PERFORM FROM "quorate".store FOR UPDATE;
    moment := clock_timestamp();
    WITH gone AS (DELETE FROM "quorate".sessions WHERE ends_at <= moment OR id = ended RETURNING id),
      of_gone AS (DELETE FROM "quorate".entries USING gone WHERE session = gone.id RETURNING key)
      SELECT array_agg(key) INTO deleted FROM of_gone;
    IF deleted IS NOT NULL THEN PERFORM "quorate".next_revision(VARIADIC deleted); END IF;
  END $$;

CREATE FUNCTION quorate.look(OUT revision bigint) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
  DECLARE moment timestamptz := clock_timestamp();
  BEGIN
    IF pg_is_in_recovery() THEN
      RAISE EXCEPTION 'it is a standby, which may be behind' USING ERRCODE = 'read_only_sql_transaction';
    END IF;
    IF EXISTS (SELECT FROM "quorate".sessions WHERE ends_at <= moment) THEN PERFORM "quorate".lock(); END IF;
    SELECT store.revision INTO revision FROM "quorate".store;
  END $$;

CREATE FUNCTION quorate.next_revision(VARIADIC changed text[]) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
  DECLARE latest bigint;
  BEGIN
    UPDATE "quorate".store SET revision = revision + 1 RETURNING revision INTO latest;
    PERFORM pg_notify('quorate', latest || ' ' || key) FROM unnest(changed) AS key;
    RETURN latest;
  END $$;

CREATE FUNCTION quorate.open_session(ttl_ms bigint, OUT id text) RETURNS text
    LANGUAGE sql
    AS $$
    INSERT INTO "quorate".sessions VALUES (gen_random_uuid(), clock_timestamp() + ttl_ms * interval '1 ms')
      RETURNING id;
  $$;

CREATE FUNCTION quorate.previous(from_key text, to_key text, before bigint) RETURNS TABLE(key text, value bytea, revision bigint)
    LANGUAGE plpgsql
    AS $$
  #variable_conflict use_column
  BEGIN
    PERFORM "quorate".look();
    RETURN QUERY SELECT key, value, revision FROM "quorate".entries
      WHERE key >= from_key AND key < to_key AND revision < before ORDER BY revision DESC LIMIT 1;
  END $$;

CREATE FUNCTION quorate.put(of_key text, new_value bytea, of_session text, if_revision bigint, guard_key text, guard_token bigint, OUT refusal text, OUT revision bigint) RETURNS record
    LANGUAGE plpgsql
    AS $$
  BEGIN
    PERFORM "quorate".lock();
    refusal := "quorate".refusal(of_key, if_revision, guard_key, guard_token);
    IF refusal IS NULL AND of_session IS NOT NULL
      AND NOT EXISTS (SELECT FROM "quorate".sessions WHERE id = of_session) THEN refusal := 'session-lost'; END IF;
    IF refusal IS NOT NULL THEN RETURN; END IF;
    revision := "quorate".next_revision(of_key);
    INSERT INTO "quorate".entries AS old VALUES (of_key, new_value, put.revision, of_session)
      ON CONFLICT (key) DO UPDATE SET value = excluded.value, revision = excluded.revision, session = excluded.session;
  END $$;

CREATE FUNCTION quorate.refusal(of_key text, if_revision bigint, guard_key text, guard_token bigint) RETURNS text
    LANGUAGE plpgsql
    AS $$
  DECLARE found_revision bigint := coalesce((SELECT revision FROM "quorate".entries WHERE key = of_key), 0);
  BEGIN
    IF guard_key IS NOT NULL
      AND NOT EXISTS (SELECT FROM "quorate".entries WHERE key = guard_key AND revision = guard_token)
      THEN RETURN 'not-held'; END IF;
    IF if_revision <> found_revision THEN RETURN 'conflict'; END IF;
    RETURN NULL;
  END $$;

CREATE FUNCTION quorate.renew_session(of_id text, ttl_ms bigint, OUT is_alive boolean) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
  BEGIN
    UPDATE "quorate".sessions SET ends_at = clock_timestamp() + ttl_ms * interval '1 ms'
      WHERE id = of_id AND ends_at > clock_timestamp();
    is_alive := FOUND;
  END $$;

SET default_tablespace = '';

SET default_table_access_method = heap;

CREATE TABLE public.quorate_formats (
    name character varying(128) NOT NULL,
    format integer NOT NULL
);

CREATE TABLE public.quorate_jobs_children (
    family text NOT NULL COLLATE pg_catalog."C",
    place integer NOT NULL,
    state character varying(7),
    outcome text
);

CREATE TABLE public.quorate_jobs_jobs (
    seq bigint NOT NULL,
    added_at bigint NOT NULL,
    moment bigint NOT NULL,
    run_at bigint,
    finished_at bigint,
    attempts integer DEFAULT 0 NOT NULL,
    token integer DEFAULT 0 NOT NULL,
    children integer NOT NULL,
    tier integer NOT NULL,
    stage smallint NOT NULL,
    standing smallint DEFAULT 0 NOT NULL,
    priority smallint NOT NULL,
    queue text NOT NULL COLLATE pg_catalog."C",
    path text NOT NULL COLLATE pg_catalog."C",
    job_key text COLLATE pg_catalog."C",
    line text COLLATE pg_catalog."C",
    claim text COLLATE pg_catalog."C",
    family text COLLATE pg_catalog."C",
    parent text,
    input text NOT NULL,
    meta text NOT NULL,
    progress text,
    checkpoint text,
    outcome text
)
WITH (autovacuum_vacuum_scale_factor='0.02');

ALTER TABLE public.quorate_jobs_jobs ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_jobs_jobs_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE public.quorate_jobs_notes (
    seq bigint NOT NULL,
    queue text NOT NULL COLLATE pg_catalog."C",
    line text COLLATE pg_catalog."C",
    path text COLLATE pg_catalog."C",
    moment bigint NOT NULL
);

ALTER TABLE public.quorate_jobs_notes ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_jobs_notes_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE public.quorate_jobs_queues (
    queue text NOT NULL COLLATE pg_catalog."C",
    paused smallint DEFAULT 0 NOT NULL
);

CREATE TABLE public.quorate_jobs_rates (
    line text NOT NULL COLLATE pg_catalog."C",
    queue text NOT NULL COLLATE pg_catalog."C",
    full_at double precision NOT NULL
);

CREATE TABLE public.quorate_jobs_schedules (
    queue text NOT NULL COLLATE pg_catalog."C",
    name text NOT NULL COLLATE pg_catalog."C",
    body text NOT NULL
);

CREATE TABLE public.quorate_jobs_sizes (
    seq bigint NOT NULL,
    queue text NOT NULL COLLATE pg_catalog."C",
    amount bigint NOT NULL
);

ALTER TABLE public.quorate_jobs_sizes ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_jobs_sizes_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE public.quorate_rate_limits (
    id character varying(128) NOT NULL,
    full_at bigint NOT NULL,
    debt bigint DEFAULT 0 NOT NULL
);

CREATE TABLE public.quorate_stream_entries (
    path text NOT NULL COLLATE pg_catalog."C",
    revision bigint NOT NULL,
    owner text COLLATE pg_catalog."C",
    base64 text NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.02');

CREATE TABLE public.quorate_stream_head (
    id integer NOT NULL,
    revision bigint NOT NULL
);

CREATE TABLE public.quorate_stream_partitions (
    part text NOT NULL COLLATE pg_catalog."C",
    start_at bigint DEFAULT 0 NOT NULL,
    end_at bigint DEFAULT 0 NOT NULL,
    bytes bigint DEFAULT 0 NOT NULL,
    last_at bigint DEFAULT 0 NOT NULL
);

CREATE TABLE public.quorate_stream_pending (
    seq bigint NOT NULL,
    appended_at bigint NOT NULL,
    version bigint,
    bytes integer NOT NULL,
    part text NOT NULL COLLATE pg_catalog."C",
    id text NOT NULL COLLATE pg_catalog."C",
    record_key text COLLATE pg_catalog."C",
    line text COLLATE pg_catalog."C",
    headers text NOT NULL,
    data text NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.02');

ALTER TABLE public.quorate_stream_pending ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_stream_pending_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE public.quorate_stream_positions (
    name character varying(128) NOT NULL,
    owner character varying(128) NOT NULL,
    place bigint NOT NULL,
    seek character varying(128) NOT NULL,
    death text
);

CREATE TABLE public.quorate_stream_records (
    place bigint NOT NULL,
    appended_at bigint NOT NULL,
    version bigint,
    bytes integer NOT NULL,
    part text NOT NULL COLLATE pg_catalog."C",
    id text NOT NULL COLLATE pg_catalog."C",
    record_key text COLLATE pg_catalog."C",
    line text COLLATE pg_catalog."C",
    headers text NOT NULL,
    data text NOT NULL
);

CREATE TABLE public.quorate_stream_sessions (
    id text NOT NULL COLLATE pg_catalog."C",
    ends_at bigint NOT NULL
);

CREATE TABLE public.quorate_stream_streams (
    name text NOT NULL COLLATE pg_catalog."C",
    id text NOT NULL COLLATE pg_catalog."C",
    parts integer NOT NULL,
    hash text NOT NULL COLLATE pg_catalog."C",
    versioned smallint NOT NULL,
    max_bytes bigint,
    max_age_ms bigint
);

CREATE TABLE public.quorate_stream_versions (
    path text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);

CREATE TABLE public.quorate_transactions (
    id character varying(128) NOT NULL,
    name character varying(128) NOT NULL,
    state character varying(10) NOT NULL,
    token bigint NOT NULL,
    owner character varying(128),
    input text NOT NULL,
    output text,
    attempts integer NOT NULL,
    problem text,
    began bigint NOT NULL,
    due bigint NOT NULL
);

CREATE TABLE public.quorate_transactions_steps (
    transaction_id character varying(128) NOT NULL,
    step character varying(128) NOT NULL,
    value text NOT NULL
);

CREATE TABLE quorate.entries (
    key text NOT NULL COLLATE pg_catalog."C",
    value bytea NOT NULL,
    revision bigint NOT NULL,
    session text
);

CREATE TABLE quorate.sessions (
    id text NOT NULL,
    ends_at timestamp with time zone NOT NULL
);

CREATE TABLE quorate.store (
    format integer NOT NULL,
    revision bigint NOT NULL
);

ALTER TABLE ONLY quorate.store REPLICA IDENTITY FULL;

COMMENT ON TABLE quorate.store IS 'quorate store 446f83f6-1e5b-497c-8b7d-2636c4fee4d9';

INSERT INTO public.quorate_formats VALUES ('quorate_jobs_queues', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_schedules', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_rates', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_sizes', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_notes', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_children', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_jobs_jobs', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_head', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_sessions', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_entries', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_positions', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_streams', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_partitions', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_versions', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_pending', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_stream_records', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_transactions', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_transactions_steps', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_rate_limits', 1);

INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (1, 1799057008449, 1799057008449, 1799057008449, NULL, 0, 0, 0, 0, 0, 0, 0, 'index', 'index/be2466ce9fc39ec93eba-0', 'post', 'index/post', NULL, NULL, NULL, '"replaced 1"', '{"ifWaiting":"replace","maxDelayMs":1}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (2, 1799057008630, 1799057008630, 1799057008630, NULL, 0, 0, 0, 0, 0, 0, 0, 'index', 'index/be2466ce9fc39ec93eba-1', 'page', 'index/page', NULL, NULL, NULL, '"kept 1"', '{"ifWaiting":"keep"}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (3, 1799057009067, 1799057009067, 1799057009067, NULL, 0, 0, 0, 0, 0, 0, 0, 'index', 'index/be2466ce9fc39ec93eba-2', 'post', 'index/post', NULL, NULL, NULL, '"replaced 2"', '{"ifWaiting":"replace","maxDelayMs":1}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (4, 1799057009205, 1799057009205, 1799057009205, NULL, 0, 0, 0, 0, 0, 0, 0, 'index', 'index/be2466ce9fc39ec93eba-3', 'page', 'index/page', NULL, NULL, NULL, '"kept 2"', '{"ifWaiting":"keep"}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (5, 1799057009338, 1799057009338, 1799057009339, NULL, 0, 0, 0, 0, 0, 0, 0, 'index', 'index/be2466ce9fc39ec93eba-4', 'post', 'index/post', NULL, NULL, NULL, '"replaced 3"', '{"ifWaiting":"replace","maxDelayMs":1}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (6, 1799057009407, 1799057009407, 1799057009407, NULL, 0, 0, 0, 0, 0, 0, 0, 'index', 'index/be2466ce9fc39ec93eba-5', 'page', 'index/page', NULL, NULL, NULL, '"kept 3"', '{"ifWaiting":"keep"}', NULL, NULL, NULL);

INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (1, 'index', 'index/post', NULL, 0);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (2, 'index', 'index/post', 'index/be2466ce9fc39ec93eba-0', -65536);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (3, 'index', 'index/page', NULL, 0);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (4, 'index', 'index/page', 'index/be2466ce9fc39ec93eba-1', -65536);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (5, 'index', 'index/post', NULL, 0);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (6, 'index', 'index/post', 'index/be2466ce9fc39ec93eba-2', -65536);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (7, 'index', 'index/page', NULL, 0);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (8, 'index', 'index/page', 'index/be2466ce9fc39ec93eba-3', -65536);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (9, 'index', 'index/post', NULL, 0);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (10, 'index', 'index/post', 'index/be2466ce9fc39ec93eba-4', -65536);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (11, 'index', 'index/page', NULL, 0);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (12, 'index', 'index/page', 'index/be2466ce9fc39ec93eba-5', -65536);

INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (1, 'index', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (2, 'index', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (3, 'index', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (4, 'index', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (5, 'index', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (6, 'index', 1);

INSERT INTO public.quorate_stream_entries VALUES ('shards/stream.7a90d60a753e954c2972-0.billing/layout', 1799057009872862, NULL, 'eyJjb3VudCI6MSwiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO public.quorate_stream_entries VALUES ('shards/stream.7a90d60a753e954c2972-1.sender/layout', 1799057009872863, NULL, 'eyJjb3VudCI6MSwiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/7a90d60a753e954c2972-1/positions/sender/0', 1799057012002704, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTcwMTA3MTc0NTAiLCJvZmZzZXQiOjMsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJsYXN0XCI6e1wib2Zmc2V0XCI6MixcInByaW50XCI6MjYxMTg4MDQ1MX19Iiwic2VlayI6bnVsbH0=');
INSERT INTO public.quorate_stream_entries VALUES ('stream/7a90d60a753e954c2972-0/positions/billing/0', 1799057013598967, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTcwMTA3MTc0NDkiLCJvZmZzZXQiOjEsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJzdHVja1wiOntcInJlY29yZFwiOntcInBhcnRpdGlvblwiOjAsXCJvZmZzZXRcIjoxLFwiaWRcIjpcImJhZFwiLFwia2V5XCI6XCJhbm5cIixcInNpbmNlXCI6MTc5OTA1Njk1MTQ0OCxcImNhblNraXBcIjp0cnVlLFwiYXR0ZW1wdHNcIjozLFwiZXJyb3JcIjpcIm5vIHRheCBudW1iZXJcIn19LFwibGFzdFwiOntcIm9mZnNldFwiOjAsXCJwcmludFwiOjE2MTQzOTgxOTh9fSIsInNlZWsiOm51bGx9');
INSERT INTO public.quorate_stream_entries VALUES ('stream/7a90d60a753e954c2972-1/groups/sender', 1799057014276914, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fSwicmVxdWVzdHMiOnsicmVwbGF5LWRlYWQiOnsidHlwZSI6InJlcGxheS1kZWFkIiwiaWQiOiIyNTEzNGVjYTM4NzY2Mzg2ZDMyZC0yIiwiZGVhZExldHRlclN0cmVhbUlkIjoiN2E5MGQ2MGE3NTNlOTU0YzI5NzItNSIsInVudGlsT2Zmc2V0IjozLCJvbmx5T2Zmc2V0IjoxfX19');
INSERT INTO public.quorate_stream_entries VALUES ('stream/7a90d60a753e954c2972-5/groups/sender', 1799057014591417, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fX0=');
INSERT INTO public.quorate_stream_entries VALUES ('shards/stream.7a90d60a753e954c2972-5.sender/layout', 1799057014613743, NULL, 'eyJjb3VudCI6MSwiaGFzaCI6Im11cm11cjMifQ==');
INSERT INTO public.quorate_stream_entries VALUES ('stream/7a90d60a753e954c2972-5/positions/sender/0', 1799057015062653, NULL, 'eyJ0b2tlbiI6IjE3OTkwNTcwMTQ3NTA0MTEiLCJvZmZzZXQiOjMsImlzQ29weSI6ZmFsc2UsIm5vdGUiOiJ7XCJsYXN0XCI6e1wib2Zmc2V0XCI6MixcInByaW50XCI6MTk3MTY1NTI4OX19Iiwic2VlayI6bnVsbH0=');
INSERT INTO public.quorate_stream_entries VALUES ('stream/7a90d60a753e954c2972-0/groups/billing', 1799057015733627, NULL, 'eyJpc1BhdXNlZCI6ZmFsc2UsInNlZWtzIjp7fSwicmVxdWVzdHMiOnsiMCI6eyJ0eXBlIjoic2tpcCIsInBhcnRpdGlvbiI6MCwib2Zmc2V0IjoxLCJzaW5jZSI6MTc5OTA1Njk1MTQ0OH19fQ==');

INSERT INTO public.quorate_stream_head VALUES (1, 1799057015733627);

INSERT INTO public.quorate_stream_partitions VALUES ('7a90d60a753e954c2972-0/0', 0, 3, 133, 1799057009250);
INSERT INTO public.quorate_stream_partitions VALUES ('7a90d60a753e954c2972-1/0', 0, 3, 143, 1799057009265);
INSERT INTO public.quorate_stream_partitions VALUES ('7a90d60a753e954c2972-4/0', 0, 3, 135, 1799057010078);
INSERT INTO public.quorate_stream_partitions VALUES ('7a90d60a753e954c2972-5/0', 3, 5, 442, 1799057014992);
INSERT INTO public.quorate_stream_partitions VALUES ('7a90d60a753e954c2972-2/0', 2, 4, 86, 1799057020934);

INSERT INTO public.quorate_stream_records VALUES (0, 1799057009250, NULL, 45, '7a90d60a753e954c2972-0/0', 'good', 'ann', '7a90d60a753e954c2972-0/0/g16gr8qf.516xg4.1m7oopa', '{}', '"good"');
INSERT INTO public.quorate_stream_records VALUES (1, 1799057009250, NULL, 43, '7a90d60a753e954c2972-0/0', 'bad', 'ann', '7a90d60a753e954c2972-0/0/g108hynf.12k7dg5.fyvz63', '{}', '"bad"');
INSERT INTO public.quorate_stream_records VALUES (2, 1799057009250, NULL, 45, '7a90d60a753e954c2972-0/0', 'next', 'ann', '7a90d60a753e954c2972-0/0/g191g94n.1o94qr3.1kkv2k7', '{}', '"next"');
INSERT INTO public.quorate_stream_records VALUES (0, 1799057009265, NULL, 47, '7a90d60a753e954c2972-1/0', 'first', 'ann', '7a90d60a753e954c2972-1/0/gkz2mws.1kmxrti.1apk1gd', '{}', '"first"');
INSERT INTO public.quorate_stream_records VALUES (1, 1799057009265, NULL, 49, '7a90d60a753e954c2972-1/0', 'second', 'ann', '7a90d60a753e954c2972-1/0/gcwzq5a.1xa0pv4.1t9q593', '{}', '"second"');
INSERT INTO public.quorate_stream_records VALUES (2, 1799057009265, NULL, 47, '7a90d60a753e954c2972-1/0', 'third', 'ann', '7a90d60a753e954c2972-1/0/gdxmk3o.1wqam9o.1wl3ioh', '{}', '"third"');
INSERT INTO public.quorate_stream_records VALUES (0, 1799057009316, NULL, 43, '7a90d60a753e954c2972-2/0', 'sale-1', 'ann', '7a90d60a753e954c2972-2/0/grb12zx.hw8iys.1f4cylc', '{}', '10');
INSERT INTO public.quorate_stream_records VALUES (1, 1799057009316, NULL, 57, '7a90d60a753e954c2972-2/0', 'sale-2', NULL, '7a90d60a753e954c2972-2/0/g1wp5atp.1jb2en8.wuk1ce', '{}', '{"text":"größer"}');
INSERT INTO public.quorate_stream_records VALUES (2, 1799057009559, NULL, 43, '7a90d60a753e954c2972-2/0', 'sale-3', 'bob', '7a90d60a753e954c2972-2/0/g1p6mxhr.b002yf.wihy5g', '{}', '30');
INSERT INTO public.quorate_stream_records VALUES (0, 1799057009985, 1, 45, '7a90d60a753e954c2972-4/0', 'deposit-1', 'ann', '7a90d60a753e954c2972-4/0/kann', '{}', '1');
INSERT INTO public.quorate_stream_records VALUES (1, 1799057010043, 2, 45, '7a90d60a753e954c2972-4/0', 'deposit-2', 'ann', '7a90d60a753e954c2972-4/0/kann', '{}', '2');
INSERT INTO public.quorate_stream_records VALUES (2, 1799057010078, 3, 45, '7a90d60a753e954c2972-4/0', 'deposit-3', 'ann', '7a90d60a753e954c2972-4/0/kann', '{}', '3');
INSERT INTO public.quorate_stream_records VALUES (3, 1799057014973, NULL, 221, '7a90d60a753e954c2972-5/0', '7a90d60a753e954c2972-5:0.0:', 'ann', NULL, '{"quorate-dead":"{\"attempts\":1,\"error\":\"no address\",\"deadAt\":1799057011646,\"id\":\"first\",\"partition\":0,\"offset\":0,\"time\":1799057009265,\"version\":null}"}', '"first"');
INSERT INTO public.quorate_stream_records VALUES (4, 1799057014992, NULL, 221, '7a90d60a753e954c2972-5/0', '7a90d60a753e954c2972-5:0.2:', 'ann', NULL, '{"quorate-dead":"{\"attempts\":1,\"error\":\"no address\",\"deadAt\":1799057011724,\"id\":\"third\",\"partition\":0,\"offset\":2,\"time\":1799057009265,\"version\":null}"}', '"third"');
INSERT INTO public.quorate_stream_records VALUES (0, 1799057011646, NULL, 0, '7a90d60a753e954c2972-5/0', '7a90d60a753e954c2972-1:0.0:', NULL, NULL, '', '');
INSERT INTO public.quorate_stream_records VALUES (1, 1799057011686, NULL, 0, '7a90d60a753e954c2972-5/0', '7a90d60a753e954c2972-1:0.1:', NULL, NULL, '', '');
INSERT INTO public.quorate_stream_records VALUES (2, 1799057011724, NULL, 0, '7a90d60a753e954c2972-5/0', '7a90d60a753e954c2972-1:0.2:', NULL, NULL, '', '');
INSERT INTO public.quorate_stream_records VALUES (3, 1799057020934, NULL, 43, '7a90d60a753e954c2972-2/0', 'sale-4', 'ann', '7a90d60a753e954c2972-2/0/gvhvz8j.1tg65r9.wsme5p', '{}', '40');

INSERT INTO public.quorate_stream_streams VALUES ('invoices', '7a90d60a753e954c2972-0', 1, 'murmur3', 0, 1000000000, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('mails', '7a90d60a753e954c2972-1', 1, 'murmur3', 0, 1000000000, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('sales', '7a90d60a753e954c2972-2', 1, 'murmur3', 0, 1000000000, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('accounts', '7a90d60a753e954c2972-4', 1, 'murmur3', 1, 1000000000, NULL);
INSERT INTO public.quorate_stream_streams VALUES ('mails.sender.dead', '7a90d60a753e954c2972-5', 1, 'murmur3', 0, NULL, NULL);

INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-2/0/tstart', 2);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-2/0/tremembered', 2);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-2/0/ttime', 1799057009316);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-2/0/tcount', 2);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-2/0/tevicted', -1);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-2/0/grb12zx.hw8iys.1f4cylc', 1799057009316);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-2/0/q0000000000000000/grb12zx.hw8iys.1f4cylc', 1799057009316);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-2/0/g1wp5atp.1jb2en8.wuk1ce', 1799057009316);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-2/0/q0000000000000001/g1wp5atp.1jb2en8.wuk1ce', 1799057009316);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-4/0/rdeposit-1', 1);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-4/0/rdeposit-2', 2);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-4/0/kann', 3);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-4/0/rdeposit-3', 3);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-5/0/tstart', 3);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-5/0/tremembered', 3);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-5/0/ttime', 1799057011724);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-5/0/tcount', 0);
INSERT INTO public.quorate_stream_versions VALUES ('7a90d60a753e954c2972-5/0/tevicted', -1);

INSERT INTO public.quorate_transactions VALUES ('delivery', 'delivery', 'open', 1, NULL, '{}', NULL, 0, NULL, 1799057008571, 2799057008686);
INSERT INTO public.quorate_transactions VALUES ('payment', 'payment', 'aborted', 1, NULL, '{}', '{"error":{"step":"charge","code":"failed","message":"the connection broke","outcome":"unknown"},"isUnknown":true}', 0, NULL, 1799057008815, -1799057009353);
INSERT INTO public.quorate_transactions VALUES ('rental', 'rental', 'committing', 1, NULL, '{"value":1}', NULL, 1, 'confirming hold fails: refused', 1799057009565, 1799057052284);
INSERT INTO public.quorate_transactions VALUES ('membership', 'membership', 'committing', 1, NULL, '{"value":1}', NULL, 0, NULL, 1799057009474, 4952657010108);
INSERT INTO public.quorate_transactions VALUES ('closed', 'refund', 'committing', 4, NULL, '{"value":null}', NULL, 1, 'the transaction can no longer abort, but its function threw: the bank is closed', 1799057008556, 1799057042474);
INSERT INTO public.quorate_transactions VALUES ('waiting', 'auction', 'open', 2, NULL, '{}', NULL, 0, NULL, 1799057009453, 2299057009518);
INSERT INTO public.quorate_transactions VALUES ('finished', 'auction', 'committed', 3, NULL, '{}', '{"value":[null,"bid 10","bid 20","end sold","question 1","question 2","question 3"]}', 0, NULL, 1799057011424, -1799057012419);

INSERT INTO public.quorate_transactions_steps VALUES ('delivery', '~run trace', '00-0123456789abcdef0123456789abcdef-0123456789abcdef-01');
INSERT INTO public.quorate_transactions_steps VALUES ('delivery', '~begin go (event)', '{"claim":1,"duties":[],"wait":{"type":"event","name":"go","untilAgeMs":null},"sagaTimeoutMs":1000000000000}');
INSERT INTO public.quorate_transactions_steps VALUES ('payment', '~begin charge', '{"claim":1,"duties":[],"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('delivery', '~pause 1', '{"attempts":0,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('payment', 'charge', '{"error":{"step":"charge","code":"failed","message":"the connection broke","outcome":"unknown","thrown":{"classes":[],"data":{"name":"Error","message":"the connection broke"}}},"hadEffect":true,"effect":"possible","order":1,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~begin inbox (select)', '{"claim":1,"duties":[],"wait":{"type":"event","name":"inbox","untilAgeMs":13,"events":["bid"]},"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~begin ~listen bid', '{"wait":{"type":"event","name":"bid","untilAgeMs":null}}');
INSERT INTO public.quorate_transactions_steps VALUES ('membership', '~begin charge', '{"claim":1,"duties":["pivot"],"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('rental', '~begin hold', '{"claim":1,"duties":["confirm","cancel"],"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('membership', 'charge', '{"order":1,"claim":1,"duties":["pivot"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('membership', '~begin go (event)', '{"claim":1,"duties":[],"wait":{"type":"event","name":"go","untilAgeMs":null}}');
INSERT INTO public.quorate_transactions_steps VALUES ('rental', 'hold', '{"order":1,"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', 'inbox (select)', '{"value":[],"order":1,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~begin open', '{"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('rental', '~pause 1', '{"attempts":1,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('rental', '~continues', '');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', 'open', '{"order":2,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~begin inbox (select) ~2', '{"claim":1,"duties":[],"wait":{"type":"event","name":"inbox","untilAgeMs":500000000000,"events":["bid","end"]}}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~begin ~listen end', '{"wait":{"type":"event","name":"end","untilAgeMs":null}}');
INSERT INTO public.quorate_transactions_steps VALUES ('membership', '~pause 1', '{"attempts":0,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~event bid', '{"ageMs":533,"result":"{\"value\":10}","id":"bid-10"}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', '~event paid', '{"ageMs":222,"result":"{\"value\":7}","id":"payment-7"}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', '~run', '{"number":2,"firstToken":3,"input":"{\"value\":\"withdrawn by ann\"}","received":["withdrawn ~value {\"value\":\"by ann\"}"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', '~pause 3', '{"attempts":0,"steps":[],"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', '~begin ~listen withdrawn', '{"wait":{"type":"event","name":"withdrawn","untilAgeMs":null}}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', 'inbox (select) ~2', '{"value":[["bid",1]],"order":3,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~begin inbox (select) ~3', '{"claim":1,"duties":[],"wait":{"type":"event","name":"inbox","untilAgeMs":500000000000,"events":["bid","end"]}}');
INSERT INTO public.quorate_transactions_steps VALUES ('membership', '~abort', '"the member has left"');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~event question', '{"ageMs":978,"sequence":1,"result":"{\"value\":1}","id":"question-1"}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', '~begin inbox (close) ~2.1', '{"claim":4,"duties":[],"wait":{"type":"event","name":"inbox","untilAgeMs":1932,"events":[]}}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', '~event paid ~2', '{"ageMs":9007199254740991,"isLast":true,"slot":2}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', '~event withdrawn', '{"ageMs":9007199254740991,"isLast":true}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~event question ~2', '{"ageMs":1304,"sequence":2,"result":"{\"value\":2}","id":"question-2","slot":2}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~event question ~3', '{"ageMs":1304,"sequence":3,"isBatched":true,"result":"{\"value\":3}","id":"question-3","slot":3}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~pause 1', '{"attempts":0,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', 'inbox (close) ~2.1', '{"value":[["paid",1]],"order":1,"claim":4,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', '~begin announce ~2.1', '{"claim":4,"duties":["pivot"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', 'announce ~2.1', '{"order":2,"claim":4,"duties":["pivot"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', '~begin refund ~2.1', '{"claim":4,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('closed', '~pause 4', '{"attempts":1,"steps":[["refund ~2.1",{"attempts":1,"effect":"possible"}]]}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~event bid ~2', '{"ageMs":1828,"sequence":4,"result":"{\"value\":20}","id":"bid-20","slot":2}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', 'inbox (select) ~3', '{"value":[["bid",2]],"order":4,"claim":2,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~begin inbox (select) ~4', '{"claim":2,"duties":[],"wait":{"type":"event","name":"inbox","untilAgeMs":500000000000,"events":["bid","end"]}}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~begin inbox (select)', '{"claim":1,"duties":[],"wait":{"type":"event","name":"inbox","untilAgeMs":4,"events":["bid"]},"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~begin ~listen bid', '{"wait":{"type":"event","name":"bid","untilAgeMs":null}}');
INSERT INTO public.quorate_transactions_steps VALUES ('waiting', '~pause 2', '{"attempts":0,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', 'inbox (select)', '{"value":[],"order":1,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~begin open', '{"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', 'open', '{"order":2,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~begin inbox (select) ~2', '{"claim":1,"duties":[],"wait":{"type":"event","name":"inbox","untilAgeMs":500000000000,"events":["bid","end"]}}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~begin ~listen end', '{"wait":{"type":"event","name":"end","untilAgeMs":null}}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~event bid', '{"ageMs":82,"result":"{\"value\":10}","id":"bid-10"}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', 'inbox (select) ~2', '{"value":[["bid",1]],"order":3,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~begin inbox (select) ~3', '{"claim":1,"duties":[],"wait":{"type":"event","name":"inbox","untilAgeMs":500000000000,"events":["bid","end"]}}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~event question', '{"ageMs":254,"sequence":1,"result":"{\"value\":1}","id":"question-1"}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~pause 1', '{"attempts":0,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~event question ~2', '{"ageMs":390,"sequence":2,"result":"{\"value\":2}","id":"question-2","slot":2}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~event question ~3', '{"ageMs":390,"sequence":3,"isBatched":true,"result":"{\"value\":3}","id":"question-3","slot":3}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~event bid ~2', '{"ageMs":562,"sequence":4,"result":"{\"value\":20}","id":"bid-20","slot":2}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', 'inbox (select) ~3', '{"value":[["bid",2]],"order":4,"claim":2,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~begin inbox (select) ~4', '{"claim":2,"duties":[],"wait":{"type":"event","name":"inbox","untilAgeMs":500000000000,"events":["bid","end"]}}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~event end', '{"ageMs":670,"sequence":5,"result":"{\"value\":\"sold\"}"}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~pause 2', '{"attempts":0,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', 'inbox (select) ~4', '{"value":[["end",1]],"order":5,"claim":3,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~begin inbox (close)', '{"claim":3,"duties":[],"wait":{"type":"event","name":"inbox","untilAgeMs":866,"events":[]}}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~event bid ~3', '{"ageMs":9007199254740991,"isLast":true,"slot":3}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~event end ~2', '{"ageMs":9007199254740991,"isLast":true,"slot":2}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', '~event question ~4', '{"ageMs":9007199254740991,"isLast":true,"slot":4}');
INSERT INTO public.quorate_transactions_steps VALUES ('finished', 'inbox (close)', '{"value":[["question",1],["question",2],["question",3]],"order":6,"claim":3,"duties":[]}');

INSERT INTO quorate.entries VALUES ('idempotency/expiry/0002799057008552-085150a454ed5c50a377f915263ddc6e', '\x', 1799057008572294, NULL);
INSERT INTO quorate.entries VALUES ('idempotency/keys/085150a454ed5c50a377f915263ddc6e', '\x87a6666f726d617401a46e616d65be5b2273686f70222c22706179222c22616e6e222c226f726465722d37225da8696e70757453756dce49662d3da5636c61696dd9206637636336326230623139626563323530613930343861653532623731396162a9657870697265734174cf0000028bb4cc77a8aa616c697665556e74696ccf000001a2e027a240a8726573706f6e736585a4636f6465ab756e617661696c61626c65a76d657373616765d95a6f6e6c7920612073657276657220776974682070617273654f75747075743a2027736572766572272063616e207265706c6179207468697320726573706f6e73653b2072657472792077697468207468652073616d65206b6579a76f7574636f6d65a7756e6b6e6f776ea764657461696c7391a9756e646566696e6564a670617273656482a66f757470757493a66f626a65637492a56575726f73cb400400000000000092a3706466c40200ffa7627566666572739192a66f7574707574a3706466', 1799057008572296, NULL);
INSERT INTO quorate.entries VALUES ('settings/shop/current', '\x7b2276657273696f6e223a312c2276616c7565223a7b227072696365223a332c2273616c74223a2236663066303564382d356464382d343538352d623832372d663536626433656361343264227d2c226368616e6765644174223a313739393035373030393135342c226e6f7465223a22227d', 1799057008572297, NULL);

INSERT INTO quorate.sessions VALUES ('gap [1799057007957832,1799057008572293) 1799057007.647446 16385', '2028-01-04 10:03:28.569506+00');

INSERT INTO quorate.store VALUES (1, 1799057008572297);

SELECT pg_catalog.setval('public.quorate_jobs_jobs_seq_seq', 6, true);

SELECT pg_catalog.setval('public.quorate_jobs_notes_seq_seq', 12, true);

SELECT pg_catalog.setval('public.quorate_jobs_sizes_seq_seq', 6, true);

SELECT pg_catalog.setval('public.quorate_stream_pending_seq_seq', 1, false);

ALTER TABLE ONLY public.quorate_formats
    ADD CONSTRAINT quorate_formats_pkey PRIMARY KEY (name);

ALTER TABLE ONLY public.quorate_jobs_children
    ADD CONSTRAINT quorate_jobs_children_pkey PRIMARY KEY (family, place);

ALTER TABLE ONLY public.quorate_jobs_jobs
    ADD CONSTRAINT quorate_jobs_jobs_path_key UNIQUE (path);

ALTER TABLE ONLY public.quorate_jobs_jobs
    ADD CONSTRAINT quorate_jobs_jobs_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY public.quorate_jobs_notes
    ADD CONSTRAINT quorate_jobs_notes_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY public.quorate_jobs_queues
    ADD CONSTRAINT quorate_jobs_queues_pkey PRIMARY KEY (queue);

ALTER TABLE ONLY public.quorate_jobs_rates
    ADD CONSTRAINT quorate_jobs_rates_pkey PRIMARY KEY (line);

ALTER TABLE ONLY public.quorate_jobs_schedules
    ADD CONSTRAINT quorate_jobs_schedules_pkey PRIMARY KEY (queue, name);

ALTER TABLE ONLY public.quorate_jobs_sizes
    ADD CONSTRAINT quorate_jobs_sizes_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY public.quorate_rate_limits
    ADD CONSTRAINT quorate_rate_limits_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_stream_entries
    ADD CONSTRAINT quorate_stream_entries_pkey PRIMARY KEY (path);

ALTER TABLE ONLY public.quorate_stream_head
    ADD CONSTRAINT quorate_stream_head_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_stream_partitions
    ADD CONSTRAINT quorate_stream_partitions_pkey PRIMARY KEY (part);

ALTER TABLE ONLY public.quorate_stream_pending
    ADD CONSTRAINT quorate_stream_pending_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY public.quorate_stream_positions
    ADD CONSTRAINT quorate_stream_positions_pkey PRIMARY KEY (name);

ALTER TABLE ONLY public.quorate_stream_records
    ADD CONSTRAINT quorate_stream_records_id_part_key UNIQUE (id, part);

ALTER TABLE ONLY public.quorate_stream_records
    ADD CONSTRAINT quorate_stream_records_pkey PRIMARY KEY (part, place);

ALTER TABLE ONLY public.quorate_stream_sessions
    ADD CONSTRAINT quorate_stream_sessions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_stream_streams
    ADD CONSTRAINT quorate_stream_streams_pkey PRIMARY KEY (name);

ALTER TABLE ONLY public.quorate_stream_versions
    ADD CONSTRAINT quorate_stream_versions_pkey PRIMARY KEY (path);

ALTER TABLE ONLY public.quorate_transactions
    ADD CONSTRAINT quorate_transactions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_transactions_steps
    ADD CONSTRAINT quorate_transactions_steps_pkey PRIMARY KEY (transaction_id, step);

ALTER TABLE ONLY quorate.entries
    ADD CONSTRAINT entries_pkey PRIMARY KEY (key);

ALTER TABLE ONLY quorate.sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (id);

CREATE INDEX quorate_jobs_jobs_line ON public.quorate_jobs_jobs USING btree (line, standing, seq) WHERE (line IS NOT NULL);

CREATE INDEX quorate_jobs_jobs_order ON public.quorate_jobs_jobs USING btree (queue, stage, tier, moment, seq);

CREATE INDEX quorate_jobs_notes_order ON public.quorate_jobs_notes USING btree (queue, moment, seq);

CREATE INDEX quorate_jobs_rates_order ON public.quorate_jobs_rates USING btree (queue, full_at);

CREATE INDEX quorate_jobs_sizes_order ON public.quorate_jobs_sizes USING btree (queue);

CREATE INDEX quorate_stream_entries_owner ON public.quorate_stream_entries USING btree (owner) WHERE (owner IS NOT NULL);

CREATE INDEX quorate_stream_pending_id ON public.quorate_stream_pending USING btree (id);

CREATE INDEX quorate_stream_pending_line ON public.quorate_stream_pending USING btree (line, version) WHERE (line IS NOT NULL);

CREATE INDEX quorate_stream_pending_order ON public.quorate_stream_pending USING btree (part, seq);

CREATE INDEX quorate_stream_records_line ON public.quorate_stream_records USING btree (line, version) WHERE (line IS NOT NULL);

CREATE INDEX quorate_transactions_due ON public.quorate_transactions USING btree (due);

CREATE INDEX entries_session_idx ON quorate.entries USING btree (session) WHERE (session IS NOT NULL);

CREATE INDEX sessions_ends_at_idx ON quorate.sessions USING btree (ends_at);

