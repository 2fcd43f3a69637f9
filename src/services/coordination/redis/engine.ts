import { compactBytes } from '../../../core/bytes.ts';
import type { Clock } from '../../../core/clock.ts';
import { EngineCalls } from '../../../engines/client/engine-calls.ts';
import type { ServerSettings } from '../../../engines/client/settings.ts';
import type { RedisAddress } from '../../../engines/redis/address.ts';
import type { RedisClient } from '../../../engines/redis/connection.ts';
import { RedisConnections } from '../../../engines/redis/connections.ts';
import { newIdentity } from '../../../host/driver/group.ts';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.ts';
import { decoder, StoredEntry, type Entry } from '../entry.ts';
import { requireWritten } from '../errors.ts';
import { RevisionPoller } from '../revision-poller.ts';
import { RollbackDetector, WRITES_LOST } from '../rollback-detector.ts';
import { DEFAULT_CAPS, type Enqueued, type Listing, type StoreCapabilities } from '../store.ts';
import { KEYS, SCRIPT, SCRIPT_IGNORING_MAXMEMORY } from './script.ts';

/** The reply of a script operation. */
type RedisReply = readonly (Uint8Array | null)[];

/** Options of {@link RedisEngine}. */
export interface RedisEngineOptions extends ServerSettings {
  readonly address: RedisAddress;
  readonly keyPrefix: string;
  readonly pollMs: number;
  /** Whether the process may exit while connections are open. */
  readonly letsProcessExit?: boolean;
  /** Whether to keep writing when the server is at `maxmemory`. Use it only for a store of bounded size. */
  readonly ignoresMaxmemory?: boolean;
}

/** A limit that includes all entries. */
const NO_LIMIT = Number.MAX_SAFE_INTEGER;

/**
 * A store in Redis. Each call runs one operation of the Lua script in `script.ts`. A write replies with the error code
 * of a failed condition, if any.
 */
export class RedisEngine implements StoreEngine {
  readonly name = 'Redis';
  readonly caps: StoreCapabilities = {
    ...DEFAULT_CAPS,
    keepsTtl: false,
    fencing: 'none',
    linearizable: false, // a failover loses acknowledged writes
  };
  readonly clock: Clock;
  readonly #connections: RedisConnections;
  readonly #calls: EngineCalls;
  readonly #poller: RevisionPoller;
  readonly #rollbacks: RollbackDetector;

  constructor(Redis: RedisClient, options: RedisEngineOptions) {
    const { clock, callTimeoutMs, keyPrefix, pollMs } = options;
    this.clock = clock;
    this.#connections = new RedisConnections(Redis, {
      ...options,
      lua: options.ignoresMaxmemory ? SCRIPT_IGNORING_MAXMEMORY : SCRIPT,
      keys: KEYS.map((key) => keyPrefix + key),
      onHint: (message) => this.#poller.hint(message),
    });
    this.#calls = new EngineCalls({ engine: this.name, clock, timeoutMs: callTimeoutMs });
    this.#rollbacks = new RollbackDetector(this.name, options.report, WRITES_LOST);
    this.#poller = new RevisionPoller({ clock, pollMs, readRevision: () => this.readRevision() });
  }

  get isPolled(): boolean {
    return true;
  }

  async #run(signal: AbortSignal | undefined, ...args: readonly (string | Uint8Array)[]): Promise<RedisReply> {
    const checkRevision = this.#rollbacks.beginCheck();
    const reply = (await this.#calls.run(signal, (callSignal) =>
      this.#connections.run(args, 'bytes', callSignal),
    )) as RedisReply;
    // The script appends the revisions before and after the call to every reply, so that a rollback of the server is
    // detected.
    for (const revision of reply.slice(-2)) checkRevision(BigInt(textOf(revision)));
    return reply.slice(0, -2);
  }

  /** Reads the revision of the last change, with the script's `look` operation. */
  async readRevision(): Promise<bigint> {
    const [revision] = await this.#run(undefined, 'look');
    return BigInt(textOf(revision));
  }

  evictionPolicy(): Promise<string | null> {
    return this.#calls.run(undefined, (callSignal) => this.#connections.evictionPolicy(callSignal));
  }

  async isReplica(): Promise<boolean> {
    return /^role:slave/m.test(
      await this.#calls.run(undefined, (callSignal) => this.#connections.info('replication', callSignal)),
    );
  }

  async openSession(ttlMs: number, signal?: AbortSignal): Promise<EngineSession> {
    const id = newIdentity();
    const ttl = `${Math.ceil(ttlMs)}`;
    await this.#run(signal, 'open_session', id, ttl);
    return {
      id,
      ttlMs,
      renew: async (callSignal) => (await this.#run(callSignal, 'renew_session', id, ttl)).length === 0,
      end: async () => void (await this.#run(undefined, 'end_session', id)),
    };
  }

  async get(key: string, signal?: AbortSignal): Promise<Entry | null> {
    const [entry] = await this.#run(signal, 'get', key);
    return entry ? entryOf(key, entry) : null;
  }

  async list(prefix: string, signal?: AbortSignal, limit = NO_LIMIT): Promise<Listing> {
    const [revision, ...found] = await this.#run(signal, 'list', prefix, `${limit}`);
    return { entries: entriesOf(found), revision: BigInt(textOf(revision)) };
  }

  async sessionKeys(): Promise<readonly string[]> {
    // Each item has the form `SESSION KEY`.
    return (await this.#run(undefined, 'owned')).map((pair) => textOf(pair).replace(/^\S+ /, ''));
  }

  async count(prefix: string, signal?: AbortSignal): Promise<number> {
    return Number(textOf((await this.#run(signal, 'count', prefix))[0]));
  }

  async previous(prefix: string, revision: bigint, signal?: AbortSignal): Promise<Entry | null> {
    return entriesOf(await this.#run(signal, 'previous', prefix, `${revision}`))[0] ?? null;
  }

  async put(key: string, value: string | Uint8Array, conditions: PutConditions, signal?: AbortSignal): Promise<bigint> {
    const { session = '' } = conditions;
    const [errorCode, revision] = await this.#run(signal, 'put', key, value, session, ...argsOf(conditions));
    requireWritten(textOf(errorCode), key, conditions);
    return BigInt(textOf(revision));
  }

  async enqueue(
    prefix: string,
    name: string,
    value: string | Uint8Array,
    session = '',
    signal?: AbortSignal,
  ): Promise<Enqueued> {
    const key = prefix + name;
    const [errorCode, revision, ...previous] = await this.#run(signal, 'enqueue', prefix, key, value, session);
    requireWritten(textOf(errorCode), key, { ifRevision: 0n });
    return { revision: BigInt(textOf(revision)), previous: entriesOf(previous)[0] ?? null };
  }

  async delete(key: string, conditions: WriteConditions, signal?: AbortSignal): Promise<boolean> {
    const errorCode = textOf((await this.#run(signal, 'delete', key, ...argsOf(conditions)))[0]);
    if (errorCode === 'missing') return false;
    requireWritten(errorCode, key, conditions);
    return true;
  }

  changed(prefix: string, { revision }: Listing, signal: AbortSignal): Promise<void> {
    this.#connections.listen();
    return this.#poller.changed(prefix, revision, signal);
  }

  async close(): Promise<void> {
    this.#calls.close();
    this.#connections.close();
  }
}

function argsOf({ ifRevision, guard }: WriteConditions): readonly string[] {
  return [`${ifRevision ?? ''}`, guard?.key ?? '', `${guard?.token ?? ''}`];
}

function textOf(bytes: Uint8Array | null | undefined): string {
  return decoder.decode(bytes ?? undefined);
}

/** Decodes a flat list of alternating keys and stored values. */
function entriesOf(found: RedisReply): readonly Entry[] {
  return Array.from({ length: found.length / 2 }, (_, i) => entryOf(textOf(found[2 * i]), found[2 * i + 1]!));
}

const SPACE = 0x20;

/**
 * Decodes an entry from its format in Redis.
 *
 * @param stored - the revision, the session and the value, separated by spaces
 */
function entryOf(key: string, stored: Uint8Array): Entry {
  const endOfRevision = stored.indexOf(SPACE);
  const value = stored.subarray(stored.indexOf(SPACE, endOfRevision + 1) + 1);
  return new StoredEntry(key, compactBytes(value), BigInt(textOf(stored.subarray(0, endOfRevision))));
}
