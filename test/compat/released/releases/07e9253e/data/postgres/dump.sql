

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

CREATE FUNCTION public.quorate_keep_accounts() RETURNS trigger
    LANGUAGE plpgsql
    AS $$/* quorate a7cb66cb51fa */
    DECLARE
      seqs bigint[] := string_to_array(current_setting('quorate.undoing', true), ',');
      image record;
    BEGIN
      SELECT * INTO image FROM public.quorate_undo_accounts u WHERE u.seq = ANY(seqs)
        AND (pg_trigger_depth() = 1 AND cardinality(seqs) = 1 OR u."old_id" = NEW."id");
      IF FOUND THEN NEW."id" := image."old_id"; NEW."money" := image."old_money"; END IF;
      RETURN NEW;
    END$$;

CREATE FUNCTION public.quorate_undo_accounts() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET search_path TO 'pg_catalog', 'pg_catalog', 'pg_temp'
    AS $$/* quorate a7cb66cb51fa */
    DECLARE
      tx text := COALESCE(current_setting('quorate.transaction', true), '');
      is_recorded boolean := tx <> '';
      holder text;
      number bigint;
      place tid;
    BEGIN
      IF tx = 'quorate undoes ' THEN RETURN NULL; END IF;
      IF TG_OP = 'TRUNCATE' THEN
        IF is_recorded OR EXISTS (SELECT FROM public.quorate_lock_accounts) THEN
          RAISE EXCEPTION 'TRUNCATE cannot be undone, and distributed transactions work at %; use DELETE', TG_TABLE_NAME;
        END IF;
        RETURN NULL;
      END IF;
      IF TG_OP = 'UPDATE' AND is_recorded THEN is_recorded := NOT record_image_eq(OLD, NEW); END IF;
      IF TG_OP <> 'INSERT' THEN 
    IF is_recorded THEN
      INSERT INTO public.quorate_lock_accounts ("new_id", transaction_id, branch)
        VALUES (OLD."id", tx, current_setting('quorate.branch')) ON CONFLICT DO NOTHING;
    END IF;
    SELECT transaction_id INTO holder FROM public.quorate_lock_accounts WHERE OLD."id" = "new_id";
    IF holder <> tx THEN RAISE lock_not_available USING MESSAGE = 'a distributed transaction has changed this row, and has not ended; try again', TABLE = TG_TABLE_NAME; END IF; END IF;
      IF TG_OP <> 'DELETE' THEN 
    IF NOT is_recorded AND current_setting('transaction_isolation') <> 'read committed'
      AND (OLD."id" = NEW."id") IS NOT TRUE THEN
      INSERT INTO public.quorate_lock_accounts ("new_id", transaction_id, branch) VALUES (NEW."id", '', '')
        ON CONFLICT DO NOTHING RETURNING ctid INTO place;
      IF FOUND THEN DELETE FROM public.quorate_lock_accounts WHERE ctid = place; RETURN NULL; END IF;
    END IF; 
    IF is_recorded THEN
      INSERT INTO public.quorate_lock_accounts ("new_id", transaction_id, branch)
        VALUES (NEW."id", tx, current_setting('quorate.branch')) ON CONFLICT DO NOTHING;
    END IF;
    SELECT transaction_id INTO holder FROM public.quorate_lock_accounts WHERE NEW."id" = "new_id";
    IF holder <> tx THEN RAISE lock_not_available USING MESSAGE = 'a distributed transaction has changed this row, and has not ended; try again', TABLE = TG_TABLE_NAME; END IF; END IF;
      IF is_recorded THEN
        INSERT INTO public.quorate_undo (transaction_id, branch, table_name)
          VALUES (tx, current_setting('quorate.branch'), E'accounts') RETURNING seq INTO number;
        INSERT INTO public.quorate_undo_accounts (seq, "old_id", "old_money", "new_id", "new_money") VALUES (number, old."id", old."money", new."id", new."money");
      END IF;
      RETURN NULL;
    END$$;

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

CREATE TABLE public.accounts (
    id integer NOT NULL,
    money integer
);

CREATE TABLE public.quorate_fence (
    transaction_id character varying(128) NOT NULL,
    branch character varying(128) NOT NULL,
    operation character varying(128) NOT NULL,
    inserted_by character varying(128) NOT NULL,
    result text,
    created timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL
);

CREATE TABLE public.quorate_formats (
    name character varying(128) NOT NULL,
    format integer NOT NULL
);

CREATE TABLE public.quorate_half_orders (
    id bigint NOT NULL,
    message_id character varying(128) NOT NULL,
    message_key character varying(128) NOT NULL,
    key_range smallint NOT NULL,
    body text NOT NULL,
    added bigint NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    due bigint NOT NULL,
    reason text,
    created timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL
);

ALTER TABLE public.quorate_half_orders ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_half_orders_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE public.quorate_half_orders_owners (
    name character varying(128) NOT NULL,
    owner character varying(128) NOT NULL,
    renewals bigint NOT NULL
);

CREATE TABLE public.quorate_inbox (
    transaction_id character varying(128) NOT NULL,
    branch character varying(128) NOT NULL,
    operation character varying(128) NOT NULL,
    inserted_by character varying(128) NOT NULL,
    result text,
    created timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL
);

CREATE TABLE public.quorate_lock_accounts (
    new_id integer,
    transaction_id character varying(128) NOT NULL,
    branch character varying(128) NOT NULL
);

ALTER TABLE ONLY public.quorate_lock_accounts REPLICA IDENTITY FULL;

CREATE TABLE public.quorate_notifications (
    id bigint NOT NULL,
    message_id character varying(128) NOT NULL,
    message_key character varying(128) NOT NULL,
    key_range smallint NOT NULL,
    body text NOT NULL,
    added bigint NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    due bigint NOT NULL,
    reason text,
    created timestamp with time zone DEFAULT CURRENT_TIMESTAMP NOT NULL
);

ALTER TABLE public.quorate_notifications ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_notifications_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE public.quorate_notifications_owners (
    name character varying(128) NOT NULL,
    owner character varying(128) NOT NULL,
    renewals bigint NOT NULL
);

CREATE TABLE public.quorate_outbox (
    id bigint NOT NULL,
    message_id character varying(128) NOT NULL,
    message_key character varying(128) NOT NULL,
    key_range smallint NOT NULL,
    body text NOT NULL,
    added bigint NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    due bigint NOT NULL,
    reason text
);

ALTER TABLE public.quorate_outbox ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_outbox_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);

CREATE TABLE public.quorate_outbox_owners (
    name character varying(128) NOT NULL,
    owner character varying(128) NOT NULL,
    renewals bigint NOT NULL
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

CREATE TABLE public.quorate_undo (
    seq bigint NOT NULL,
    transaction_id character varying(128) NOT NULL,
    branch character varying(128) NOT NULL,
    table_name character varying(128) NOT NULL
);

CREATE TABLE public.quorate_undo_accounts (
    seq bigint NOT NULL,
    old_id integer,
    new_id integer,
    old_money integer,
    new_money integer
);

ALTER TABLE public.quorate_undo ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.quorate_undo_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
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

COMMENT ON TABLE quorate.store IS 'quorate store fcdc81d0-6c13-4596-b58f-b86a219f091b';

INSERT INTO public.accounts VALUES (1, 0);
INSERT INTO public.accounts VALUES (4, 40);
INSERT INTO public.accounts VALUES (3, 33);

INSERT INTO public.quorate_fence VALUES ('t-1', 'debit', 'run', 'run', '{"left":5}', '2027-01-04 10:02:28.650929+00');
INSERT INTO public.quorate_fence VALUES ('t-2', 'debit', 'run', 'cancel', NULL, '2027-01-04 10:02:28.653871+00');
INSERT INTO public.quorate_fence VALUES ('t-2', 'debit', 'cancel', 'cancel', NULL, '2027-01-04 10:02:28.653871+00');
INSERT INTO public.quorate_fence VALUES ('half-committed', 'half message', 'stamp', 'stamp', '1799056948.717110', '2027-01-04 10:02:28.716005+00');
INSERT INTO public.quorate_fence VALUES ('half-committed', 'half message', 'commit', 'commit', '"done"', '2027-01-04 10:02:28.716005+00');
INSERT INTO public.quorate_fence VALUES ('to-undo', 'rows', 'run', 'run', NULL, '2027-01-04 10:02:28.87453+00');
INSERT INTO public.quorate_fence VALUES ('to-keep', 'rows', 'run', 'run', NULL, '2027-01-04 10:02:28.890758+00');

INSERT INTO public.quorate_formats VALUES ('quorate_transactions', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_transactions_steps', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_fence', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_outbox', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_outbox_owners', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_inbox', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_half_orders', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_half_orders_owners', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_notifications', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_notifications_owners', 1);
INSERT INTO public.quorate_formats VALUES ('quorate_undo', 1);

INSERT INTO public.quorate_half_orders OVERRIDING SYSTEM VALUE VALUES (1, 'half-committed', 'order-3', 14, '"paid"', 1799056948714, 0, 1799056948714, NULL, '2027-01-04 10:02:28.71477+00');

INSERT INTO public.quorate_inbox VALUES ('m-1', 'stock', 'handle', 'handle', '["handled"]', '2027-01-04 10:02:28.655738+00');

INSERT INTO public.quorate_lock_accounts VALUES (1, 'to-undo', 'rows');
INSERT INTO public.quorate_lock_accounts VALUES (2, 'to-undo', 'rows');
INSERT INTO public.quorate_lock_accounts VALUES (4, 'to-undo', 'rows');
INSERT INTO public.quorate_lock_accounts VALUES (3, 'to-keep', 'rows');

INSERT INTO public.quorate_notifications OVERRIDING SYSTEM VALUE VALUES (1, 'received', 'order-7', 7, '{"to":"https://shop.example/hooks","body":{"id":"received"}}', 1799056948724, 0, 0, NULL, '2027-01-04 10:02:28.724277+00');
INSERT INTO public.quorate_notifications OVERRIDING SYSTEM VALUE VALUES (2, 'given-up', 'order-7', 0, '{"to":"https://shop.example/hooks","body":{"id":"given-up"}}', 1799056948725, 2, 8640000000000000, 'the receiver is away', '2027-01-04 10:02:28.72568+00');
INSERT INTO public.quorate_notifications OVERRIDING SYSTEM VALUE VALUES (3, 'waiting', 'order-7', 14, '{"to":"https://shop.example/hooks","body":{"status":"paid"}}', 1799056948796, 0, 1799056948795, NULL, '2027-01-04 10:02:28.795894+00');

INSERT INTO public.quorate_notifications_owners VALUES ('range 0', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 1', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 2', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 3', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 4', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 5', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 6', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 7', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 8', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 9', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 10', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 11', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 12', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 13', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 14', '', 2);
INSERT INTO public.quorate_notifications_owners VALUES ('range 15', '', 2);

INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (2, 'failing', 'order-2', 5, '{"total":20,"note":"größer als 🙂"}', 1799056948661, 1, 1799056949399, 'the receiver is away');
INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (3, 'next-1', 'order-2', 5, '1', 1799056948704, 0, 0, NULL);
INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (4, 'next-2', 'order-2', 5, '2', 1799056948705, 0, 0, NULL);
INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (5, 'next-3', 'order-2', 5, '3', 1799056948706, 0, 0, NULL);
INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (6, 'next-4', 'order-2', 5, '4', 1799056948707, 0, 0, NULL);
INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (7, 'next-5', 'order-2', 5, '5', 1799056948708, 0, 0, NULL);
INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (8, 'next-6', 'order-2', 5, '6', 1799056948709, 0, 0, NULL);
INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (9, 'next-7', 'order-2', 5, '7', 1799056948711, 0, 0, NULL);
INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (10, 'next-8', 'order-2', 5, '8', 1799056948711, 0, 0, NULL);
INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (11, 'next-9', 'order-2', 5, '9', 1799056948712, 0, 0, NULL);
INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (12, 'next-10', 'order-2', 5, '10', 1799056948713, 0, 0, NULL);
INSERT INTO public.quorate_outbox OVERRIDING SYSTEM VALUE VALUES (13, 'next-11', 'order-2', 5, '11', 1799056948713, 0, 0, NULL);

INSERT INTO public.quorate_outbox_owners VALUES ('range 0', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 1', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 2', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 3', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 4', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 5', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 6', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 7', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 8', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 9', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 10', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 11', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 12', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 13', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 14', '', 2);
INSERT INTO public.quorate_outbox_owners VALUES ('range 15', '', 2);

INSERT INTO public.quorate_transactions VALUES ('committed', 'trip', 'committed', 1, NULL, '{"value":{}}', '{"value":{"flight":{"seat":"7ä"}}}', 0, NULL, 1799056948904, -1799056948916);
INSERT INTO public.quorate_transactions VALUES ('aborted', 'trip', 'aborted', 1, NULL, '{"value":{"refuse":true}}', '{"error":{"step":"pay","code":"final","message":"no money","outcome":"failed"}}', 0, NULL, 1799056948917, -1799056948925);
INSERT INTO public.quorate_transactions VALUES ('open', 'trip', 'open', 1, '1eoiasw-aarglm-15qqj9n-flpst2', '{"value":{"refuse":false}}', NULL, 0, NULL, 1799056948980, 1799056952980);
INSERT INTO public.quorate_transactions VALUES ('committing', 'trip', 'committing', 1, '1eoiasw-aarglm-15qqj9n-flpst2', '{"value":{"refuse":false}}', NULL, 0, NULL, 1799056948981, 1799056952981);
INSERT INTO public.quorate_transactions VALUES ('aborting', 'trip', 'aborting', 1, '1eoiasw-aarglm-15qqj9n-flpst2', '{"value":{"refuse":true}}', '{"error":{"step":"pay","code":"final","message":"no money","outcome":"failed"}}', 0, NULL, 1799056948983, 1799056952983);
INSERT INTO public.quorate_transactions VALUES ('stuck', 'trip', 'aborting', 5, NULL, '{"value":{"refuse":true}}', '{"error":{"step":"pay","code":"final","message":"no money","outcome":"failed"}}', 5, 'undoing flight fails: the airline is away', 1799056948929, 1799056949265);

INSERT INTO public.quorate_transactions_steps VALUES ('committed', '~begin flight', '{"claim":1,"duties":["cancel"],"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('committed', 'flight', '{"value":{"seat":"7ä"},"order":1,"claim":1,"duties":["cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('committed', '~begin hotel', '{"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('committed', 'hotel', '{"order":2,"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('committed', '~begin pay', '{"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('committed', 'pay', '{"order":3,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborted', '~begin flight', '{"claim":1,"duties":["cancel"],"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborted', 'flight', '{"value":{"seat":"7ä"},"order":1,"claim":1,"duties":["cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborted', '~begin hotel', '{"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborted', 'hotel', '{"order":2,"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborted', '~begin pay', '{"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborted', 'pay', '{"error":{"step":"pay","code":"final","message":"no money","outcome":"failed","thrown":{"classes":["FinalError","QuorateError"],"isQuorate":true,"data":{"code":"final","outcome":"failed","name":"FinalError","message":"no money"}}},"hadEffect":false,"effect":"none","order":3,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', '~begin flight', '{"claim":1,"duties":["cancel"],"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', 'flight', '{"value":{"seat":"7ä"},"order":1,"claim":1,"duties":["cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', '~begin hotel', '{"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', 'hotel', '{"order":2,"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', '~begin pay', '{"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', 'pay', '{"error":{"step":"pay","code":"final","message":"no money","outcome":"failed","thrown":{"classes":["FinalError","QuorateError"],"isQuorate":true,"data":{"code":"final","outcome":"failed","name":"FinalError","message":"no money"}}},"hadEffect":false,"effect":"none","order":3,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', '~pause 1', '{"attempts":1,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', '~cancel hotel', '');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', '~pause 2', '{"attempts":2,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('open', '~begin flight', '{"claim":1,"duties":["cancel"],"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('open', 'flight', '{"value":{"seat":"7ä"},"order":1,"claim":1,"duties":["cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('open', '~begin hotel', '{"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('committing', '~begin flight', '{"claim":1,"duties":["cancel"],"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('open', 'hotel', '{"order":2,"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('open', '~begin pay', '{"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborting', '~begin flight', '{"claim":1,"duties":["cancel"],"sagaTimeoutMs":null}');
INSERT INTO public.quorate_transactions_steps VALUES ('committing', 'flight', '{"value":{"seat":"7ä"},"order":1,"claim":1,"duties":["cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('committing', '~begin hotel', '{"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('committing', 'hotel', '{"order":2,"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('committing', '~begin pay', '{"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborting', 'flight', '{"value":{"seat":"7ä"},"order":1,"claim":1,"duties":["cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborting', '~begin hotel', '{"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('committing', 'pay', '{"order":3,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborting', 'hotel', '{"order":2,"claim":1,"duties":["confirm","cancel"]}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborting', '~begin pay', '{"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('aborting', 'pay', '{"error":{"step":"pay","code":"final","message":"no money","outcome":"failed","thrown":{"classes":["FinalError","QuorateError"],"isQuorate":true,"data":{"code":"final","outcome":"failed","name":"FinalError","message":"no money"}}},"hadEffect":false,"effect":"none","order":3,"claim":1,"duties":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', '~pause 3', '{"attempts":3,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', '~pause 4', '{"attempts":4,"steps":[]}');
INSERT INTO public.quorate_transactions_steps VALUES ('stuck', '~pause 5', '{"attempts":5,"steps":[]}');

INSERT INTO public.quorate_undo OVERRIDING SYSTEM VALUE VALUES (1, 'to-undo', 'rows', 'accounts');
INSERT INTO public.quorate_undo OVERRIDING SYSTEM VALUE VALUES (2, 'to-undo', 'rows', 'accounts');
INSERT INTO public.quorate_undo OVERRIDING SYSTEM VALUE VALUES (3, 'to-undo', 'rows', 'accounts');
INSERT INTO public.quorate_undo OVERRIDING SYSTEM VALUE VALUES (4, 'to-keep', 'rows', 'accounts');

INSERT INTO public.quorate_undo_accounts VALUES (1, 1, 1, 10, 0);
INSERT INTO public.quorate_undo_accounts VALUES (2, 2, NULL, 20, NULL);
INSERT INTO public.quorate_undo_accounts VALUES (3, NULL, 4, NULL, 40);
INSERT INTO public.quorate_undo_accounts VALUES (4, 3, 3, 30, 33);

INSERT INTO quorate.entries VALUES ('own/schlüssel/ä', '\x007f80ff', 1799056949071871, NULL);
INSERT INTO quorate.entries VALUES ('own/empty', '\x', 1799056949071872, NULL);
INSERT INTO quorate.entries VALUES ('own/leased-1', '\x61', 1799056949071873, '9663c14c-d4cf-4eac-9644-b470516d0c4a');
INSERT INTO quorate.entries VALUES ('settings/shop/history/0000000000000001', '\x7b2276657273696f6e223a312c2276616c7565223a7b22646973636f756e74223a317d2c226368616e6765644174223a313739393035363934393038382c226e6f7465223a22737465702031227d', 1799056949071877, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/due/0002799056949191/done', '\x6c6f6f6b', 1799056949071929, NULL);
INSERT INTO quorate.entries VALUES ('settings/shop/history/0000000000000002', '\x7b2276657273696f6e223a322c2276616c7565223a7b22646973636f756e74223a327d2c226368616e6765644174223a313739393035363934393039322c226e6f7465223a22737465702032227d', 1799056949071879, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/failed/failed', '\x6661696c6564', 1799056949071930, NULL);
INSERT INTO quorate.entries VALUES ('settings/shop/history/0000000000000003', '\x7b2276657273696f6e223a332c2276616c7565223a7b22646973636f756e74223a337d2c226368616e6765644174223a313739393035363934393039352c226e6f7465223a22737465702033227d', 1799056949071881, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/due/0002799056949192/failed', '\x6c6f6f6b', 1799056949071931, NULL);
INSERT INTO quorate.entries VALUES ('settings/shop/history/0000000000000004', '\x7b2276657273696f6e223a342c2276616c7565223a7b22646973636f756e74223a347d2c226368616e6765644174223a313739393035363934393039382c226e6f7465223a22737465702034227d', 1799056949071883, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/tasks/done', '\x7b226964223a22646f6e65222c227374617465223a22646f6e65222c22647565223a323739393035363934393139312c22696e707574223a7b227061676573223a317d2c22617474656d707473223a312c2272756e223a2231373939303536393439303731393035222c22726573756c74223a227072696e746564227d', 1799056949071932, NULL);
INSERT INTO quorate.entries VALUES ('settings/shop/history/0000000000000005', '\x7b2276657273696f6e223a352c2276616c7565223a7b22646973636f756e74223a357d2c226368616e6765644174223a313739393035363934393130302c226e6f7465223a22737465702035227d', 1799056949071885, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/tasks/failed', '\x7b226964223a226661696c6564222c227374617465223a226661696c6564222c22647565223a323739393035363934393139322c22696e707574223a5b312c2274776f225d2c22617474656d707473223a312c2272756e223a2231373939303536393439303731393038222c226572726f72223a226e6f207061706572227d', 1799056949071933, NULL);
INSERT INTO quorate.entries VALUES ('settings/shop/history/0000000000000006', '\x7b2276657273696f6e223a362c2276616c7565223a7b22646973636f756e74223a367d2c226368616e6765644174223a313739393035363934393130332c226e6f7465223a22737465702036227d', 1799056949071887, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/due/0002799056949217/split%2F0', '\x6c6f6f6b', 1799056949071951, NULL);
INSERT INTO quorate.entries VALUES ('settings/shop/history/0000000000000007', '\x7b2276657273696f6e223a372c2276616c7565223a7b22646973636f756e74223a377d2c226368616e6765644174223a313739393035363934393130362c226e6f7465223a22737465702037227d', 1799056949071889, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/due/0001799056954173/split', '\x6c6f6f6b', 1799056949071937, NULL);
INSERT INTO quorate.entries VALUES ('settings/shop/history/0000000000000008', '\x7b2276657273696f6e223a382c2276616c7565223a7b22646973636f756e74223a387d2c226368616e6765644174223a313739393035363934393130382c226e6f7465223a22737465702038227d', 1799056949071891, NULL);
INSERT INTO quorate.entries VALUES ('settings/shop/history/0000000000000009', '\x7b2276657273696f6e223a392c2276616c7565223a7b22646973636f756e74223a397d2c226368616e6765644174223a313739393035363934393131312c226e6f7465223a22737465702039227d', 1799056949071893, NULL);
INSERT INTO quorate.entries VALUES ('settings/shop/history/0000000000000010', '\x7b2276657273696f6e223a31302c2276616c7565223a7b22646973636f756e74223a31307d2c226368616e6765644174223a313739393035363934393131372c226e6f7465223a2273746570203130227d', 1799056949071895, NULL);
INSERT INTO quorate.entries VALUES ('settings/shop/current', '\x7b2276657273696f6e223a31312c2276616c7565223a7b22646973636f756e74223a31317d2c226368616e6765644174223a313739393035363934393131392c226e6f7465223a2273746570203131227d', 1799056949071896, NULL);
INSERT INTO quorate.entries VALUES ('services/api/dfd84750-3844-4a61-a863-de21dc9c3711', '\x7b2261646472657373223a2231302e302e302e373a3830222c22776569676874223a322c227a6f6e65223a2277657374222c2276657273696f6e223a2237222c226d65746164617461223a7b227261636b223a227231227d2c226973447261696e696e67223a66616c73657d', 1799056949071897, 'dfd84750-3844-4a61-a863-de21dc9c3711');
INSERT INTO quorate.entries VALUES ('locks/nightly/3b84dabb-0dea-4fa3-b660-3fa1d1571f7b-1.', '\x746865206669727374206f6e65', 1799056949071898, '3b84dabb-0dea-4fa3-b660-3fa1d1571f7b');
INSERT INTO quorate.entries VALUES ('elections/chief/3b84dabb-0dea-4fa3-b660-3fa1d1571f7b-2.', '\x746865206669727374206f6e65', 1799056949071899, '3b84dabb-0dea-4fa3-b660-3fa1d1571f7b');
INSERT INTO quorate.entries VALUES ('read-write-locks/books/readers/3b84dabb-0dea-4fa3-b660-3fa1d1571f7b-3.', '\x746865206669727374206f6e65', 1799056949071900, '3b84dabb-0dea-4fa3-b660-3fa1d1571f7b');
INSERT INTO quorate.entries VALUES ('semaphores/seats/permits/3b84dabb-0dea-4fa3-b660-3fa1d1571f7b-4.', '\x746865206669727374206f6e65', 1799056949071901, '3b84dabb-0dea-4fa3-b660-3fa1d1571f7b');
INSERT INTO quorate.entries VALUES ('numbers/shop/0', '\x746865206669727374206f6e652033623834646162622d306465612d346661332d623636302d3366613164313537316637622d35', 1799056949071902, '3b84dabb-0dea-4fa3-b660-3fa1d1571f7b');
INSERT INTO quorate.entries VALUES ('ids/orders', '\x31303031', 1799056949071903, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/due/0001799056954169/running', '\x6c6f6f6b', 1799056949071941, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/due/0002799056949163/later', '\x72756e', 1799056949071910, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/tasks/later', '\x7b226964223a226c61746572222c227374617465223a2277616974696e67222c22647565223a323739393035363934393136332c22696e707574223a6e756c6c2c22617474656d707473223a302c2272616e6b223a307d', 1799056949071911, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/workers/d8a0930a-f4ef-492d-ab76-2c0fe3b52664', '\x', 1799056949071919, 'd8a0930a-f4ef-492d-ab76-2c0fe3b52664');
INSERT INTO quorate.entries VALUES ('tasks/reports/tasks/split%2F1', '\x7b226964223a2273706c69742f31222c227374617465223a2272756e6e696e67222c22647565223a313739393035363934393230302c22696e707574223a322c22617474656d707473223a312c22706172656e74223a7b226964223a2273706c6974222c2270617274223a312c2272756e223a2231373939303536393439303731393137227d2c2272756e223a2231373939303536393439303731393433222c22776f726b6572223a2264386130393330612d663465662d343932642d616237362d326330666533623532363634222c22636865636b706f696e74223a7b2270616765223a327d7d', 1799056949071953, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/tasks/split%2F0', '\x7b226964223a2273706c69742f30222c227374617465223a22646f6e65222c22647565223a323739393035363934393231372c22696e707574223a312c22617474656d707473223a312c22706172656e74223a7b226964223a2273706c6974222c2270617274223a302c2272756e223a2231373939303536393439303731393137227d2c2272756e223a2231373939303536393439303731393432222c22726573756c74223a31307d', 1799056949071954, NULL);
INSERT INTO quorate.entries VALUES ('services/api/b5d4bf9a-f835-4da9-be84-1ee64991d4b5', '\x7b2261646472657373223a2231302e302e302e383a3830222c226973447261696e696e67223a747275657d', 1799056949071963, 'b5d4bf9a-f835-4da9-be84-1ee64991d4b5');
INSERT INTO quorate.entries VALUES ('tasks/reports/tasks/running', '\x7b226964223a2272756e6e696e67222c227374617465223a2272756e6e696e67222c22647565223a313739393035363934393136392c22696e707574223a22696e707574222c22617474656d707473223a312c2272756e223a2231373939303536393439303731393134222c22776f726b6572223a2264386130393330612d663465662d343932642d616237362d326330666533623532363634222c22636865636b706f696e74223a7b2270616765223a327d7d', 1799056949071926, NULL);
INSERT INTO quorate.entries VALUES ('own/leased-2', '\x62', 1799056949071964, '9663c14c-d4cf-4eac-9644-b470516d0c4a');
INSERT INTO quorate.entries VALUES ('own/text', '\x6772c3b6c39f657220616c7320f09f9982', 1799056949071965, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/tasks/split', '\x7b226964223a2273706c6974222c227374617465223a2273706c6974222c22647565223a313739393035363934393137332c22696e707574223a5b312c325d2c22617474656d707473223a302c2272756e223a2231373939303536393439303731393137222c227061727473223a322c2270617274734f766572223a317d', 1799056949071956, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/due/0001799056954200/split%2F1', '\x6c6f6f6b', 1799056949071957, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/due/0001799056949243/waiting', '\x72756e', 1799056949071959, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/tasks/waiting', '\x7b226964223a2277616974696e67222c227374617465223a2277616974696e67222c22647565223a313739393035363934393234332c22696e707574223a226e6f7420626567756e222c22617474656d707473223a302c2272616e6b223a307d', 1799056949071960, NULL);
INSERT INTO quorate.entries VALUES ('tasks/reports/bell/ring', '\x31373939303536393439323433', 1799056949071961, NULL);

INSERT INTO quorate.sessions VALUES ('9663c14c-d4cf-4eac-9644-b470516d0c4a', '2027-01-05 10:02:29.072152+00');
INSERT INTO quorate.sessions VALUES ('gap [1799056949050120,1799056949071869) 1799056948.522339 16505', '2028-01-04 10:02:29.070691+00');
INSERT INTO quorate.sessions VALUES ('dfd84750-3844-4a61-a863-de21dc9c3711', '2027-01-05 10:02:29.122446+00');
INSERT INTO quorate.sessions VALUES ('3b84dabb-0dea-4fa3-b660-3fa1d1571f7b', '2027-01-05 10:02:29.126995+00');
INSERT INTO quorate.sessions VALUES ('d8a0930a-f4ef-492d-ab76-2c0fe3b52664', '2027-01-04 10:02:34.176978+00');
INSERT INTO quorate.sessions VALUES ('b5d4bf9a-f835-4da9-be84-1ee64991d4b5', '2027-01-05 10:02:29.247682+00');

INSERT INTO quorate.store VALUES (1, 1799056949071965);

SELECT pg_catalog.setval('public.quorate_half_orders_id_seq', 2, true);

SELECT pg_catalog.setval('public.quorate_notifications_id_seq', 3, true);

SELECT pg_catalog.setval('public.quorate_outbox_id_seq', 13, true);

SELECT pg_catalog.setval('public.quorate_undo_seq_seq', 4, true);

ALTER TABLE ONLY public.accounts
    ADD CONSTRAINT accounts_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_fence
    ADD CONSTRAINT quorate_fence_pkey PRIMARY KEY (transaction_id, branch, operation);

ALTER TABLE ONLY public.quorate_formats
    ADD CONSTRAINT quorate_formats_pkey PRIMARY KEY (name);

ALTER TABLE ONLY public.quorate_half_orders
    ADD CONSTRAINT quorate_half_orders_message_id_key UNIQUE (message_id);

ALTER TABLE ONLY public.quorate_half_orders_owners
    ADD CONSTRAINT quorate_half_orders_owners_pkey PRIMARY KEY (name);

ALTER TABLE ONLY public.quorate_half_orders
    ADD CONSTRAINT quorate_half_orders_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_inbox
    ADD CONSTRAINT quorate_inbox_pkey PRIMARY KEY (transaction_id, branch, operation);

ALTER TABLE ONLY public.quorate_notifications
    ADD CONSTRAINT quorate_notifications_message_id_key UNIQUE (message_id);

ALTER TABLE ONLY public.quorate_notifications_owners
    ADD CONSTRAINT quorate_notifications_owners_pkey PRIMARY KEY (name);

ALTER TABLE ONLY public.quorate_notifications
    ADD CONSTRAINT quorate_notifications_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_outbox_owners
    ADD CONSTRAINT quorate_outbox_owners_pkey PRIMARY KEY (name);

ALTER TABLE ONLY public.quorate_outbox
    ADD CONSTRAINT quorate_outbox_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_transactions
    ADD CONSTRAINT quorate_transactions_pkey PRIMARY KEY (id);

ALTER TABLE ONLY public.quorate_transactions_steps
    ADD CONSTRAINT quorate_transactions_steps_pkey PRIMARY KEY (transaction_id, step);

ALTER TABLE ONLY public.quorate_undo_accounts
    ADD CONSTRAINT quorate_undo_accounts_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY public.quorate_undo
    ADD CONSTRAINT quorate_undo_pkey PRIMARY KEY (seq);

ALTER TABLE ONLY quorate.entries
    ADD CONSTRAINT entries_pkey PRIMARY KEY (key);

ALTER TABLE ONLY quorate.sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (id);

CREATE INDEX quorate_fence_created ON public.quorate_fence USING btree (created);

CREATE INDEX quorate_half_orders_created ON public.quorate_half_orders USING btree (created);

CREATE INDEX quorate_half_orders_due ON public.quorate_half_orders USING btree (due) WHERE (due > 0);

CREATE INDEX quorate_half_orders_message_key ON public.quorate_half_orders USING btree (message_key);

CREATE INDEX quorate_inbox_created ON public.quorate_inbox USING btree (created);

CREATE UNIQUE INDEX quorate_k_accounts ON public.quorate_lock_accounts USING btree (new_id);

CREATE INDEX quorate_notifications_created ON public.quorate_notifications USING btree (created);

CREATE INDEX quorate_notifications_due ON public.quorate_notifications USING btree (due) WHERE (due > 0);

CREATE INDEX quorate_notifications_message_key ON public.quorate_notifications USING btree (message_key);

CREATE INDEX quorate_outbox_due ON public.quorate_outbox USING btree (due) WHERE (due > 0);

CREATE INDEX quorate_t_accounts ON public.quorate_lock_accounts USING btree (transaction_id, branch);

CREATE INDEX quorate_transactions_due ON public.quorate_transactions USING btree (due);

CREATE INDEX quorate_undo_transaction_id ON public.quorate_undo USING btree (transaction_id);

CREATE INDEX entries_session_idx ON quorate.entries USING btree (session) WHERE (session IS NOT NULL);

CREATE INDEX sessions_ends_at_idx ON quorate.sessions USING btree (ends_at);

CREATE TRIGGER quorate_accounts AFTER INSERT OR DELETE OR UPDATE ON public.accounts FOR EACH ROW EXECUTE FUNCTION public.quorate_undo_accounts();

CREATE TRIGGER quorate_t_accounts BEFORE TRUNCATE ON public.accounts FOR EACH STATEMENT EXECUTE FUNCTION public.quorate_undo_accounts();

CREATE TRIGGER "~quorate_accounts" BEFORE INSERT OR UPDATE ON public.accounts FOR EACH ROW WHEN ((current_setting('quorate.undoing'::text, true) <> ''::text)) EXECUTE FUNCTION public.quorate_keep_accounts();

