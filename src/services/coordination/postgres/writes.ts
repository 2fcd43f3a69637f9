import { toBase64 } from '../../../core/binary-text.ts';
import { Batch } from '../../../core/waiting/index.ts';
import { markPrepared } from '../../../engines/sql/prepared.ts';
import type { PutConditions } from '../engine.ts';
import type { KeyRange } from '../key-range.ts';
import { callInBatch, sendBatch, type BatchedCall } from '../sql/send-batch.ts';
import type { PostgresRow, PostgresSettings, PostgresValue } from './statements.ts';
import type { StoreTables } from './tables.ts';

/** The maximum number of writes per statement. Other processes wait while a statement runs. */
const MAX_WRITES = 100;
/** The maximum total size of the values in one statement. */
const MAX_WRITE_BYTES = 1024 ** 2;

/** A put, or a delete if `value` is `null`. */
interface KeyWrite {
  readonly key: string;
  readonly value: Uint8Array | null;
  readonly conditions: PutConditions;
  /** For an enqueue: the keys among which to find the previous entry. */
  readonly queue?: KeyRange;
}

type WriteCall = BatchedCall<PostgresRow> & { readonly write: KeyWrite };

/**
 * Batches a store's writes. A transaction holds the global write lock until its commit is on disk, so the server cannot
 * group commits. Instead one statement is in flight, and the writes that arrive meanwhile share the next.
 */
export class WriteBatcher {
  readonly #schema: string;
  readonly #tables: StoreTables;
  readonly #batch: Batch<WriteCall>;

  constructor(tables: StoreTables, { schema, clock }: PostgresSettings) {
    this.#schema = schema;
    this.#tables = tables;
    this.#batch = new Batch(MAX_WRITES, (calls) => sendBatch(calls, this.#send.bind(this)), {
      clock,
      weightOf: ({ write }) => Math.max(1, ((write.value?.length ?? 0) * MAX_WRITES) / MAX_WRITE_BYTES),
    });
  }

  /**
   * Queues a write, and resolves with its result row. The `refusal` column names the condition that failed, if any, and
   * `revision` holds the new revision. For an enqueue, the new revision is in `place` instead, and the other columns
   * describe the previous entry.
   */
  run(write: KeyWrite, callerSignal: AbortSignal | undefined): Promise<PostgresRow> {
    return callInBatch(this.#tables.calls, this.#batch, { write }, callerSignal);
  }

  async #send(calls: readonly WriteCall[], signal: AbortSignal): Promise<readonly PostgresRow[]> {
    if (calls.length === 1) {
      const [text, values] = singleWriteSql(this.#schema, calls[0]!.write);
      return this.#tables.selectWithin('write', markPrepared(text), values.length, () => values, signal);
    }
    const text = markPrepared(batchSql(this.#schema));
    const rows = await this.#tables.selectWithin('write', text, 1, () => [encodeWrites(calls)], signal);
    const byCall = new Map(rows.map((row) => [Number(row['at']), row]));
    return calls.map((_, index) => byCall.get(index) ?? {}); // an aborted call has no row
  }
}

/** The statement for one write, which is cheaper to plan than {@link batchSql}. */
function singleWriteSql(schema: string, { key, value, conditions, queue }: KeyWrite): [string, PostgresValue[]] {
  const { session = null, ifRevision, guard } = conditions;
  if (queue !== undefined) {
    const text = `SELECT place.refusal, place.revision AS place, before.*
      FROM "${schema}".put($1, $2, $3, 0, NULL, NULL) AS place
      LEFT JOIN LATERAL "${schema}".previous($4, $5, place.revision) AS before ON true`;
    return [text, [key, value, session, ...queue]];
  }
  const checks = [ifRevision?.toString() ?? null, guard?.key ?? null, guard?.token.toString() ?? null];
  if (value === null)
    return [`SELECT * FROM "${schema}".delete($1, $2::text::bigint, $3, $4::text::bigint)`, [key, ...checks]];
  const text = `SELECT * FROM "${schema}".put($1, $2, $3, $4::text::bigint, $5, $6::text::bigint)`;
  return [text, [key, value, session, ...checks]];
}

/**
 * Applies the writes of {@link encodeWrites} in order. The subquery reads `at` (the write's index in the batch), so
 * that equal writes never share a cached result.
 */
function batchSql(schema: string): string {
  return `SELECT done.at, done.refusal, done.revision AS place, before.key, before.value,
      coalesce(before.revision, done.revision) AS revision
    FROM json_to_recordset($1::text::json)
      AS w (at int, key text, value text, session text, expected bigint, guard text, token bigint, low text, high text)
    CROSS JOIN LATERAL (
      SELECT w.at, * FROM "${schema}".put(w.key, decode(w.value, 'base64'), w.session, w.expected, w.guard, w.token)
        WHERE w.value IS NOT NULL
      UNION ALL SELECT w.at, *, NULL FROM "${schema}".delete(w.key, w.expected, w.guard, w.token) WHERE w.value IS NULL
      OFFSET 0
    ) AS done
    LEFT JOIN LATERAL (
      SELECT * FROM "${schema}".previous(w.low, w.high, done.revision) WHERE w.low IS NOT NULL LIMIT 1
    ) AS before ON true`;
}

/** Encodes the writes as JSON, omitting aborted calls. */
function encodeWrites(calls: readonly WriteCall[]): string {
  const rows = calls.map(({ write: { key, value, conditions, queue } }, index) => ({
    at: index,
    key,
    value: value && toBase64(value),
    session: conditions.session,
    expected: conditions.ifRevision?.toString(),
    guard: conditions.guard?.key,
    token: conditions.guard?.token.toString(),
    low: queue?.[0],
    high: queue?.[1],
  }));
  return JSON.stringify(rows.filter(({ at: index }) => !calls[index]!.signal.aborted));
}
