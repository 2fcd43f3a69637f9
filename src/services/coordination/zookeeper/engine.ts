import { Buffer } from 'node:buffer';
import type { Clock } from '../../../base/core/clock.js';
import { isQuorateError, type QuorateError } from '../../../base/core/errors.js';
import { WakeablePause } from '../../../base/waiting/index.js';
import { unlessAway } from '../background.js';
import { EngineCalls } from '../engine-calls.js';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.js';
import { StoredEntry, type Entry } from '../entry.js';
import { conflictError, notHeldError, SessionLostError } from '../errors.js';
import type { ServerSettings } from '../server.js';
import { USUAL_CAPS, type Listing, type StoreCapabilities } from '../store.js';
import { Connection, type ConnectionOptions } from './connection.js';
import type { AccessList, Stat, Transaction, Watcher } from './load.js';
import { readName, split, type Paths } from './paths.js';

/** What a {@link ZooKeeperEngine} is made with. */
export interface ZooKeeperEngineOptions
  extends Omit<ConnectionOptions, 'ttlMs' | 'isOwner' | 'report'>, ServerSettings {
  readonly paths: Paths;
}

/** The session of the connection that no lock depends on, in milliseconds. ZooKeeper shortens it to 20 ticks. */
const CONNECTION_TTL_MS = 30_000;

/** How long a watch trusts that it is told of changes, in milliseconds. */
const LOOK_AGAIN_MS = 60_000;

const EMPTY = Buffer.alloc(0);

/** The session of nodes that have none. */
const NOBODY = '0'.repeat(16);

/** A key as it was found: its node and the one above. */
type Found = readonly [folder: Stat | null, value: Stat | null];

/** A write to a key. */
interface Write extends WriteConditions {
  readonly key: string;
  /** Whether it only makes sense when the key is there. */
  readonly isDeletion: boolean;
  /** Adds it to a transaction, by what is there. */
  readonly add: (transaction: Transaction, found: Stat | null) => Transaction;
}

/** A call that waits for changes of some nodes. */
interface Waiter {
  readonly paths: Set<string>;
  readonly pause: WakeablePause;
}

const revisionOf = (stat: Stat | null | undefined): bigint => stat?.mzxid.readBigUInt64BE() ?? 0n;

/** A store on ZooKeeper. */
export class ZooKeeperEngine implements StoreEngine {
  readonly name = 'ZooKeeper';
  readonly caps: StoreCapabilities = {
    ...USUAL_CAPS,
    maxValueBytes: 1_000_000, // of a request of 1 MiB, which has the path, too
  };
  readonly clock: Clock;
  readonly #options: ZooKeeperEngineOptions;
  readonly #paths: Paths;
  readonly #access: AccessList;
  readonly #calls: EngineCalls;
  readonly #waiters = new Set<Waiter>();
  /** Given with each request: the package keeps the same function once for a node, however often it is given. */
  readonly #watcher: Watcher = ({ path }) => {
    for (const { paths, pause } of this.#waiters) if (paths.has(path)) pause.wake();
  };
  readonly #owners = new Map<string, Connection>();
  #connection: Connection;

  constructor(options: ZooKeeperEngineOptions) {
    const { clock, callTimeoutMs, library, paths, user } = options;
    this.#options = options;
    this.clock = clock;
    this.#paths = paths;
    this.#access = user === null ? library.ACL.OPEN_ACL_UNSAFE : library.ACL.CREATOR_ALL_ACL;
    this.#calls = new EngineCalls({ engine: this.name, clock, timeoutMs: callTimeoutMs });
    this.#connection = this.#connect();
  }

  #connect(): Connection {
    const connection = new Connection({ ...this.#options, ttlMs: CONNECTION_TTL_MS, isOwner: false });
    connection.onChange(() => this.#waiters.forEach(({ pause }) => pause.wake())); // changes may have been missed
    return connection;
  }

  /** Does something with the connection that no lock depends on. When its session is over there is another one. */
  #run<Result>(
    given: AbortSignal | undefined,
    action: (connection: Connection, signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    return this.#calls.run(given, async (signal) => action(await this.#connected(signal), signal));
  }

  async #connected(signal: AbortSignal): Promise<Connection> {
    for (;;) {
      if (this.#connection.over.aborted) this.#connection = this.#connect();
      try {
        await this.#connection.connected(signal);
        return this.#connection;
      } catch (error) {
        if (isQuorateError(signal.reason, 'timeout')) this.#connection.abandon();
        if (signal.aborted || !isQuorateError(error, 'unavailable')) throw error;
      }
    }
  }

  /** Creates the nodes that all stores need. */
  prepare(): Promise<void> {
    return this.#run(undefined, (connection, signal) => this.#prepare(connection, signal));
  }

  #prepare(connection: Connection, signal: AbortSignal): Promise<void> {
    const { root, now } = this.#paths;
    const above = root.split('/').map((_, index, names) => names.slice(0, index + 1).join('/'));
    return this.#create(connection, signal, [...above.slice(1), now]);
  }

  async #create(connection: Connection, signal: AbortSignal, paths: readonly string[]): Promise<void> {
    const { PERSISTENT } = this.#options.library.CreateMode;
    for (const path of paths) {
      await connection.ask(signal, (client, done) => client.create(path, EMPTY, this.#access, PERSISTENT, done));
    }
  }

  async openSession(ttlMs: number, given?: AbortSignal): Promise<EngineSession> {
    const connection = new Connection({ ...this.#options, ttlMs, isOwner: true });
    const end = async (): Promise<void> => {
      this.#owners.delete(connection.id);
      await this.#calls.run(undefined, (signal) => connection.close(signal));
    };
    try {
      await this.#calls.run(given, (signal) => connection.connected(signal));
    } catch (error) {
      end().catch(unlessAway(this.#options.report));
      throw error;
    }
    const { id } = connection;
    this.#owners.set(id, connection);
    const renew = async (signal: AbortSignal): Promise<boolean> => {
      await connection.ask(signal, (client, done) => client.exists(this.#paths.root, undefined, done));
      return true;
    };
    return { id, ttlMs: connection.ttlMs, renew, end };
  }

  async get(key: string, given?: AbortSignal): Promise<Entry | null> {
    return this.#run(given, async (connection, signal) => {
      const [, entry] = await Promise.all([this.#sync(connection, signal), this.#read(connection, signal, key)]);
      return entry;
    });
  }

  /**
   * Reads are answered by any server, which may be behind. A write takes it up to the present, and what is sent after it waits for it.
   *
   * @returns the revision of the store
   */
  async #sync(connection: Connection, signal: AbortSignal): Promise<bigint> {
    const { now } = this.#paths;
    const answer = await connection.ask<[Stat]>(signal, (client, done) => client.setData(now, EMPTY, -1, done));
    if (answer !== null) return revisionOf(answer[0]);
    await this.#prepare(connection, signal); // ZooKeeper has lost its data
    return this.#sync(connection, signal);
  }

  async #read(connection: Connection, signal: AbortSignal, key: string, waiter?: Waiter): Promise<Entry | null> {
    const path = this.#paths.value(key);
    waiter?.paths.add(path);
    const watcher = waiter && this.#watcher;
    const answer = await connection.ask<[Buffer | undefined, Stat]>(signal, (client, done) =>
      client.getData(path, watcher, done),
    );
    return answer === null ? null : new StoredEntry(key, answer[0] ?? EMPTY, revisionOf(answer[1]));
  }

  async put(key: string, value: string | Uint8Array, conditions: PutConditions, given?: AbortSignal): Promise<bigint> {
    const { session = NOBODY } = conditions;
    const owner = this.#owners.get(session);
    if (owner === undefined && session !== NOBODY) throw new SessionLostError('ZooKeeper has ended it');
    const { EPHEMERAL, PERSISTENT } = this.#options.library.CreateMode;
    const mode = owner === undefined ? PERSISTENT : EPHEMERAL;
    const path = this.#paths.value(key);
    const data = typeof value === 'string' ? Buffer.from(value) : Buffer.from(value);
    const add = (transaction: Transaction, found: Stat | null): Transaction => {
      if (found?.ephemeralOwner.toString('hex') === session) return transaction.setData(path, data, found.version);
      if (found !== null) transaction.remove(path, found.version); // nodes keep their session for life
      return transaction
        .create(path, EMPTY, this.#access, mode)
        .setData(path, data, -1) // only the answer to this has the revision
        .setData(this.#paths.folder(key), EMPTY, -1);
    };
    const write = { ...conditions, key, isDeletion: false, add };
    return (await this.#run(given, (connection, signal) => this.#write(owner ?? connection, signal, write)))!;
  }

  async delete(key: string, conditions: WriteConditions, given?: AbortSignal): Promise<boolean> {
    const add = (transaction: Transaction, found: Stat | null): Transaction =>
      transaction.remove(this.#paths.value(key), found!.version);
    const write = { ...conditions, key, isDeletion: true, add };
    return (await this.#run(given, (connection, signal) => this.#write(connection, signal, write))) !== null;
  }

  /**
   * Writes if nothing has changed since it looked, and looks again otherwise. Refuses only by what is there at present.
   *
   * @returns the revision; `null` when there was nothing to delete
   */
  async #write(connection: Connection, signal: AbortSignal, write: Write): Promise<bigint | null> {
    const { key, guard, isDeletion, add } = write;
    for (let isPresent = false; ; isPresent = true) {
      if (isPresent) await this.#sync(connection, signal);
      const [target, lock] = await Promise.all([
        this.#find(connection, signal, key),
        guard === undefined ? null : this.#find(connection, signal, guard.key),
      ]);
      const [folder, value] = target;
      if (isDeletion && value === null) {
        if (isPresent) return null;
        continue;
      }
      const refusal = refusalOf(write, value, lock);
      if (refusal !== null) {
        if (isPresent) throw refusal;
        continue;
      }
      if (folder === null) await this.#create(connection, signal, this.#paths.foldersOf(key));
      const answer = await connection.ask<[{ readonly stat?: Stat }[]]>(signal, (client, done) => {
        const transaction = client.transaction();
        if (lock !== null) this.#require(transaction, guard!.key, lock);
        if (value !== null) this.#require(transaction, key, target);
        add(transaction, value).commit(done);
      });
      if (answer !== null) return revisionOf(answer[0].find(({ stat }) => stat !== undefined)?.stat);
    }
  }

  #find(connection: Connection, signal: AbortSignal, key: string): Promise<Found> {
    const stat = async (path: string): Promise<Stat | null> => {
      const answer = await connection.ask<[Stat | null]>(signal, (client, done) =>
        client.exists(path, undefined, done),
      );
      return answer?.[0] ?? null;
    };
    return Promise.all([stat(this.#paths.folder(key)), stat(this.#paths.value(key))]);
  }

  /** The versions of a node begin again when it is deleted and created; that of its folder tells such nodes apart. */
  #require(transaction: Transaction, key: string, [folder, value]: Found): void {
    transaction.check(this.#paths.folder(key), folder!.version).check(this.#paths.value(key), value!.version);
  }

  list(prefix: string, given?: AbortSignal): Promise<Listing> {
    return this.#run(given, (connection, signal) => this.#list(connection, signal, prefix));
  }

  async #list(connection: Connection, signal: AbortSignal, prefix: string, waiter?: Waiter): Promise<Listing> {
    const { folder, name } = split(prefix);
    const now = await this.#sync(connection, signal);
    const entries = await this.#entries(connection, signal, folder, name, waiter);
    entries.sort((a, b) => (a.key < b.key ? -1 : 1));
    const revision = entries.reduce((highest, entry) => (entry.revision > highest ? entry.revision : highest), now);
    return { entries, revision };
  }

  /** The entries in a folder, and in those below it. */
  async #entries(
    connection: Connection,
    signal: AbortSignal,
    folder: string,
    begin: string,
    waiter?: Waiter,
  ): Promise<Entry[]> {
    const path = this.#paths.folder(folder);
    waiter?.paths.add(path);
    const watcher = waiter && this.#watcher;
    const answer = await connection.ask<[string[], Stat]>(signal, (client, done) =>
      client.getChildren(path, watcher, done),
    );
    if (answer === null && watcher !== undefined) {
      await connection.ask(signal, (client, done) => client.exists(path, watcher, done));
    }
    const found = (answer?.[0] ?? []).map(async (node) => {
      const { isFolder, name } = readName(node) ?? {};
      if (name?.startsWith(begin) !== true) return [];
      if (isFolder) return this.#entries(connection, signal, `${folder}${name}/`, '', waiter);
      const entry = await this.#read(connection, signal, folder + name, waiter);
      return entry === null ? [] : [entry];
    });
    return (await Promise.all(found)).flat();
  }

  async changed(prefix: string, known: Listing, over: AbortSignal): Promise<void> {
    await this.#watch(over, async (waiter) => {
      const { entries } = await this.#run(over, (connection, signal) => this.#list(connection, signal, prefix, waiter));
      const isSame = ({ key, revision }: Entry, index: number): boolean => {
        return known.entries[index]?.key === key && known.entries[index].revision === revision;
      };
      return entries.length !== known.entries.length || !entries.every(isSame);
    });
  }

  async untilGone(key: string, over: AbortSignal): Promise<void> {
    const isGone = async (waiter: Waiter): Promise<boolean> => {
      return this.#run(over, async (connection, signal) => {
        await this.#sync(connection, signal);
        return (await this.#read(connection, signal, key, waiter)) === null;
      });
    };
    while (!(await this.#watch(over, isGone)));
  }

  /** Looks, and waits for a change if that is not enough. @returns whether it was */
  async #watch(over: AbortSignal, look: (waiter: Waiter) => Promise<boolean>): Promise<boolean> {
    const waiter = { paths: new Set<string>(), pause: new WakeablePause(this.clock) };
    this.#waiters.add(waiter);
    try {
      if (await look(waiter)) return true;
      await waiter.pause.wait(LOOK_AGAIN_MS, over);
      over.throwIfAborted();
      return false;
    } finally {
      this.#waiters.delete(waiter);
    }
  }

  async close(): Promise<void> {
    await this.#calls
      .run(undefined, (signal) => this.#connection.close(signal))
      .catch(unlessAway(this.#options.report));
    this.#calls.close();
  }
}

function refusalOf({ key, ifRevision, guard }: Write, found: Stat | null, lock: Found | null): QuorateError | null {
  if (guard !== undefined && revisionOf(lock?.[1]) !== guard.token) return notHeldError(guard);
  if (ifRevision !== undefined && revisionOf(found) !== ifRevision) return conflictError(key, ifRevision);
  return null;
}
