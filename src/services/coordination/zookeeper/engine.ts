/**
 * Implements the coordination store on ZooKeeper. Each key is a znode inside a folder (its parent znode). Each store
 * session has its own connection, and its keys are ephemeral znodes; all other calls share one connection.
 */
import { Buffer } from 'node:buffer';
import type { Clock } from '../../../core/clock.ts';
import { isQuorateError, TimeoutError, type QuorateError } from '../../../core/errors.ts';
import { WakeablePause } from '../../../core/waiting/index.ts';
import { EngineCalls } from '../../../engines/client/engine-calls.ts';
import type { ServerSettings } from '../../../engines/client/settings.ts';
import { reportUnlessOutage } from '../background.ts';
import type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../engine.ts';
import type { Entry } from '../entry.ts';
import { conflictError, notHeldError, SessionLostError } from '../errors.ts';
import { RollbackDetector } from '../rollback-detector.ts';
import { DEFAULT_CAPS, type Listing, type StoreCapabilities } from '../store.ts';
import { Connection, type ConnectionOptions } from './connection.ts';
import { isDisposable } from './empty-folders.ts';
import { listEntries, readEntry, type ZnodeReader } from './listing.ts';
import type { AccessList, Stat, Transaction, Watcher } from './load.ts';
import { ANY_VERSION, EMPTY, ZnodeRequests, revisionOf } from './nodes.ts';
import { splitKey, type ZnodePaths } from './paths.ts';
import { Predecessors } from './predecessors.ts';
import { Renewals } from './renewals.ts';

/** Options of {@link ZooKeeperEngine}. */
export interface ZooKeeperEngineOptions
  extends Omit<ConnectionOptions, 'ttlMs' | 'isOwner' | 'report'>, ServerSettings {
  readonly paths: ZnodePaths;
}

/**
 * The session timeout of the shared connection, which owns no locks, in milliseconds. ZooKeeper caps it at 20 ticks.
 */
const CONNECTION_TTL_MS = 30_000;

/** How long a watch relies on notifications before it re-reads, in milliseconds. */
const RECHECK_MS = 60_000;

/** The `ephemeralOwner` of persistent znodes. */
const NO_SESSION = '0'.repeat(16);

/** The stats of a key's parent znode and of its own znode. */
type KeyStats = readonly [folder: Stat | null, value: Stat | null];

/** A write to a key. */
interface ZnodeWrite extends WriteConditions {
  readonly key: string;
  /** Whether this is a deletion, which does nothing if the key is missing. */
  readonly isDeletion: boolean;
  /** Adds the write's operations to a transaction, based on the current znodes. */
  readonly addOperations: (transaction: Transaction, found: KeyStats) => Transaction;
}

/** A call that waits for changes of some nodes. */
interface Waiter {
  readonly paths: Set<string>;
  readonly pause: WakeablePause;
}

/** A store on ZooKeeper. */
export class ZooKeeperEngine implements StoreEngine {
  readonly name = 'ZooKeeper';
  readonly caps: StoreCapabilities = {
    ...DEFAULT_CAPS,
    maxValueBytes: 1_000_000, // a request is limited to 1 MiB, including the path
  };
  readonly clock: Clock;
  readonly #options: ZooKeeperEngineOptions;
  readonly #paths: ZnodePaths;
  readonly #acl: AccessList;
  readonly #calls: EngineCalls;
  readonly #waiters = new Set<Waiter>();
  /** One watcher for all requests, because the package registers the same function only once per znode. */
  readonly #watcher: Watcher = ({ path }) => {
    for (const { paths, pause } of this.#waiters) if (paths.has(path)) pause.wake();
  };
  readonly #sessionConnections = new Map<string, Connection>();
  readonly #predecessors = new Predecessors();
  readonly #rollbacks: RollbackDetector;
  #connection: Connection;
  #cluster: string | undefined;

  constructor(options: ZooKeeperEngineOptions) {
    const { clock, callTimeoutMs, library, paths, user } = options;
    this.#options = options;
    this.clock = clock;
    this.#paths = paths;
    this.#rollbacks = new RollbackDetector(this.name, options.report);
    this.#acl = user === null ? library.ACL.OPEN_ACL_UNSAFE : library.ACL.CREATOR_ALL_ACL;
    this.#calls = new EngineCalls({ engine: this.name, clock, timeoutMs: callTimeoutMs });
    this.#connection = this.#connect();
  }

  /**
   * ZooKeeper has no cluster id. The store's creation time serves as one, since it changes when the servers lose their
   * data.
   */
  get cluster(): string | undefined {
    return this.#cluster;
  }

  #connect(): Connection {
    const connection = new Connection({ ...this.#options, ttlMs: CONNECTION_TTL_MS, isOwner: false });
    connection.onChange(() => this.#waiters.forEach(({ pause }) => pause.wake())); // changes may have been missed
    connection.onChange(() => this.#predecessors.clear());
    return connection;
  }

  /**
   * Runs an action on a session's own connection if one is given, or else on the shared connection, which is replaced
   * when its session expires.
   */
  #run<Result>(
    callerSignal: AbortSignal | undefined,
    action: (nodes: ZnodeRequests) => Promise<Result>,
    sessionConnection?: Connection,
  ): Promise<Result> {
    return this.#call(callerSignal, sessionConnection, async (signal) =>
      action(new ZnodeRequests(sessionConnection ?? (await this.#getConnection(signal)), signal)),
    );
  }

  /** Runs a call, and adds the last connection error to a timeout. */
  async #call<Result>(
    callerSignal: AbortSignal | undefined,
    sessionConnection: Connection | undefined,
    action: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    try {
      return await this.#calls.run(callerSignal, action);
    } catch (error) {
      const cause = (sessionConnection ?? this.#connection).connectError;
      if (cause === undefined || callerSignal?.aborted === true || !isQuorateError(error, 'timeout')) throw error;
      throw new TimeoutError(this.name, this.#options.callTimeoutMs, { cause });
    }
  }

  async #getConnection(signal: AbortSignal): Promise<Connection> {
    for (;;) {
      if (this.#connection.ended.aborted) this.#connection = this.#connect();
      try {
        await this.#connection.untilConnected(signal);
        return this.#connection;
      } catch (error) {
        if (isQuorateError(signal.reason, 'timeout')) this.#connection.abandon();
        if (signal.aborted || !isQuorateError(error, 'unavailable')) throw error;
      }
    }
  }

  /** Creates the nodes that all stores need, if they are missing. */
  async prepare(): Promise<void> {
    await this.#run(undefined, (nodes) => this.#sync(nodes));
  }

  async openSession(ttlMs: number, callerSignal?: AbortSignal): Promise<EngineSession> {
    const { clock } = this;
    const openedAt = clock.now();
    const connection = new Connection({ ...this.#options, ttlMs, isOwner: true });
    const end = async (): Promise<void> => {
      this.#sessionConnections.delete(connection.id);
      await this.#calls.run(undefined, (signal) => connection.close(signal));
    };
    const abandon = (error: unknown): never => {
      end().catch(reportUnlessOutage(this.#options.report));
      throw error;
    };
    const { czxid } = await this.#run(callerSignal, (nodes) => this.#sync(nodes), connection).catch(abandon);
    const { id } = connection;
    this.#sessionConnections.set(id, connection);
    const renewals = new Renewals(connection.ttlMs, openedAt);
    const renew = async (signal: AbortSignal): Promise<boolean> => {
      const sentAt = clock.now();
      // Renew with a write, because a read would succeed even on a follower that is partitioned from the leader.
      const stat = await new ZnodeRequests(connection, signal).write(this.#paths.syncPath, EMPTY, ANY_VERSION);
      if (stat?.czxid.equals(czxid) !== true) abandon(new SessionLostError('the root node of the store was deleted'));
      renewals.add({ sentAt, answeredAt: clock.now() });
      return true;
    };
    return { id, ttlMs: connection.ttlMs, renew, countedAt: () => renewals.countedAt, end };
  }

  async get(key: string, callerSignal?: AbortSignal): Promise<Entry | null> {
    return this.#run(callerSignal, async (nodes) => {
      const [, entry] = await Promise.all([this.#sync(nodes), readEntry(this.#createReader(nodes), key)]);
      return entry;
    });
  }

  /**
   * Ensures that later reads on this connection are not stale, by writing a dummy znode. A follower may lag behind the
   * leader, but it must catch up to complete a write, and it handles a connection's requests in order.
   *
   * @returns the stat of the written znode, which has the store's revision
   */
  async #sync(nodes: ZnodeRequests): Promise<Stat> {
    const { syncPath } = this.#paths;
    for (;;) {
      const stat = await nodes.write(syncPath, EMPTY, ANY_VERSION);
      if (stat !== null) {
        this.#cluster = stat.ctime.readBigInt64BE().toString(16);
        return stat;
      }
      const { PERSISTENT } = this.#options.library.CreateMode;
      for (const path of await nodes.missing(syncPath)) await nodes.create(path, this.#acl, PERSISTENT);
    }
  }

  #createReader(nodes: ZnodeRequests, waiter?: Waiter): ZnodeReader {
    const watch = waiter && ((path: string): Watcher => (waiter.paths.add(path), this.#watcher));
    return { nodes, paths: this.#paths, watch };
  }

  async put(
    key: string,
    value: string | Uint8Array,
    conditions: PutConditions,
    callerSignal?: AbortSignal,
  ): Promise<bigint> {
    const { session = NO_SESSION } = conditions;
    const sessionConnection = this.#sessionConnections.get(session);
    if (sessionConnection === undefined && session !== NO_SESSION) throw new SessionLostError('ZooKeeper has ended it');
    const { EPHEMERAL, PERSISTENT } = this.#options.library.CreateMode;
    const mode = sessionConnection === undefined ? PERSISTENT : EPHEMERAL;
    const path = this.#paths.value(key);
    const data = typeof value === 'string' ? Buffer.from(value) : Buffer.from(value);
    const addOperations = (transaction: Transaction, [folder, found]: KeyStats): Transaction => {
      // The key already belongs to this session, so update it in place. Checking the folder's version ensures that the
      // znode has not been recreated by another session. Its own version is not checked here, so that unconditional
      // writes do not conflict.
      if (found?.ephemeralOwner.toString('hex') === session)
        return transaction.check(this.#paths.folder(key), folder!.version).setData(path, data, ANY_VERSION);
      if (found !== null) transaction.remove(path, ANY_VERSION); // a znode's session cannot be changed
      return transaction
        .create(path, EMPTY, this.#acl, mode)
        .setData(path, data, ANY_VERSION) // only the response to setData includes the revision
        .setData(this.#paths.folder(key), EMPTY, ANY_VERSION);
    };
    const write = { ...conditions, key, isDeletion: false, addOperations };
    const checkRevision = this.#rollbacks.beginCheck();
    return checkRevision((await this.#run(callerSignal, (nodes) => this.#write(nodes, write), sessionConnection))!);
  }

  async delete(key: string, conditions: WriteConditions, callerSignal?: AbortSignal): Promise<boolean> {
    const addOperations = (transaction: Transaction): Transaction =>
      transaction.remove(this.#paths.value(key), ANY_VERSION);
    const write = { ...conditions, key, isDeletion: true, addOperations };
    return (await this.#run(callerSignal, (nodes) => this.#write(nodes, write))) !== null;
  }

  /**
   * Performs a write with optimistic concurrency: reads the znodes, commits only if they are unchanged, and otherwise
   * retries. The first read may be stale, so a failed condition is confirmed with an up-to-date read before it is
   * thrown.
   *
   * @returns the revision, or `null` if there was nothing to delete
   */
  async #write(nodes: ZnodeRequests, write: ZnodeWrite): Promise<bigint | null> {
    const { key, guard, ifRevision, isDeletion, addOperations } = write;
    const { PERSISTENT } = this.#options.library.CreateMode;
    for (let isSynced = false; ; isSynced = true) {
      if (isSynced) await this.#sync(nodes);
      const [target, lock] = await Promise.all([
        this.#statKey(nodes, key),
        guard === undefined ? null : this.#statKey(nodes, guard.key),
      ]);
      const [folder, value] = target;
      if (isDeletion && value === null) {
        if (isSynced) return null;
        continue;
      }
      const unmetCondition = conditionError(write, value, lock);
      if (unmetCondition !== null) {
        if (isSynced) throw unmetCondition;
        continue;
      }
      const missing = folder === null ? await nodes.missing(this.#paths.folder(key)) : [];
      const revision = await nodes.commit((transaction) => {
        // Create folders in the same transaction as the key, since a listing may remove an empty folder.
        for (const path of missing) transaction.create(path, EMPTY, this.#acl, PERSISTENT);
        if (lock !== null) this.#requireUnchanged(transaction, guard!.key, lock);
        if (value !== null && ifRevision !== undefined) this.#requireUnchanged(transaction, key, target);
        addOperations(transaction, target);
      });
      if (revision === null) continue;
      if (isDeletion && folder!.numChildren === 1) await this.#removeFolders(nodes, key);
      return revision;
    }
  }

  /** Removes the ancestors of a deleted key, as long as they are empty and disposable. */
  async #removeFolders(nodes: ZnodeRequests, key: string): Promise<void> {
    for (let { folder } = splitKey(key); isDisposable(folder); { folder } = splitKey(folder.slice(0, -1))) {
      const removed = await nodes
        .remove(this.#paths.folder(folder), ANY_VERSION)
        .catch(reportUnlessOutage(this.#options.report));
      if (!removed) return;
    }
  }

  /** Reads the stats of a key and its folder. Retries if the key was created between the two requests. */
  async #statKey(nodes: ZnodeRequests, key: string): Promise<KeyStats> {
    for (;;) {
      const found = await Promise.all([nodes.stat(this.#paths.folder(key)), nodes.stat(this.#paths.value(key))]);
      const [folder, value] = found;
      if (value === null || (folder !== null && value.czxid.compare(folder.pzxid) <= 0)) return found;
    }
  }

  /**
   * Adds a check that a key is unchanged. A recreated znode restarts its version, so the folder's version is checked
   * too.
   */
  #requireUnchanged(transaction: Transaction, key: string, [folder, value]: KeyStats): void {
    transaction.check(this.#paths.folder(key), folder!.version).check(this.#paths.value(key), value!.version);
  }

  list(prefix: string, callerSignal?: AbortSignal, limit = Infinity): Promise<Listing> {
    return this.#list(prefix, callerSignal, limit);
  }

  #list(prefix: string, callerSignal: AbortSignal | undefined, limit: number, waiter?: Waiter): Promise<Listing> {
    return this.#run(callerSignal, async (nodes) =>
      listEntries(this.#createReader(nodes, waiter), prefix, limit, await this.#sync(nodes)),
    );
  }

  previous(prefix: string, revision: bigint, callerSignal?: AbortSignal): Promise<Entry | null> {
    return this.#run(callerSignal, async (nodes) =>
      this.#predecessors.find(this.#createReader(nodes), prefix, revision, await this.#sync(nodes)),
    );
  }

  count(prefix: string, callerSignal?: AbortSignal): Promise<number> {
    return this.#run(callerSignal, async (nodes) => {
      const [, folder] = await Promise.all([this.#sync(nodes), nodes.stat(this.#paths.folder(prefix))]);
      return folder?.numChildren ?? 0;
    });
  }

  async changed(prefix: string, lastListing: Listing, signal: AbortSignal): Promise<void> {
    await this.#watch(signal, async (waiter) => {
      const { entries } = await this.#list(prefix, signal, Infinity, waiter);
      const isSame = ({ key, revision }: Entry, index: number): boolean => {
        return lastListing.entries[index]?.key === key && lastListing.entries[index].revision === revision;
      };
      return entries.length !== lastListing.entries.length || !entries.every(isSame);
    });
  }

  async untilGone(key: string, signal: AbortSignal): Promise<void> {
    const isGone = async (waiter: Waiter): Promise<boolean> => {
      return this.#run(signal, async (nodes) => {
        await this.#sync(nodes);
        return (await readEntry(this.#createReader(nodes, waiter), key)) === null;
      });
    };
    while (!(await this.#watch(signal, isGone)));
  }

  /** Runs `check`, and waits for a change if it returns `false`. @returns the result of `check` */
  async #watch(signal: AbortSignal, check: (waiter: Waiter) => Promise<boolean>): Promise<boolean> {
    const waiter = { paths: new Set<string>(), pause: new WakeablePause(this.clock) };
    this.#waiters.add(waiter);
    try {
      if (await check(waiter)) return true;
      await waiter.pause.wait(RECHECK_MS, signal);
      signal.throwIfAborted();
      return false;
    } finally {
      this.#waiters.delete(waiter);
    }
  }

  async close(): Promise<void> {
    await this.#calls
      .run(undefined, (signal) => this.#connection.close(signal))
      .catch(reportUnlessOutage(this.#options.report));
    this.#calls.close();
  }
}

function conditionError(
  { key, ifRevision, guard }: ZnodeWrite,
  found: Stat | null,
  lock: KeyStats | null,
): QuorateError | null {
  if (guard !== undefined && revisionOf(lock?.[1]) !== guard.token) return notHeldError(guard);
  if (ifRevision !== undefined && revisionOf(found) !== ifRevision) return conflictError(key, ifRevision);
  return null;
}
