/**
 * Decides when an XA branch may take a connection from the pool, so that branches which wait for row locks cannot
 * starve the transaction that holds those locks.
 */
import { isQuorateError } from '../../../core/errors.ts';
import { backOffMs, sleep, sleepInBackground, waitAtMost } from '../../../core/waiting/index.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { knownPoolOf, poolOf, poolStateOf } from '../../../engines/sql/pools.ts';
import type { BranchContext } from '../branch.ts';
import type { BranchBounds } from './pinned-connections.ts';

/** The lock timeout of a branch that holds the pool's last connection. MariaDB and MySQL round it up to a second. */
const BRIEF_LOCK_TIMEOUT_MS = 20;

/** How long a probe waits for another connection before the pool counts as exhausted. */
const PROBE_MS = 50;

/** The backoff after a probe finds the pool exhausted, and after a brief lock wait times out. */
const [PROBE_BACKOFF, RETRY_BACKOFF] = [
  { backoffMs: 20, maxBackoffMs: 2000 },
  { backoffMs: 20, maxBackoffMs: 250 },
];

/**
 * The maximum number of transactions whose rank (their count of prepared branches) is tracked. It is bounded because
 * other processes may end them without notice.
 */
const MAX_RANKED = 10_000;

/** A branch's request for a connection. */
interface AdmissionRequest {
  /** How many branches its transaction has prepared in this pool. */
  readonly rank: number;
  /** Resolves on admission, with whether the branch may use its full lock timeout. */
  readonly admitted: PromiseWithResolvers<boolean>;
}

/**
 * Admission control for XA branches, which prevents a connection pool deadlock: branches that wait for a row lock could
 * take every connection, while the transaction that holds the lock needs one to continue and commit. The application
 * may hold part of the pool permanently, so the usable size is probed until the full size has been observed.
 */
export class Admission {
  readonly #database: Database;
  /** The waiting branches, highest rank first. */
  readonly #queue: AdmissionRequest[] = [];
  readonly #active = new Set<AdmissionRequest>();
  readonly #ranks = new Map<string, number>();
  /** How many admitted branches are known to hold a connection. */
  #connectionsInUse = 0;
  /** The most connections that the pool was seen to hand out at once. */
  #observedPoolSize = 0;
  #probeState: 'due' | 'running' | 'backing-off' = 'due';
  #failedProbes = 0;

  private constructor(database: Database) {
    this.#database = database;
  }

  /** Returns the instance that all branches of a pool share. */
  static of(database: Database): Admission {
    return (poolStateOf(poolOf(database)).xaAdmission ??= new Admission(database)) as Admission;
  }

  /**
   * Prepares a branch once it is admitted. A branch that got the pool's last connection waits only briefly for row
   * locks. If that wait times out, it releases the connection and queues again.
   *
   * @param boundsFor - returns the functions that begin, prepare and roll back the branch's transaction, for a given
   *   lock timeout
   */
  async run<Result>(
    { transaction, signal }: BranchContext,
    lockTimeoutMs: number,
    boundsFor: (waitMs: number) => BranchBounds,
    prepare: (bounds: BranchBounds) => Promise<Result>,
  ): Promise<Result> {
    const { clock } = this.#database;
    for (let failures = 1, waitedMs = 0; ; failures++) {
      const request = { rank: this.#ranks.get(transaction) ?? 0, admitted: Promise.withResolvers<boolean>() };
      let [mayWait, startedAt] = [true, 0];
      try {
        mayWait = await this.#enter(request, signal);
        startedAt = clock.now();
        const result = await prepare(
          this.#trackConnection(boundsFor(Math.min(mayWait ? Infinity : BRIEF_LOCK_TIMEOUT_MS, lockTimeoutMs))),
        );
        this.#raiseRank(transaction);
        return result;
      } catch (error) {
        waitedMs += clock.now() - startedAt;
        if (mayWait || waitedMs >= lockTimeoutMs || !isQuorateError(error, 'lock-timeout')) throw error;
      } finally {
        this.#leave(request);
      }
      const backoffMs = backOffMs(RETRY_BACKOFF, failures);
      waitedMs += backoffMs;
      await sleep(clock, backoffMs, signal);
    }
  }

  /** Drops the rank of a decided transaction, which prepares no more branches. */
  forget(transaction: string): void {
    this.#ranks.delete(transaction);
  }

  #raiseRank(transaction: string): void {
    this.#ranks.set(transaction, (this.#ranks.get(transaction) ?? 0) + 1);
    if (this.#ranks.size > MAX_RANKED) this.forget(this.#ranks.keys().next().value!);
  }

  async #enter(request: AdmissionRequest, signal: AbortSignal): Promise<boolean> {
    const position = request.rank === 0 ? -1 : this.#queue.findIndex(({ rank }) => rank < request.rank);
    this.#queue.splice(position < 0 ? this.#queue.length : position, 0, request);
    this.#admit();
    if (this.#active.has(request)) return request.admitted.promise;
    return (await waitAtMost({ clock: this.#database.clock, signal }, request.admitted.promise))!;
  }

  #leave(request: AdmissionRequest): void {
    if (!this.#active.delete(request) && this.#queue.includes(request))
      this.#queue.splice(this.#queue.indexOf(request), 1);
    this.#admit();
  }

  /**
   * Admits queued branches while a spare connection remains. The last connection goes only to a branch whose
   * transaction has prepared more branches (`rank`) than that of any active branch, since those may be waiting for its
   * locks.
   */
  #admit(): void {
    for (let [first] = this.#queue; first !== undefined; [first] = this.#queue) {
      const { rank, admitted } = first;
      // The 2 counts this branch's connection and one spare connection.
      const leavesSpare = this.#active.size + 2 <= this.#observedPoolSize;
      const mayGrow = this.#observedPoolSize < (knownPoolOf(this.#database)?.size ?? Infinity);
      if (!leavesSpare && mayGrow && this.#probeState === 'due') void this.#probeWithBackoff();
      if (!leavesSpare && (this.#probeState === 'running' || [...this.#active].some((other) => other.rank >= rank)))
        return;
      this.#active.add(this.#queue.shift()!);
      admitted.resolve(leavesSpare);
    }
  }

  async #probeWithBackoff(): Promise<void> {
    const before = this.#observedPoolSize;
    this.#probeState = 'running';
    await this.#probePool().catch((error: unknown) => {
      // Every queued branch would fail the same way.
      for (const { admitted } of this.#queue.splice(0)) admitted.reject(error);
    });
    this.#failedProbes = this.#observedPoolSize > before ? 0 : this.#failedProbes + 1;
    if (this.#failedProbes > 0 && this.#queue.length > 0) {
      this.#probeState = 'backing-off';
      this.#admit();
      await sleepInBackground(this.#database.clock, backOffMs(PROBE_BACKOFF, this.#failedProbes));
    }
    this.#probeState = 'due';
    this.#admit();
  }

  /** Checks whether the pool has two connections beyond those of the active branches. */
  #probePool(): Promise<void> {
    const database = this.#database;
    return database.connection(async () => {
      let heldByProbe = 1;
      const second = database.connection(async () => {
        this.#observedPoolSize = Math.max(this.#observedPoolSize, this.#connectionsInUse + heldByProbe + 1);
      });
      // An error only means that the server is at its connection limit, so it is ignored.
      await waitAtMost({ clock: database.clock, timeoutMs: PROBE_MS }, second).catch(() => {});
      heldByProbe = 0;
    });
  }

  /** Counts the connection of a branch from its first statement to its last. */
  #trackConnection(bounds: BranchBounds): BranchBounds {
    let isHolding = false;
    const setHolding = (holds: boolean): void => {
      this.#connectionsInUse += Number(holds) - Number(isHolding);
      isHolding = holds;
    };
    return {
      ...bounds,
      async begin(query) {
        setHolding(true);
        await bounds.begin(query).catch((error: unknown) => {
          setHolding(false);
          throw error;
        });
      },
      end: (query) => bounds.end(query).finally(() => setHolding(false)),
      undo: (query) => bounds.undo(query).finally(() => setHolding(false)),
    };
  }
}
