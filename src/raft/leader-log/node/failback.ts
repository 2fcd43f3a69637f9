/** Failback returns leadership to a preferred member once that member has recovered and stayed healthy for a while. */
import type { Clock } from '../../../core/clock.ts';
import { checkNodeId, type NodeId } from '../../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { type Reporter } from '../../../core/report.ts';
import type { LeaderLogState } from '../state.ts';
import type { LeaderLogStatus } from './status.ts';

/** The option `failback`: which member should lead whenever it can. */
export interface FailbackOptions {
  /** The id of the preferred member. It must be a voter. */
  readonly to: NodeId;
  /**
   * How long that member must answer and keep up with storing and applying the log, without a break, before it leads
   * again. In milliseconds.
   * @defaultValue 30 election timeouts
   */
  readonly afterMs?: number;
}

/**
 * Validates the `failback` option and fills in its defaults.
 * @throws InvalidOptionError
 */
export function resolveFailback(
  options: FailbackOptions | undefined,
  electionTimeoutMs: number,
): Required<FailbackOptions> | null {
  if (options === undefined) return null;
  const { to, afterMs = 30 * electionTimeoutMs } = checkOptionKeys('failback', options, 'to afterMs');
  return {
    to: checkNodeId('failback.to', to),
    afterMs: checkNumber('failback.afterMs', afterMs, { min: 0, integer: false }),
  };
}

/**
 * A leadership transfer blocks writes, so a failed transfer is retried only after at least this many election timeouts.
 */
const RETRY_AFTER_TIMEOUTS = 30;

type Status = Pick<
  LeaderLogStatus,
  'id' | 'leader' | 'term' | 'members' | 'learners' | 'peers' | 'commitIndex' | 'changing' | 'transferringTo'
>;

interface FailbackNode {
  status(): Status;
  transferLeadership(to: NodeId): Promise<unknown>;
}

interface FailbackHost {
  /** The node's driver. Its `over` field is the reason why the node closed, or `null` while the node is open. */
  readonly driver: { readonly over: unknown };
  /** Resolves after one heartbeat interval. */
  heartbeat(): Promise<void>;
}

interface FailbackSettings {
  readonly reporter: Reporter;
  readonly clock: Clock;
  readonly failback: Required<FailbackOptions> | null;
  readonly tuning: { readonly electionTimeoutMs: number };
}

/** Starts the failback, if the option is set. The preferred member then reports its applied index to the leader. */
export function startFailback(
  node: FailbackNode,
  host: FailbackHost,
  settings: FailbackSettings,
  state: LeaderLogState,
): void {
  if (settings.failback === null) return;
  const { to } = settings.failback;
  state.failbackTo = to;
  void runFailback(node, host, settings, () => state.peers.find(({ id }) => id === to)?.appliedIndex ?? Infinity);
}

/**
 * Transfers leadership to the preferred member whenever it has been healthy for long enough, until the node closes.
 *
 * @param appliedIndex - the index that the preferred member has applied; `Infinity` if it does not report that
 */
export async function runFailback(
  node: FailbackNode,
  host: FailbackHost,
  settings: FailbackSettings,
  appliedIndex = (): number => Infinity,
): Promise<void> {
  if (settings.failback === null) return;
  const { clock, reporter } = settings;
  const { to, afterMs } = settings.failback;
  const { electionTimeoutMs } = settings.tuning;
  const report = reporter.failures(`the failback to ${to} failed`);
  const health = new FollowerHealth(to, electionTimeoutMs);
  const isOpen = (): boolean => host.driver.over === null;
  let retryAt = -Infinity;
  while (isOpen()) {
    await host.heartbeat();
    const status = node.status();
    if (status.leader !== status.id) continue;
    if (!status.members.includes(to) && !status.learners.includes(to)) {
      const message = `failback.to is ${to}, but the voters are ${status.members.join(', ')}; name one of them, or add ${to}`;
      reporter.warnOnce('invalid-option', `failback ${to}`, () => message);
    }
    const dueAt = Math.max(health.healthySince(status, appliedIndex(), clock.now()) + afterMs, retryAt);
    if (clock.now() < dueAt || status.changing || status.transferringTo !== null) continue;
    try {
      await node.transferLeadership(to);
    } catch (error) {
      retryAt = clock.now() + Math.max(afterMs, RETRY_AFTER_TIMEOUTS * electionTimeoutMs);
      if (isOpen()) report(error);
    }
  }
}

/** Tracks a voter's health: whether it responds, and stores and applies each committed entry, within a timeout. */
class FollowerHealth {
  readonly #id: NodeId;
  readonly #timeoutMs: number;
  #since = Infinity;
  /**
   * A commit index, sampled at time `at`, that the follower must reach within the timeout. The live commit index is not
   * used, because under load even a healthy follower may always trail it.
   */
  #target = { term: 0, index: 0, at: -Infinity };

  constructor(id: NodeId, timeoutMs: number) {
    this.#id = id;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Returns the time since which the follower has been healthy, or `Infinity` if it is unhealthy. Called at each
   * heartbeat.
   */
  healthySince({ term, peers, commitIndex }: Status, appliedIndex: number, now: number): number {
    const peer = peers.find(({ id }) => id === this.#id);
    const isResponsive = peer !== undefined && peer.voter && peer.silentMs < this.#timeoutMs;
    const mustReset = !isResponsive || term !== this.#target.term || now - this.#target.at > this.#timeoutMs;
    if (!mustReset && Math.min(peer.matchIndex, appliedIndex) < this.#target.index) return this.#since;
    this.#since = mustReset ? Infinity : Math.min(this.#since, now);
    this.#target = { term, index: Math.max(1, commitIndex), at: now };
    return this.#since;
  }
}
