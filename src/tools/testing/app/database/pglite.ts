/**
 * The PGlite (in-process PostgreSQL) backend of simulated test apps.
 *
 * Single characters name the messages of PostgreSQL's wire protocol. Sent: `Q` Query, `P` Parse, `C` Close, `S` Sync.
 * Received: `1` ParseComplete, `T` RowDescription, `D` DataRow, `C` CommandComplete, `A` NotificationResponse, `E`
 * ErrorResponse.
 */
import nodeCrypto from 'node:crypto';
import type { Cancel } from '../../../../core/clock.ts';
import type { loadPg } from '../../../../services/app/node/databases.ts';
import { Replacements } from '../replace.ts';
import { selectText, type Backend, type Statement, type StatementResult, type TypeParsers } from './backend.ts';
import type { PgliteHandle } from './types.ts';
import { decodeErrorFields, executeMessages, decodeFields, message, splitMessages, decodeValues } from './wire.ts';

type Pg = Awaited<ReturnType<typeof loadPg>>;

const MAX_PREPARED = 500;
/** PGlite buffers enough random bytes for this many UUIDs. */
const BUFFERED_UUIDS = 64;

/**
 * Lists tables (kind `r`), partitioned tables (`p`) and sequences (`S`) as `[name, kind, mayHaveRows]`. OIDs below
 * 16384 belong to system objects.
 */
const RELATIONS = `SELECT format('%I.%I', nspname, relname), relkind::text,
    (relname !~ '^quorate_' OR pg_relation_size(c.oid) > 0)::text
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE c.oid >= 16384 AND relkind IN ('r', 'p', 'S') AND nspname !~ '^pg_' ORDER BY relkind = 'S', c.oid`;

/** Runs statements on PGlite through the wire protocol, which is synchronous and leaves type parsing to `pg`. */
export class PgliteBackend implements Backend {
  readonly dialect = 'postgres';
  onNotification?: (channel: string, payload: string) => void;
  readonly #handle: PgliteHandle;
  readonly #pg: Pg;
  /**
   * The names of quorate's prepared statements, by SQL text. Planning them again at each poll would dominate the test's
   * running time.
   */
  readonly #preparedStatementNames = new Map<string, string>();

  constructor(handle: PgliteHandle, pg: Pg) {
    this.#handle = handle;
    this.#pg = pg;
  }

  get isInTransaction(): boolean {
    return this.#handle.isInTransaction();
  }

  execute(statement: Statement): StatementResult {
    const { text, values = [] } = statement;
    const mayPrepare =
      /^\s*(SELECT|WITH|UPDATE|INSERT)\b/.test(text) &&
      /quorate_|^SELECT (1 FROM pg_|pg_notify)/.test(text) &&
      !text.includes(';');
    if (values.length === 0 && !mayPrepare) return this.#read(this.#send([message('Q', text, '\0')]), statement);
    const known = this.#preparedStatementNames.get(text);
    const name =
      known ??
      (mayPrepare && this.#preparedStatementNames.size < MAX_PREPARED
        ? `quorate_${this.#preparedStatementNames.size}`
        : '');
    const parse = known === undefined ? [message('P', `${name}\0${text}\0\0\0`)] : [];
    const response = this.#send([...parse, ...executeMessages(name, values)]);
    if (name !== '' && response.some(([type]) => type === '1')) this.#preparedStatementNames.set(text, name);
    return this.#read(response, statement);
  }

  snapshot(): () => void {
    const relations = selectText(this, RELATIONS);
    const names = new Set(relations.map(([name]) => name));
    const inserts = relations.flatMap(([name, kind, mayHaveRows]) =>
      kind === 'p' || mayHaveRows === 'false' ? [] : this.#dumpRelation(name!, kind!),
    );
    return () => {
      const current = selectText(this, RELATIONS);
      const drops = current
        .filter(([name]) => !names.has(name))
        .map(([name, kind]) => `DROP ${kind === 'S' ? 'SEQUENCE' : 'TABLE'} IF EXISTS ${name} CASCADE`);
      const used = current.filter(
        ([name, kind, mayHaveRows]) => names.has(name) && kind !== 'S' && mayHaveRows === 'true',
      );
      // Use TRUNCATE instead of DELETE, so that rows inserted later have the same physical order in every run. The
      // `replica` role disables triggers during the restore.
      const truncate = used.length > 0 ? `TRUNCATE ${used.map(([name]) => name).join()}` : '';
      this.execute({
        text: ['SET LOCAL session_replication_role = replica', ...drops, truncate, ...inserts].join(';'),
      });
    };
  }

  simulate(): Cancel {
    this.execute({ text: `SELECT setseed(${Math.random()})` });
    this.#discardRandomBytes();
    return () => {
      this.#send([
        ...[...this.#preparedStatementNames.values()].map((name) => message('C', `S${name}\0`)),
        message('S'),
      ]);
      this.#preparedStatementNames.clear();
      this.execute({ text: 'SELECT pg_advisory_unlock_all()' });
    };
  }

  /** Returns the statements that restore a sequence or refill a table. */
  #dumpRelation(name: string, kind: string): string[] {
    const literal = `'${name.replaceAll("'", "''")}'`;
    const columns = `SELECT string_agg(quote_ident(attname), ',') FROM pg_attribute
      WHERE attrelid = ${literal}::regclass AND attnum > 0 AND NOT attisdropped AND attgenerated = ''`;
    const insert = 'INSERT INTO %1$s (%2$s) OVERRIDING SYSTEM VALUE SELECT %2$s FROM unnest(%3$L::%1$s[])';
    const text =
      kind === 'S'
        ? `SELECT format('SELECT setval(%L, %s, %L)', ${literal}, last_value, is_called) FROM ${name};`
        : `SELECT format('${insert}', ${literal}, (${columns}), array_agg(t.*)) FROM ONLY ${name} t HAVING count(*) > 0;`;
    return selectText(this, text).flat();
  }

  /** Drains PGlite's buffer of random bytes, so that all later random bytes come from the seeded generator. */
  #discardRandomBytes(): void {
    const replacements = new Replacements();
    let isRefilled = false;
    replacements.set(nodeCrypto, 'randomFillSync', (bytes: Uint8Array) => {
      isRefilled = true;
      bytes.set(nodeCrypto.randomBytes(bytes.length));
    });
    try {
      for (let count = 0; count <= BUFFERED_UUIDS && !isRefilled; count++)
        this.execute({ text: 'SELECT gen_random_uuid()' });
    } finally {
      replacements.undo();
    }
  }

  #send(messages: readonly Buffer[]): [type: string, body: Buffer][] {
    const chunks: Buffer[] = [];
    const onRawData = (bytes: Uint8Array): void => void chunks.push(Buffer.from(bytes));
    const { setTimeout } = globalThis;
    // Disable the server's timers: `idle_in_transaction_session_timeout` would end the only session.
    Reflect.set(globalThis, 'setTimeout', () => undefined);
    void this.#handle.execProtocolRawStream(Buffer.concat(messages), { syncToFs: false, onRawData });
    globalThis.setTimeout = setTimeout;
    return [...splitMessages(Buffer.concat(chunks))];
  }

  /** Returns the result of the last statement in a response. */
  #read(response: readonly [string, Buffer][], statement: Statement): StatementResult {
    const types: TypeParsers = statement.types ?? this.#pg.types;
    let result: StatementResult = { command: '', rowCount: null, rows: [], fields: [] };
    let { rows, fields } = result;
    for (const [type, body] of response) {
      if (type === 'T') fields = decodeFields(body);
      else if (type === 'D') {
        const row = decodeValues(body).map((text, at) =>
          text === null ? null : types.getTypeParser(fields[at]!.dataTypeID!, 'text')(text),
        );
        rows.push(
          statement.rowMode === 'array' ? row : Object.fromEntries(fields.map(({ name }, at) => [name, row[at]])),
        );
      } else if (type === 'C') {
        const [, command, count] = /^(\w+).*?(\d*)$/.exec(body.toString('utf8', 0, body.length - 1))!;
        result = { command: command!, rowCount: count ? Number(count) : null, rows, fields };
        [rows, fields] = [[], []];
      } else if (type === 'A') {
        const [channel, payload] = body.toString('utf8', 4).split('\0');
        this.onNotification?.(channel!, payload!);
      } else if (type === 'E') {
        const details = decodeErrorFields(body);
        throw Object.assign(new this.#pg.DatabaseError(details['message']!, body.length, 'error'), details);
      }
    }
    return result;
  }
}
