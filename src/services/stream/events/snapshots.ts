import { crc32 } from '../../../core/crc32.ts';
import { InvalidOptionError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { Report } from '../../../core/report.ts';
import { encoder } from '../../../core/utf8.ts';
import { withAnySignal, withTimeout } from '../../../core/waiting/index.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { CoordinationStore } from '../../coordination/store.ts';
import type { Log } from '../log.ts';
import { StateCopy } from './state-copy.ts';
import { parseState, serializeState } from './state-text.ts';

/**
 * A store in which processes share snapshots. It may lose or evict them. Each method may return a promise. A `Map`
 * satisfies this interface.
 */
export interface SnapshotStore {
  /** Returns the snapshot stored under a key, as a string; `null` or `undefined` if the key is missing. */
  get(key: string, options?: CallOptions): string | null | undefined | PromiseLike<string | null | undefined>;
  /** Stores a snapshot, given as a string, under a key. Replaces any earlier snapshot under that key. */
  set(key: string, text: string, options?: CallOptions): unknown;
  /** Removes the snapshot stored under a key. A missing key is not an error. */
  delete(key: string, options?: CallOptions): unknown;
}

/** The option `snapshots` of an aggregate. */
export interface SnapshotOptions {
  /** The store that keeps the snapshots. Two kinds of aggregate on one stream need separate stores. */
  readonly store: SnapshotStore;
  /**
   * The version of the snapshot format. Raise it whenever `initial`, `evolve`, the schema or an upcaster changes.
   * Snapshots with a different version are ignored.
   */
  readonly schemaVersion: number;
  /** The snapshot interval, in events per key. @defaultValue 100 */
  readonly every?: number;
  /**
   * How long a call to the snapshot store may take, in milliseconds. If loading a snapshot takes longer, the state is
   * rebuilt from the key's events.
   *
   * @defaultValue 1000
   */
  readonly timeoutMs?: number;
}

/** Keeps snapshots in a `CoordinationStore`, under keys that begin with `prefix`. @throws InvalidOptionError */
export function storeSnapshots(store: CoordinationStore, prefix = 'snapshots/'): SnapshotStore {
  if (typeof (store as Partial<CoordinationStore> | undefined)?.put !== 'function')
    throw new InvalidOptionError('store', store, 'a CoordinationStore');
  return {
    get: async (key, options) => (await store.get(prefix + key, options))?.text,
    set: (key, text, options) => store.put(prefix + key, text, options),
    delete: (key, options) => store.delete(prefix + key, options),
  };
}

/** The metadata that is kept with the state of a key. */
export interface History {
  readonly version: number;
  /** Identifies the key's last record, by the id of the stream and the id of the record. */
  readonly last: string;
  /** The ids of the key's last commands, oldest first, each with the version before the command. */
  readonly commands: readonly (readonly [string, number])[];
  /** The key's version in the last snapshot that was sent to the store. */
  readonly stored: number;
}

/** The state and history of a key at one version. */
export interface Snapshot extends History {
  readonly state: StateCopy;
  /** Whether the snapshot was read in a transaction, so that its last event may have been rolled back. */
  readonly isTentative?: boolean;
}

/** The format version of stored snapshots. */
const FORMAT = 1;

/**
 * An aggregate's snapshots, in memory and in the snapshot store. The caller validates each snapshot against the stream.
 * Failures to load or save are reported, not thrown.
 */
export class Snapshots {
  readonly #log: Log;
  readonly #storeOptions: Required<SnapshotOptions> | undefined;
  readonly #maxBytes: number;
  readonly #initial: () => unknown;
  readonly #report: Report;
  /** An LRU cache, with the most recently used entry last. */
  readonly #cache = new Map<string, { readonly snapshot: Snapshot; readonly bytes: number }>();
  #bytes = 0;
  #hasReportedUncopyable = false;

  /** @throws InvalidOptionError */
  constructor(log: Log, options: SnapshotOptions | undefined, maxBytes: number, initial: () => unknown) {
    this.#log = log;
    this.#initial = initial;
    this.#storeOptions = options === undefined ? undefined : checkSnapshotOptions(options);
    this.#maxBytes = checkNumber('cacheBytes', maxBytes, { min: 0 });
    this.#report = log.link.reporter.failures(
      `a snapshot of the stream ${log.name} failed, so its events are read instead`,
    );
  }

  /** Returns the cached snapshot, without querying the store. */
  peek(key: string): Snapshot | undefined {
    return this.#cache.get(key)?.snapshot;
  }

  /** Returns the snapshot from the cache, or else from the store. @throws the signal's abort reason */
  async get(key: string, signal: AbortSignal | undefined): Promise<Snapshot | undefined> {
    if (this.#cache.has(key) || this.#storeOptions === undefined) return this.peek(key);
    try {
      const text = await this.#callStore(key, signal, (store, name, options) => store.get(name, options));
      return text === undefined || text === null ? undefined : this.#parse(key, text);
    } catch (error) {
      signal?.throwIfAborted();
      this.#reportFailure(error);
      return undefined;
    }
  }

  /** Takes a snapshot of a state. Returns `undefined` if the state cannot be copied exactly. */
  take({ version, last, commands, stored }: History, state: unknown): Snapshot | undefined {
    try {
      return { version, last, commands, stored, state: new StateCopy(state) };
    } catch (cause) {
      const remedy = 'use only plain objects, arrays, Map, Set and Date';
      const message = `a state of the stream ${this.#log.name} cannot be copied, so each call reads all its events; ${remedy}`;
      if (!this.#hasReportedUncopyable) this.#report(new QuorateError('not-encodable', message, { cause }));
      this.#hasReportedUncopyable = true;
      return undefined;
    }
  }

  /** Caches a snapshot, and also writes it to the store once every `every` events. */
  save(key: string, source: Snapshot): Snapshot {
    const isDue = source.version - source.stored >= (this.#storeOptions?.every ?? Infinity);
    const snapshot = isDue ? { ...source, stored: source.version } : source;
    if (isDue) this.#store(key, snapshot).catch((error: unknown) => this.#reportFailure(error));
    this.cache(key, snapshot);
    return snapshot;
  }

  /** Keeps a snapshot in memory only. */
  cache(key: string, snapshot: Snapshot): void {
    this.#evict(key);
    const payloadBytes = key.length + snapshot.last.length + snapshot.state.bytes;
    // The constants estimate the memory overhead per command and per snapshot.
    const bytes = snapshot.commands.reduce((sum, [id]) => sum + 64 + id.length, 256 + payloadBytes);
    if (bytes > this.#maxBytes) return;
    this.#cache.set(key, { snapshot, bytes });
    this.#bytes += bytes;
    while (this.#bytes > this.#maxBytes) this.#evict(this.#cache.keys().next().value!);
  }

  /** Reports that the stream lacks the last event of a snapshot, and drops the snapshot from memory. */
  reportLoss(key: string, { version }: Snapshot): void {
    const problem = `the key ${JSON.stringify(key)} of the stream ${this.#log.name} had version ${version}, but that event is gone`;
    this.#evict(key);
    this.#report(
      new QuorateError('state-damaged', `${problem}; unless you restored a backup, find out what removed it`),
    );
  }

  /**
   * Warns that a snapshot belongs to an earlier stream with this name. It is not an error, since the deletion may have
   * been intended.
   */
  warnOfNewStream(): void {
    const problem = `the stream ${this.#log.name} was created again, so keys that had events look new`;
    this.#log.link.reporter.warnOnce(
      'stream-deleted',
      problem,
      () => `${problem}; unless you deleted it, restore the server's data`,
    );
  }

  /** Removes the snapshots of a key. @throws the store's error */
  async delete(key: string, signal?: AbortSignal): Promise<void> {
    this.#evict(key);
    if (this.#storeOptions !== undefined)
      await this.#callStore(key, signal, (store, name, options) => store.delete(name, options));
  }

  /** Runs `delete` in the background. */
  deleteInBackground(key: string): void {
    this.delete(key).catch((error: unknown) => this.#reportFailure(error));
  }

  #evict(key: string): void {
    this.#bytes -= this.#cache.get(key)?.bytes ?? 0;
    this.#cache.delete(key);
  }

  async #store(key: string, snapshot: Snapshot): Promise<void> {
    const log = this.#log;
    const { version, last, commands, stored, state } = snapshot;
    const packed = { version, last, commands, stored, state: serializeState(state.copy()) };
    const { schemaVersion } = this.#storeOptions!;
    const body = JSON.stringify({ format: FORMAT, schemaVersion, fields: this.#fieldsChecksum(), snapshot: packed });
    await this.#callStore(key, undefined, (store, name, options) =>
      store.set(name, `${checksumOf(body)} ${body}`, options),
    );
    // Another process may have erased the key, and deleted its snapshot before this one arrived.
    const checkErased = (signal: AbortSignal): Promise<unknown> =>
      log.use(signal, ({ info }) => {
        const keyQuery = { partition: log.partitionOf(info, key), key, afterVersion: version };
        return log.link.engine.readKey(info, keyQuery, { signal });
      });
    await log.link.attempt(log.link.closed, checkErased).catch((error: unknown) => {
      if (!isQuorateError(error, 'erased')) throw error;
      return this.delete(key);
    });
  }

  #parse(key: string, text: string): Snapshot | undefined {
    const body = text.slice(text.indexOf(' ') + 1);
    if (text !== `${checksumOf(body)} ${body}`)
      throw new QuorateError('state-damaged', `the snapshot of ${JSON.stringify(key)} is damaged; it will be replaced`);
    const { format, schemaVersion, fields, snapshot } = JSON.parse(body) as Record<string, unknown>;
    if (format !== FORMAT || schemaVersion !== this.#storeOptions!.schemaVersion) return undefined;
    if (fields !== undefined && fields !== this.#fieldsChecksum()) return undefined;
    const packed = snapshot as History & { readonly state: string };
    return this.take(packed, parseState(packed.state));
  }

  /**
   * A checksum of the initial state's field names. It is stored with each snapshot, to reject snapshots that another
   * kind of aggregate wrote, or that predate a new field.
   */
  #fieldsChecksum(): number {
    return checksumOf(
      Object.keys(this.#initial() ?? {})
        .sort()
        .join(),
    );
  }

  #callStore<Result>(
    key: string,
    callerSignal: AbortSignal | undefined,
    request: (store: SnapshotStore, name: string, options: CallOptions) => Result | PromiseLike<Result>,
  ): Promise<Result> {
    const { store, timeoutMs } = this.#storeOptions!;
    const { name, link } = this.#log;
    return withAnySignal([callerSignal, link.closed], (signal) =>
      withTimeout({ clock: link.clock, timeoutMs, signal, what: 'the store of snapshots' }, (signal) =>
        request(store, `${name}/${key}`, { signal }),
      ),
    );
  }

  #reportFailure(error: unknown): void {
    if (!this.#log.link.closed.aborted) this.#report(error);
  }
}

function checksumOf(text: string): number {
  return crc32(encoder.encode(text));
}

function checkSnapshotOptions(options: SnapshotOptions): Required<SnapshotOptions> {
  checkOptionKeys('snapshots', options, 'store schemaVersion every timeoutMs');
  const { store, schemaVersion, every = 100, timeoutMs = 1000 } = options;
  return {
    store,
    schemaVersion: checkNumber('snapshots.schemaVersion', schemaVersion, { min: 1 }),
    every: checkNumber('snapshots.every', every, { min: 1 }),
    timeoutMs: checkNumber('snapshots.timeoutMs', timeoutMs, { min: 1, integer: false }),
  };
}
