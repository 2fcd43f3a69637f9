import type { Clock } from '../../../base/core/clock.js';
import type { Report } from '../../../base/core/report.js';
import { Deadlines, retryForever } from '../../../base/waiting/index.js';
import { whenLasting } from '../../../io/client/errors.js';
import { NotLeaderError } from '../../../replication/log/log-errors.js';
import type { Replica, ReplicaNode } from '../../../replication/state/replica.js';
import type { storeState } from './state.js';
import type { UpkeepCalls } from './upkeep.js';

/** Options of {@link LeaseKeeper}. */
export interface LeaseKeeperOptions {
  readonly replica: Pick<Replica<typeof storeState, ReplicaNode>, 'local' | 'node'>;
  readonly upkeep: Pick<UpkeepCalls, 'keep' | 'expire'>;
  readonly clock: Clock;
  readonly random: (() => number) | undefined;
  /** Receives the errors of commands that keep failing. */
  readonly report: Report;
}

/** The backoff after a failed command. */
const PAUSES = { backoffMs: 200, maxBackoffMs: 1000 };

/** The maximum number of leases that one command expires. */
const MOST_AT_ONCE = 1000;

/**
 * Expires leases that are not renewed. Active only on the leader. Renewals bypass the log and live in the leader's
 * memory, so a new leader restarts the full TTL of every lease.
 */
export class LeaseKeeper {
  readonly #replica: LeaseKeeperOptions['replica'];
  readonly #clock: Clock;
  readonly #options: LeaseKeeperOptions;
  /** When each lease expires, by this member's clock. */
  readonly #ends = new Map<string, number>();
  readonly #deadlines: Deadlines<string>;
  /** Expired leases that have yet to be removed through the log. */
  readonly #due = new Set<string>();
  /**
   * The epoch that authorizes this member to expire leases (`keeper` in the state), or `null` while it is not the
   * leader.
   */
  #number: number | null = null;
  /** The sequence number of the newest tracked lease. */
  #lastLease = 0;
  #isEnding = false;
  readonly #over = new AbortController();
  /** Incremented on each leader change, to invalidate work that started earlier. */
  #run = 0;
  /** Resolves once this member has an epoch or is not the leader. */
  #takeover: Promise<void>;

  constructor(options: LeaseKeeperOptions) {
    const { replica, clock } = (this.#options = options);
    this.#replica = replica;
    this.#clock = clock;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#ends.size,
      isOpen: (id, deadline) => this.#ends.get(id) === deadline,
      expire: (id) => this.#expire(id),
    });
    replica.node.on('leader', () => {
      this.#takeover = this.#leaderChanged();
    });
    this.#takeover = this.#leaderChanged();
  }

  get #leads(): boolean {
    const { id, leader } = this.#replica.node.status();
    return leader === id && !this.#over.signal.aborted;
  }

  async #leaderChanged(): Promise<void> {
    const run = ++this.#run;
    this.#forget();
    await this.#retry(async () => {
      if (!this.#leads || run !== this.#run) return;
      const number = await this.#options.upkeep.keep();
      if (run !== this.#run) return;
      this.#number = number;
      this.applied();
    });
  }

  /** Repeats an attempt until it succeeds, or the member is closed. */
  async #retry(attempt: () => Promise<void>): Promise<void> {
    const { clock, random, report } = this.#options;
    const options = { ...PAUSES, clock, random, signal: this.#over.signal };
    await retryForever(options, attempt, whenLasting(clock, report)).catch(() => this.#forget());
  }

  #forget(): void {
    this.#number = null;
    this.#lastLease = 0;
    this.#isEnding = false;
    this.#ends.clear();
    this.#due.clear();
    this.#deadlines.close();
  }

  /** Starts tracking new leases. Call it each time the member has applied log entries. */
  applied(): void {
    if (this.#number === null) return;
    const { local } = this.#replica;
    const { keeper, lastLease } = local.head();
    if (keeper !== this.#number) return void (this.#takeover = this.#leaderChanged()); // a former leader's delayed command took the epoch
    while (lastLease > this.#lastLease) {
      const leases = local.leasesAfter(this.#lastLease);
      if (leases.length === 0) return void (this.#lastLease = lastLease);
      for (const [number, id, ttlMs] of leases) {
        this.#lastLease = number;
        this.#extend(id, this.#clock.now() + ttlMs);
      }
    }
  }

  #extend(id: string, end: number): void {
    this.#ends.set(id, end);
    this.#deadlines.add(id, end);
  }

  /**
   * Waits until this member has confirmed its leadership and tracks every lease.
   *
   * @throws NotLeaderError; any error of `node.read`
   */
  async #requireLeading(): Promise<void> {
    const { node, local } = this.#replica;
    if (this.#number === null) await this.#takeover;
    const number = this.#number;
    if (number !== null) await node.read();
    if (number === null || this.#number !== number || local.head().keeper !== number)
      throw new NotLeaderError(this.#leads ? null : node.status().leader);
  }

  /**
   * Renews leases. Resolves with each lease's TTL, or 0 if it has expired.
   *
   * @throws NotLeaderError; any error of `node.read`
   */
  async renew(ids: readonly string[]): Promise<number[]> {
    const now = this.#clock.now(); // read first: a new leader may start its countdown at any later time
    await this.#requireLeading();
    return this.#replica.local.ttls(ids).map((ttlMs, at) => {
      const id = ids[at]!;
      if (ttlMs === 0 || this.#due.has(id)) return 0;
      this.#extend(id, Math.max(now + ttlMs, this.#ends.get(id) ?? 0));
      return ttlMs;
    });
  }

  /**
   * Returns each lease's remaining time in milliseconds, or -1 if it has expired.
   *
   * @throws the same errors as {@link LeaseKeeper.renew}
   */
  async left(ids: readonly string[]): Promise<number[]> {
    await this.#requireLeading();
    const now = this.#clock.now();
    return ids.map((id) => (this.#ends.has(id) ? Math.max(this.#ends.get(id)! - now, 0) : -1));
  }

  #expire(id: string): void {
    this.#ends.delete(id);
    this.#due.add(id);
    if (!this.#isEnding) void this.#endDue();
  }

  async #endDue(): Promise<void> {
    const number = this.#number;
    const run = this.#run;
    const reigns = (): boolean => run === this.#run && this.#number !== null;
    this.#isEnding = true;
    await Promise.resolve(); // batch the leases that expire in the same tick
    while (reigns() && this.#due.size > 0) {
      await this.#retry(async () => {
        if (!reigns()) return;
        const ids = [...this.#due].slice(0, MOST_AT_ONCE);
        await this.#options.upkeep.expire(number!, ids);
        if (reigns()) for (const id of ids) this.#due.delete(id);
      });
    }
    if (reigns()) this.#isEnding = false;
  }

  /** Stops expiring leases. The next leader takes over. */
  close(): void {
    this.#over.abort();
    this.#run++;
    this.#forget();
  }
}
