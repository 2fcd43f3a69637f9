/** The SQL that creates and upgrades the tables and functions of a store on PostgreSQL. */
import { NOW_MICROS_SQL } from '../../../engines/sql/time.ts';

/**
 * The schema version. A later version must give its functions new names, because both versions may run side by side.
 */
export const FORMAT = 1;

/**
 * Returns one statement that creates the tables and functions if they are missing. If several processes run it
 * concurrently, all but one fail and must retry.
 *
 * Each write locks the row in `store` until it commits, so that revisions become visible in order. With a sequence, a
 * higher revision could appear first, and a lock would have two owners. Each statement in a function sees everything
 * committed before that statement began.
 */
export function createSchemaSql(schema: string, lockTimeoutMs: number): string {
  return `DO $creation$ BEGIN
  IF to_regclass('"${schema}".store') IS NOT NULL THEN RETURN; END IF;
  SET LOCAL lock_timeout = ${lockTimeoutMs};
  IF to_regnamespace('"${schema}"') IS NULL THEN CREATE SCHEMA "${schema}"; END IF;
  ${tablesSql(schema)}
  ${identitySql(schema)}
  ${indexedSql(schema)}
  ${sessionFunctions(schema)}
  ${writeFunctions(schema)}
END $creation$`;
}

/** The upgrades of existing tables. Each has an SQL condition on the `pg_class` row of `store`, and its statements. */
export const UPGRADES = {
  may_upgrade: { isNeeded: "relreplident = 'd'", sql: identitySql },
  // Replacing a function would reset the settings that an administrator has given it.
  may_index: {
    isNeeded: `NOT EXISTS (SELECT FROM pg_index WHERE indrelid = pg_class.oid) AND NOT EXISTS (
      SELECT FROM pg_proc WHERE pronamespace = relnamespace AND (prosecdef OR proconfig IS NOT NULL)
        AND proname IN ('next_revision', 'lock', 'look', 'list', 'previous'))`,
    sql: indexedSql,
  },
};

/**
 * Returns one statement with which the tables' owner runs one of the {@link UPGRADES}. It blocks other clients only
 * briefly, and does nothing on failure, such as a busy table: the next process retries it, and so does a write that
 * needs it. `FORMAT` is unchanged, so older versions keep working.
 */
export function upgradeSchemaSql(schema: string, upgradeSql: (schema: string) => string): string {
  return `DO $upgrade$ BEGIN
  SET LOCAL lock_timeout = '100ms';
  SET LOCAL synchronous_commit = local; -- the table would stay locked while a standby is away
  LOCK TABLE "${schema}".store;
  ${upgradeSql(schema)}
  UPDATE "${schema}".store SET format = format; -- fails if this snapshot is too old to show the upgrade of another process
EXCEPTION WHEN OTHERS THEN NULL;
END $upgrade$`;
}

/**
 * Returns SQL that gives the `store` table a replica identity and a random id. Logical replication needs the replica
 * identity, or updates of the table fail. The id, kept in the table comment, changes if the store is recreated.
 * Unlike the server's own id, it survives dumps and upgrades.
 */
function identitySql(schema: string): string {
  return `
  ALTER TABLE "${schema}".store REPLICA IDENTITY FULL;
  IF NOT EXISTS (SELECT FROM pg_description WHERE objoid = '"${schema}".store'::regclass AND objsubid = 0) THEN
    EXECUTE format('COMMENT ON TABLE "${schema}".store IS %L', 'quorate store ' || gen_random_uuid());
  END IF;`;
}

/**
 * Returns SQL that indexes the one row of `store`, and creates the functions that use it. Each write leaves a dead
 * version of that row, which stays as long as any older snapshot is open. The index finds the newest version first.
 * The functions have the same arguments and results with or without it, so all versions can call them.
 */
function indexedSql(schema: string): string {
  return `
  CREATE INDEX IF NOT EXISTS store_revision_idx ON "${schema}".store (revision);
  ${revisionFunctions(schema)}
  ${readFunctions(schema)}`;
}

/** Returns a query for the row of `store` that skips its dead versions. */
function newestSql(schema: string): string {
  return `SELECT store.revision FROM "${schema}".store ORDER BY store.revision DESC LIMIT 1`;
}

/**
 * Returns the SQL that creates the tables. Revisions start at the current time in microseconds, so that fencing tokens
 * keep rising even if the store is dropped and recreated.
 */
function tablesSql(schema: string): string {
  return `
  CREATE TABLE "${schema}".store (format int NOT NULL, revision bigint NOT NULL);
  INSERT INTO "${schema}".store VALUES (${FORMAT}, ${NOW_MICROS_SQL.postgres});
  CREATE TABLE "${schema}".sessions (id text PRIMARY KEY, ends_at timestamptz NOT NULL);
  CREATE INDEX ON "${schema}".sessions (ends_at);
  CREATE TABLE "${schema}".entries (
    key text COLLATE "C" PRIMARY KEY, value bytea NOT NULL, revision bigint NOT NULL, session text
  );
  CREATE INDEX ON "${schema}".entries (session) WHERE session IS NOT NULL;`;
}

/**
 * Creates `next_revision`, which increments the revision and notifies listeners of the changed keys (see
 * `RevisionPoller`), and `lock`, which takes the global write lock and must be called first. `lock` also deletes expired
 * sessions and the session passed as `ended`, with their keys.
 */
function revisionFunctions(schema: string): string {
  return `
  CREATE OR REPLACE FUNCTION "${schema}".next_revision(VARIADIC changed text[]) RETURNS bigint LANGUAGE plpgsql AS $$
  DECLARE
    latest bigint;
    key text;
    sent text;
  BEGIN
    UPDATE "${schema}".store SET revision = revision + 1 WHERE revision = (${newestSql(schema)})
      RETURNING revision INTO STRICT latest;
    -- Unlike PERFORM, an assignment runs without starting the executor.
    FOREACH key IN ARRAY changed LOOP sent := pg_notify('${schema}', latest || ' ' || key); END LOOP;
    sent := pg_notify('${schema}', (latest - 1) || '>' || latest);
    RETURN latest;
  END $$;

  -- Lets no other write begin, and ends one session and those whose time is over.
  CREATE OR REPLACE FUNCTION "${schema}".lock(ended text DEFAULT NULL) RETURNS void LANGUAGE plpgsql AS $$
  DECLARE
    deleted text[];
    moment timestamptz;
  BEGIN
    PERFORM FROM "${schema}".store ORDER BY revision DESC LIMIT 1 FOR UPDATE;
    moment := clock_timestamp();
    IF ended IS NULL AND NOT EXISTS (SELECT FROM "${schema}".sessions WHERE ends_at <= moment) THEN RETURN; END IF;
    WITH gone AS (DELETE FROM "${schema}".sessions WHERE ends_at <= moment OR id = ended RETURNING id),
      of_gone AS (DELETE FROM "${schema}".entries USING gone WHERE session = gone.id RETURNING key)
      SELECT array_agg(key) INTO deleted FROM of_gone;
    IF deleted IS NOT NULL THEN PERFORM "${schema}".next_revision(VARIADIC deleted); END IF;
  END $$;`;
}

function sessionFunctions(schema: string): string {
  return `
  CREATE FUNCTION "${schema}".open_session(ttl_ms bigint, OUT id text) LANGUAGE sql AS $$
    INSERT INTO "${schema}".sessions VALUES (gen_random_uuid(), clock_timestamp() + ttl_ms * interval '1 ms')
      RETURNING id;
  $$;

  CREATE FUNCTION "${schema}".renew_session(of_id text, ttl_ms bigint, OUT is_alive boolean) LANGUAGE plpgsql AS $$
  BEGIN
    UPDATE "${schema}".sessions SET ends_at = clock_timestamp() + ttl_ms * interval '1 ms'
      WHERE id = of_id AND ends_at > clock_timestamp();
    is_alive := FOUND;
  END $$;`;
}

/**
 * Creates the write functions. `refusal` returns the error code of a failed write condition, or NULL if all conditions
 * hold.
 */
function writeFunctions(schema: string): string {
  return `
  CREATE FUNCTION "${schema}".refusal(of_key text, if_revision bigint, guard_key text, guard_token bigint)
  RETURNS text LANGUAGE plpgsql AS $$
  DECLARE found_revision bigint := coalesce((SELECT revision FROM "${schema}".entries WHERE key = of_key), 0);
  BEGIN
    IF guard_key IS NOT NULL
      AND NOT EXISTS (SELECT FROM "${schema}".entries WHERE key = guard_key AND revision = guard_token)
      THEN RETURN 'not-held'; END IF;
    IF if_revision <> found_revision THEN RETURN 'conflict'; END IF;
    RETURN NULL;
  END $$;

  CREATE FUNCTION "${schema}".put(
    of_key text, new_value bytea, of_session text, if_revision bigint, guard_key text, guard_token bigint,
    OUT refusal text, OUT revision bigint
  ) LANGUAGE plpgsql AS $$
  BEGIN
    PERFORM "${schema}".lock();
    refusal := "${schema}".refusal(of_key, if_revision, guard_key, guard_token);
    IF refusal IS NULL AND of_session IS NOT NULL
      AND NOT EXISTS (SELECT FROM "${schema}".sessions WHERE id = of_session) THEN refusal := 'session-lost'; END IF;
    IF refusal IS NOT NULL THEN RETURN; END IF;
    revision := "${schema}".next_revision(of_key);
    INSERT INTO "${schema}".entries AS old VALUES (of_key, new_value, put.revision, of_session)
      ON CONFLICT (key) DO UPDATE SET value = excluded.value, revision = excluded.revision, session = excluded.session;
  END $$;

  CREATE FUNCTION "${schema}".delete(
    of_key text, if_revision bigint, guard_key text, guard_token bigint, OUT refusal text
  ) LANGUAGE plpgsql AS $$
  BEGIN
    PERFORM "${schema}".lock();
    IF NOT EXISTS (SELECT FROM "${schema}".entries WHERE key = of_key) THEN
      refusal := 'missing';
    ELSE
      refusal := "${schema}".refusal(of_key, if_revision, guard_key, guard_token);
    END IF;
    IF refusal IS NOT NULL THEN RETURN; END IF;
    DELETE FROM "${schema}".entries WHERE key = of_key;
    PERFORM "${schema}".next_revision(of_key);
  END $$;`;
}

/**
 * Creates the read functions. Each starts with `look`, which removes expired sessions and returns the current revision.
 */
function readFunctions(schema: string): string {
  return `
  -- The revision, once the sessions are ended whose time is over.
  CREATE OR REPLACE FUNCTION "${schema}".look(OUT revision bigint) LANGUAGE plpgsql AS $$
  DECLARE moment timestamptz := clock_timestamp();
  BEGIN
    IF pg_is_in_recovery() THEN
      RAISE EXCEPTION 'it is a standby, which may be behind' USING ERRCODE = 'read_only_sql_transaction';
    END IF;
    IF EXISTS (SELECT FROM "${schema}".sessions WHERE ends_at <= moment) THEN PERFORM "${schema}".lock(); END IF;
    revision := (${newestSql(schema)});
  END $$;

  CREATE OR REPLACE FUNCTION "${schema}".list(from_key text, to_key text, most bigint)
  RETURNS TABLE (store_revision bigint, key text, value bytea, revision bigint) LANGUAGE plpgsql AS $$
  #variable_conflict use_column
  BEGIN
    PERFORM "${schema}".look();
    RETURN QUERY SELECT store.revision, entries.key, entries.value, entries.revision
      FROM (${newestSql(schema)}) AS store LEFT JOIN LATERAL (
        SELECT * FROM "${schema}".entries WHERE key >= from_key AND key < to_key ORDER BY key LIMIT most
      ) AS entries ON true ORDER BY entries.key;
  END $$;

  CREATE OR REPLACE FUNCTION "${schema}".previous(from_key text, to_key text, before bigint)
  RETURNS TABLE (key text, value bytea, revision bigint) LANGUAGE plpgsql AS $$
  #variable_conflict use_column
  BEGIN
    PERFORM "${schema}".look();
    RETURN QUERY SELECT key, value, revision FROM "${schema}".entries
      WHERE key >= from_key AND key < to_key AND revision < before ORDER BY revision DESC LIMIT 1;
  END $$;`;
}
