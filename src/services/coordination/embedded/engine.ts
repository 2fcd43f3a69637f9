import { fromBinary, keyText, toBinary } from '../../../core/binary-text.ts';
import type { Clock } from '../../../core/clock.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import type { Calls } from '../../../replication/state/define.ts';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.ts';
import { StoredEntry, type Entry } from '../entry.ts';
import { conflictError, notHeldError, SessionLostError } from '../errors.ts';
import { DEFAULT_CAPS, type Enqueued, type Listing, type StoreCapabilities } from '../store.ts';
import type { ChangesAfter, StoreChange } from '../watches.ts';
import type { StoreAccess } from './access.ts';
import { readRowsPaged } from './pages.ts';
import type { Change, KeyRow } from './read.ts';
import { ROW_FIELDS, rangeOf } from './rows.ts';
import type { storeState } from './state.ts';

/**
 * Adapts the embedded store to the `StoreEngine` interface. Listings are read in pages that fit `roomBytes`, the
 * client's payload limit.
 */
export class EmbeddedEngine implements StoreEngine {
  readonly name = 'quorate';
  readonly caps: StoreCapabilities = { ...DEFAULT_CAPS, watch: 'push', maxKeyBytes: 4096 };
  readonly clock: Clock;
  hasAnswered = false;
  readonly #access: StoreAccess;
  readonly #calls: Calls<typeof storeState>;
  /** The calls bound to each abort signal. They are cached because all locks of a session pass the same signal. */
  readonly #callsBySignal = new WeakMap<AbortSignal, Calls<typeof storeState>>();

  constructor(access: StoreAccess) {
    this.clock = access.clock;
    this.#access = access;
    this.#calls = access.with({});
  }

  /** Returns the store's commands and queries, bound to an abort signal. */
  #bindCalls(signal: AbortSignal | undefined): Calls<typeof storeState> {
    if (signal === undefined) return this.#calls;
    const calls = this.#callsBySignal.get(signal) ?? this.#access.with({ signal });
    this.#callsBySignal.set(signal, calls);
    return calls;
  }

  /** Records that the store has responded, and returns the response. */
  #markAnswered<Answer>(answer: Answer): Answer {
    this.hasAnswered = true;
    return answer;
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const id = this.#markAnswered(await awaitCall('openSession', 'reads', this.#access.grant(ttlMs, signal)));
    return {
      id,
      ttlMs,
      renew: async (renewSignal) => (await this.#access.renew([id], renewSignal))[0] !== 0,
      end: async () => void (await this.#access.revoke(id)),
    };
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    const row = this.#markAnswered(await this.#bindCalls(signal).get(toBinary(key)));
    return row === null ? null : toEntry([toBinary(key), row]);
  }

  put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint> {
    const written = this.#bindCalls(signal).put(
      toBinary(key),
      toBinary(value),
      conditions.session,
      encodeConditions(conditions),
    );
    return written.then(this.#toRevision, (error: unknown) => {
      throw translateError('put', error, key, conditions);
    });
  }

  readonly #toRevision = (revision: number): bigint => BigInt(this.#markAnswered(revision));

  async enqueue(
    prefix: string,
    name: string,
    value: string | Uint8Array,
    session: string | undefined,
    signal?: AbortSignal,
  ): Promise<Enqueued> {
    const key = prefix + name;
    try {
      const calls = this.#bindCalls(signal);
      const pending = calls.enqueue(toBinary(prefix), toBinary(key), toBinary(value), session);
      const [revision, previous] = this.#markAnswered(await pending);
      return { revision: BigInt(revision), previous: previous && toEntry(previous) };
    } catch (error) {
      throw translateError('enqueue', error, key, { ifRevision: 0n });
    }
  }

  async delete(key: string, conditions: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    try {
      return this.#markAnswered(await this.#bindCalls(signal).remove(toBinary(key), encodeConditions(conditions)));
    } catch (error) {
      throw translateError('delete', error, key, conditions);
    }
  }

  async list(prefix: string, signal?: AbortSignal, limit?: number): Promise<Listing> {
    const range = rangeOf(toBinary(prefix));
    const { roomBytes } = this.#access;
    const listing = readRowsPaged({ ...range, roomBytes, ...(limit !== undefined && { limit }) }, (page) =>
      this.#bindCalls(signal).range(page),
    );
    const { rows, revision } = this.#markAnswered(await awaitCall('list', 'reads', listing));
    return { entries: rows.map(toEntry), revision: BigInt(revision) };
  }

  async sessionKeys(): Promise<readonly string[]> {
    const { rows } = await readRowsPaged({ from: '', roomBytes: this.#access.roomBytes }, (page) =>
      this.#calls.range(page),
    );
    return rows.filter(([, row]) => row[ROW_FIELDS.lease] !== '').map(([key]) => keyText(key));
  }

  async count(prefix: string, signal?: AbortSignal): Promise<number> {
    const counting = this.#bindCalls(signal).range({ ...rangeOf(toBinary(prefix)), limit: 0 });
    return this.#markAnswered(await awaitCall('count', 'reads', counting)).count;
  }

  async previous(prefix: string, revision: bigint, signal?: AbortSignal): Promise<Entry | null> {
    const row = this.#markAnswered(await this.#bindCalls(signal).previous(toBinary(prefix), Number(revision)));
    return row && toEntry(row);
  }

  async changesAfter(prefix: string, revision: bigint, signal?: AbortSignal): Promise<ChangesAfter> {
    const answer = await this.#access.watch({ ...rangeOf(toBinary(prefix)), after: Number(revision) }, signal);
    return { changes: answer.changes && answer.changes.map(toChange), revision: BigInt(answer.revision) };
  }

  close(): Promise<void> {
    return this.#access.close();
  }
}

/** Converts write conditions to the form that the state's commands accept. Returns `undefined` if there are none. */
function encodeConditions({
  ifRevision,
  guard,
}: WriteConditions): { ifRevision?: number; guard?: [string, number] } | undefined {
  if (ifRevision === undefined && guard === undefined) return undefined;
  return {
    ...(ifRevision !== undefined && { ifRevision: Number(ifRevision) }),
    ...(guard !== undefined && { guard: [toBinary(guard.key), Number(guard.token)] }),
  };
}

/** Translates a command's error into the error that all engines use. */
function translateError(
  call: string,
  cause: unknown,
  key: string,
  { ifRevision = 0n, guard }: WriteConditions,
): unknown {
  if (isQuorateError(cause, 'conflict')) return conflictError(key, ifRevision, { cause });
  if (isQuorateError(cause, 'not-held')) return notHeldError(guard!, { cause });
  if (isQuorateError(cause, 'session-lost')) return new SessionLostError('the store has ended it', { cause });
  return relabelTimeout(call, 'writes', cause);
}

/** Converts a row to a store entry. */
export function toEntry([key, [value, , revision]]: KeyRow): Entry {
  return new StoredEntry(keyText(key), fromBinary(value), BigInt(revision));
}

function toChange([key, revision, row]: Change): StoreChange {
  if (row !== null) return { type: 'put', entry: toEntry([key, row]) };
  return { type: 'delete', key: keyText(key), revision: BigInt(revision) };
}

type CallKind = 'reads' | 'writes';

/** Awaits the result of a public call. @throws the call's error, as rewritten by `relabelTimeout` */
export async function awaitCall<Result>(call: string, kind: CallKind, answer: Promise<Result>): Promise<Result> {
  try {
    return await answer;
  } catch (error) {
    throw relabelTimeout(call, kind, error);
  }
}

/** Rewrites a timeout error to name the user's call instead of the internal command or query. */
function relabelTimeout(call: string, kind: CallKind, error: unknown): unknown {
  if (!isQuorateError(error, 'timeout')) return error;
  const { outcome, cause } = error;
  const remedy =
    kind === 'writes' && outcome === 'unknown' ? '. It may have happened: read before you write again' : '';
  return new QuorateError('timeout', error.message.replace(/^\w+/, call) + remedy, { outcome, cause });
}
