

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

COMMENT ON TABLE quorate.store IS 'quorate store 40084b5d-469e-42db-a815-9713a75d8d94';

INSERT INTO quorate.entries VALUES ('key', '\x6b657074', 1799057139186352, NULL);

INSERT INTO quorate.sessions VALUES ('gap [1799057139124067,1799057139186351) 1799057139.019050 16385', '2028-01-04 10:05:39.185011+00');

INSERT INTO quorate.store VALUES (1, 1799057139186352);

ALTER TABLE ONLY quorate.entries
    ADD CONSTRAINT entries_pkey PRIMARY KEY (key);

ALTER TABLE ONLY quorate.sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (id);

CREATE INDEX entries_session_idx ON quorate.entries USING btree (session) WHERE (session IS NOT NULL);

CREATE INDEX sessions_ends_at_idx ON quorate.sessions USING btree (ends_at);

