import type { Clock } from '../../../core/clock.ts';
import type { Report } from '../../../core/report.ts';
import { Deadlines, retryForever, onLeaseSkip, Lifetime } from '../../../core/waiting/index.ts';
import { throttleReports } from '../../../engines/client/errors.ts';
import { NotLeaderError } from '../../../host/log/log-errors.ts';
import type { Replica, ReplicaNode } from '../../../replication/state/replica.ts';
import type { MaintenanceCalls } from './maintenance.ts';
import type { storeState } from './state.ts';

/** Options of {@link LeaseKeeper}. */
export interface LeaseKeeperOptions {
  readonly replica: Pick<Replica<typeof storeState, ReplicaNode>, 'local' | 'node'>;
  readonly maintenance: Pick<MaintenanceCalls, 'keep' | 'expire'>;
  readonly clock: Clock;
  readonly random: (() => number) | undefined;
  /** Receives the errors of commands that keep failing. */
  readonly report: Report;
}

/** The backoff after a failed command. */
const BACKOFF = { backoffMs: 200, maxBackoffMs: 1000 };

/** The maximum number of leases that one command expires. */
const MAX_BATCH = 1000;

/**
 * Expires leases that are not renewed. Active only on the leader. Renewals bypass the log and live in the leader's
 * memory, so a new leader restarts the full TTL of every lease.
 */
export class LeaseKeeper {
  readonly #replica: LeaseKeeperOptions['replica'];
  readonly #clock: Clock;
  readonly #options: LeaseKeeperOptions;
  /** When each lease expires, by this member's clock. */
  readonly #expiries = new Map<string, number>();
  readonly #deadlines: Deadlines<string>;
  /** Expired leases that have yet to be removed through the log. */
  readonly #expiredLeases = new Set<string>();
  /**
   * The lease epoch, which authorizes this member to expire leases, or `null` while it is not the leader. The `keep`
   * command starts a new epoch, and the state stores the current epoch as `keeper`.
   */
  #epoch: number | null = null;
  /** The sequence number of the newest tracked lease. */
  #lastLease = 0;
  #isExpiring = false;
  readonly #lifetime = new Lifetime('the lease keeper');
  /** Incremented on each leader change, to invalidate work that started earlier. */
  #generation = 0;
  /** Resolves once this member has an epoch or is not the leader. */
  #takeover: Promise<void>;

  constructor(options: LeaseKeeperOptions) {
    const { replica, clock } = (this.#options = options);
    this.#replica = replica;
    this.#clock = clock;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#expiries.size,
      isOpen: (id, deadline) => this.#expiries.get(id) === deadline,
      expire: (id) => this.#expire(id),
    });
    onLeaseSkip(clock, (advance) => this.#expiries.forEach((expiresAt, id) => this.#extend(id, advance(expiresAt))));
    replica.node.on('leader', () => {
      this.#takeover = this.#leaderChanged();
    });
    this.#takeover = this.#leaderChanged();
  }

  get #isLeader(): boolean {
    const { id, leader } = this.#replica.node.status();
    return leader === id && !this.#lifetime.isClosed;
  }

  async #leaderChanged(): Promise<void> {
    const generation = ++this.#generation;
    this.#reset();
    await this.#retry(async () => {
      if (!this.#isLeader || generation !== this.#generation) return;
      const epoch = await this.#options.maintenance.keep();
      if (generation !== this.#generation) return;
      this.#epoch = epoch;
      this.onApplied();
    });
  }

  /** Repeats an attempt until it succeeds, or the member is closed. */
  async #retry(attempt: () => Promise<void>): Promise<void> {
    const { clock, random, report } = this.#options;
    const options = { ...BACKOFF, clock, random, signal: this.#lifetime.signal };
    await retryForever(options, attempt, throttleReports(clock, report)).catch(() => this.#reset());
  }

  #reset(): void {
    this.#epoch = null;
    this.#lastLease = 0;
    this.#isExpiring = false;
    this.#expiries.clear();
    this.#expiredLeases.clear();
    this.#deadlines.close();
  }

  /** Starts tracking new leases. Call it each time the member has applied log entries. */
  onApplied(): void {
    if (this.#epoch === null) return;
    const { local } = this.#replica;
    const { keeper: currentEpoch, lastLease } = local.head();
    // A former leader's delayed `keep` command replaced this member's epoch, so start a new epoch.
    if (currentEpoch !== this.#epoch) return void (this.#takeover = this.#leaderChanged());
    while (lastLease > this.#lastLease) {
      const leases = local.leasesAfter(this.#lastLease);
      if (leases.length === 0) return void (this.#lastLease = lastLease);
      for (const [sequence, id, ttlMs] of leases) {
        this.#lastLease = sequence;
        this.#extend(id, this.#clock.now() + ttlMs);
      }
    }
  }

  #extend(id: string, expiresAt: number): void {
    this.#expiries.set(id, expiresAt);
    this.#deadlines.add(id, expiresAt);
  }

  /**
   * Waits until this member has confirmed its leadership and tracks every lease.
   *
   * @throws NotLeaderError; any error of `node.read`
   */
  async #confirmLeadership(): Promise<void> {
    const { node, local } = this.#replica;
    if (this.#epoch === null) await this.#takeover;
    const epoch = this.#epoch;
    if (epoch !== null) await node.read();
    if (epoch === null || this.#epoch !== epoch || local.head().keeper !== epoch)
      throw new NotLeaderError(this.#isLeader ? null : node.status().leader);
  }

  /**
   * Renews leases. Resolves with each lease's TTL, or 0 if it has expired.
   *
   * @throws NotLeaderError; any error of `node.read`
   */
  async renew(ids: readonly string[]): Promise<number[]> {
    // Read the clock before confirming leadership. Any later leader then takes over after `now`, so the full TTL that
    // it grants lasts at least as long as this renewal promises.
    const now = this.#clock.now();
    await this.#confirmLeadership();
    return this.#replica.local.ttls(ids).map((ttlMs, index) => {
      const id = ids[index]!;
      if (ttlMs === 0 || this.#expiredLeases.has(id)) return 0;
      this.#extend(id, Math.max(now + ttlMs, this.#expiries.get(id) ?? 0));
      return ttlMs;
    });
  }

  /**
   * Returns each lease's remaining time in milliseconds, or -1 if it has expired.
   *
   * @throws the same errors as {@link LeaseKeeper.renew}
   */
  async remainingMs(ids: readonly string[]): Promise<number[]> {
    await this.#confirmLeadership();
    const now = this.#clock.now();
    return ids.map((id) => (this.#expiries.has(id) ? Math.max(this.#expiries.get(id)! - now, 0) : -1));
  }

  #expire(id: string): void {
    this.#expiries.delete(id);
    this.#expiredLeases.add(id);
    if (!this.#isExpiring) void this.#expireDue();
  }

  async #expireDue(): Promise<void> {
    const epoch = this.#epoch;
    const generation = this.#generation;
    const isStillLeader = (): boolean => generation === this.#generation && this.#epoch !== null;
    this.#isExpiring = true;
    await Promise.resolve(); // batch the leases that expire in the same tick
    while (isStillLeader() && this.#expiredLeases.size > 0) {
      await this.#retry(async () => {
        if (!isStillLeader()) return;
        const ids = [...this.#expiredLeases].slice(0, MAX_BATCH);
        await this.#options.maintenance.expire(epoch!, ids);
        if (isStillLeader()) for (const id of ids) this.#expiredLeases.delete(id);
      });
    }
    if (isStillLeader()) this.#isExpiring = false;
  }

  /** Stops expiring leases. The next leader takes over. */
  close(): void {
    void this.#lifetime.close();
    this.#generation++;
    this.#reset();
  }
}
