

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

COMMENT ON TABLE quorate.store IS 'quorate store 155fde7c-bdc0-45fb-a1d8-de6923a16168';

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

INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (3, 1799056931449, 1799056931449, 1799056931449, NULL, 0, 0, 0, 0, 0, 0, 0, 'shop', 'shop/next', 'ann', 'shop/ann', NULL, NULL, NULL, '"next"', '{"hasOwnId":true}', NULL, NULL, NULL);
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (2, 1799056931442, 1799056931483001, 1799056931442, 1799056931483, 0, 0, 0, 0, 7, 0, 0, 'shop', 'shop/waiting', 'ann', NULL, NULL, NULL, NULL, '"waiting"', '{"hasOwnId":true}', NULL, NULL, '{"error":{"name":"QuorateError","message":"the job was cancelled","code":"cancelled"}}');
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (1, 1799056931190, 1799056936599, 1799056931190, NULL, 1, 2000000000, 0, 0, 5, 2, 0, 'shop', 'shop/running', 'ann', 'shop/ann', 'c4656a2781f7d927cd6f-0', NULL, NULL, '"running"', '{"hasOwnId":true}', NULL, NULL, '{"cancelled":"dead"}');
INSERT INTO public.quorate_jobs_jobs OVERRIDING SYSTEM VALUE VALUES (4, 1799056931590, 1799056931590, 2799056931671, NULL, 0, 0, 0, 0, 0, 0, 0, 'shop', 'shop/c4656a2781f7d927cd6f-1', 'bob', 'shop/bob', NULL, NULL, NULL, '"second"', '{"debounceMs":1000000000000}', NULL, NULL, NULL);

INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (1799056931291001, 'shop', 'shop/ann', NULL, 1799056931392);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (1799056931291002, 'shop', 'shop/ann', NULL, 0);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (1799056931291003, 'shop', 'shop/ann', NULL, 0);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (1799056931291004, 'shop', 'shop/ann', NULL, 1799056931483);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (1799056931291005, 'shop', 'shop/bob', NULL, 0);
INSERT INTO public.quorate_jobs_notes OVERRIDING SYSTEM VALUE VALUES (1799056931291006, 'shop', 'shop/bob', NULL, 0);

INSERT INTO public.quorate_jobs_queues VALUES ('shop', 0);
INSERT INTO public.quorate_jobs_queues VALUES ('shop-ticks', 0);

INSERT INTO public.quorate_jobs_rates VALUES ('claim:shop/c4656a2781f7d927cd6f-0', 'shop', 0);
INSERT INTO public.quorate_jobs_rates VALUES ('/shop-ticks/tick', '/shop-ticks', 1799056932000);

INSERT INTO public.quorate_jobs_schedules VALUES ('shop-ticks', 'tick', '{"format":1,"definition":{"everyMs":1000,"missed":"latest","overlap":"wait","maxBacklog":100,"version":0,"input":"tick","runBy":"workers"},"since":1799056931695,"next":1799056932000,"last":null,"missed":0,"skipped":0,"open":[],"replaced":[]}');

INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (1, 'shop', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (2, 'shop', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (3, 'shop', 1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (4, 'shop', -1);
INSERT INTO public.quorate_jobs_sizes OVERRIDING SYSTEM VALUE VALUES (5, 'shop', 1);

INSERT INTO public.quorate_rate_limits VALUES ('#hMgMibcWK8tmxRj4+C2D+eI7wQbEwge1jAzwE2PVz0w=', 4799056930627918, 0);
INSERT INTO public.quorate_rate_limits VALUES ('shop-all:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 3799056930628092, 0);
INSERT INTO public.quorate_rate_limits VALUES ('shop-all:3/3000000000000/3:ann', 2799056930628101, 0);
INSERT INTO public.quorate_rate_limits VALUES ('#rTvhOPZwVzTeLUlhXoiFRDfdRqhi/vIG9ciLy2byjYw=', 2799056930674605, 0);
INSERT INTO public.quorate_rate_limits VALUES ('shop-logins:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 4799056930674690, 0);
INSERT INTO public.quorate_rate_limits VALUES ('shop-logins:3/3000000000000/3:ann', 3799056930674698, 0);
INSERT INTO public.quorate_rate_limits VALUES ('#9PRJbIqjsv1I1xRrac0xdJdndwupzvwCFnbmT8M/d2A=', 3799056930696401, 0);
INSERT INTO public.quorate_rate_limits VALUES ('shop-mails:3/3000000000000/3:Kova%010d%0020%d83d%de00%0020{a:b}%0025', 2799056930696452, 0);
INSERT INTO public.quorate_rate_limits VALUES ('shop-mails:3/3000000000000/3:ann', 4799056930696458, 0);

INSERT INTO public.quorate_stream_partitions VALUES ('323639e152178b3da8f0-4/0', 0, 4, 260, 1799056930815);

INSERT INTO public.quorate_stream_records VALUES (0, 1799056930815, NULL, 68, '323639e152178b3da8f0-4/0', '323639e152178b3da8f0-0', 'ann', NULL, '{}', 'base64:AP8H');
INSERT INTO public.quorate_stream_records VALUES (1, 1799056930815, NULL, 67, '323639e152178b3da8f0-4/0', '323639e152178b3da8f0-1', 'ann', NULL, '{}', '{ "a": 1 }');
INSERT INTO public.quorate_stream_records VALUES (2, 1799056930815, NULL, 64, '323639e152178b3da8f0-4/0', '323639e152178b3da8f0-2', 'ann', NULL, '{}', 'base64:');
INSERT INTO public.quorate_stream_records VALUES (3, 1799056930815, NULL, 61, '323639e152178b3da8f0-4/0', '323639e152178b3da8f0-3', 'ann', NULL, '{}', 'null');

INSERT INTO public.quorate_stream_streams VALUES ('shop', '323639e152178b3da8f0-4', 1, 'murmur3', 0, 1000000000, NULL);

INSERT INTO public.quorate_transactions VALUES ('shop-order', 'order', 'open', 1, NULL, '{}', NULL, 0, NULL, 1799056930830, 4952656931067);
INSERT INTO public.quorate_transactions VALUES ('shop-nap', 'nap', 'open', 1, NULL, '{}', NULL, 0, NULL, 1799056931088, 2299056931097);

INSERT INTO public.quorate_transactions_steps VALUES ('shop-order', '~begin pause (sleep)', '{"claim":1,"duties":[],"wait":{"type":"sleep","name":"pause","untilAgeMs":36},"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('shop-order', '~event paid', '{"ageMs":39,"result":"{\"value\":\"shop\"}"}');
INSERT INTO public.quorate_transactions_steps VALUES ('shop-order', 'pause (sleep)', '{"order":1,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('shop-order', '~begin paid (event)', '{"claim":1,"duties":[],"wait":{"type":"event","name":"paid","untilAgeMs":null}}');
INSERT INTO public.quorate_transactions_steps VALUES ('shop-order', 'paid (event)', '{"value":"shop","order":2,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('shop-order', '~begin shipped (event)', '{"claim":1,"duties":[],"wait":{"type":"event","name":"shipped","untilAgeMs":null}}');
INSERT INTO public.quorate_transactions_steps VALUES ('shop-order', '~event rated', '{"ageMs":185,"sequence":1,"result":"{\"value\":5}"}');
INSERT INTO public.quorate_transactions_steps VALUES ('shop-order', '~pause 1', '{"attempts":0,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('shop-nap', '~begin nap (sleep)', '{"claim":1,"duties":[],"wait":{"type":"sleep","name":"nap","untilAgeMs":500000000002},"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('shop-nap', '~pause 1', '{"attempts":0,"steps":[]}');

INSERT INTO quorate.entries VALUES ('shop', '\x7772697474656e', 1799056930477471, NULL);

INSERT INTO quorate.sessions VALUES ('gap [1799056930188054,1799056930477470) 1799056929.751417 16385', '2028-01-04 10:02:10.476215+00');
INSERT INTO quorate.sessions VALUES ('9e17b15d-8bbd-4a7e-8e7b-79bc5eac88dd', '2027-01-04 10:02:25.501926+00');

INSERT INTO quorate.store VALUES (1, 1799056930477473);

SELECT pg_catalog.setval('public.quorate_jobs_jobs_seq_seq', 4, true);

SELECT pg_catalog.setval('public.quorate_jobs_notes_seq_seq', 1799056931291006, true);

SELECT pg_catalog.setval('public.quorate_jobs_sizes_seq_seq', 5, true);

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

