/**
 * Protects the time that commands see (`context.time`) from one wrong clock. Members poll each other's clocks, and
 * follow the majority. A difference above `JUMP_MS` counts as a clock error.
 */
import { JUMP_MS } from '../../clock/steady.ts';
import type { Cancel, Clock } from '../../core/clock.ts';
import type { NodeId } from '../../core/node-id.ts';
import { waitAtMost } from '../../core/waiting/index.ts';
import type { MemberProblem } from '../../host/log/problems.ts';
import { every } from '../../host/requests/every.ts';
import type { StateClock } from './state-clock.ts';

/** Options of a {@link ClockCheck}. */
export interface ClockCheckOptions {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly time: StateClock;
  /** The other members. */
  readonly others: () => readonly NodeId[];
  /** Asks another member for its wall-clock time. */
  readonly timeOf: (member: NodeId) => Promise<unknown>;
  /** Resolves when the log shows that this member reaches a quorum. */
  readonly reachQuorum: () => Promise<unknown>;
}

/** The delay before the first clock comparison, in milliseconds. */
const FIRST_COMPARE_MS = 2000;
/** The normal interval between clock comparisons, in milliseconds. */
const COMPARE_EVERY_MS = 30_000;

/** How often a member checks whether its clock has jumped. */
const POLL_EVERY_MS = 1000;
/** The interval between clock comparisons after a jump. */
const COMPARE_AFTER_JUMP_MS = 5000;

/**
 * Commands can be held back until a majority of members has reported its clocks. This is the timeout of each round of
 * those requests.
 */
const ROUND_TIMEOUT_MS = 250;
/** After this many rounds, commands proceed without the clocks of the silent members. */
const MAX_ROUNDS = 8;

/**
 * Compares the members' clocks. Passes the majority's time to the state clock, and reports members whose clock differs
 * from the local clock.
 */
export class ClockCheck {
  readonly #options: ClockCheckOptions;
  readonly #cancel: Cancel;
  #skewProblems: readonly MemberProblem[] = [];
  #comparedAt: number;
  #disagreedAtLastPoll = false;
  /**
   * Whether a comparison with the other members' clocks has completed. Until then, the state's time relies on the local
   * clock alone.
   */
  #hasComparedClocks = false;
  #pendingConfirmation: Promise<void> | null = null;

  constructor(options: ClockCheckOptions) {
    const { clock, time } = (this.#options = options);
    this.#comparedAt = clock.now() + FIRST_COMPARE_MS - COMPARE_EVERY_MS;
    this.#cancel = every(clock, POLL_EVERY_MS, async () => {
      const { disagrees } = time;
      // Compare at once when the local clock jumps, then at short intervals while it disagrees with the state clock.
      const everyMs = !disagrees ? COMPARE_EVERY_MS : this.#disagreedAtLastPoll ? COMPARE_AFTER_JUMP_MS : 0;
      this.#disagreedAtLastPoll = disagrees;
      if (clock.now() - this.#comparedAt >= everyMs) await this.#compare();
    });
  }

  /** The clocks that differed in the last comparison, plus a problem if the state's time is ahead of the clocks. */
  get problems(): MemberProblem[] {
    const { id, time } = this.#options;
    if (time.aheadMs <= JUMP_MS) return [...this.#skewProblems];
    const message = `context.time is ${seconds(time.aheadMs)} s ahead of the clocks, because most members' clocks were wrong`;
    const remedy =
      'it runs 1 % slower until the clocks catch up; until then use ttlMs and delayMs, not expiresAt and at';
    return [...this.#skewProblems, { member: id, reason: 'clock-differs', message, remedy }];
  }

  /**
   * Keeps a wrong local clock from moving the log's time far forward. If the clock is well ahead of the log and was
   * never compared with other members, returns a promise for that comparison. Returns `null` if no wait is needed.
   */
  confirm(): Promise<void> | null {
    if (this.#hasComparedClocks || this.#options.time.aheadMs >= -JUMP_MS) return this.#pendingConfirmation;
    return (this.#pendingConfirmation ??= this.#compareUntilDone().finally(() => (this.#pendingConfirmation = null)));
  }

  async #compareUntilDone(): Promise<void> {
    const { clock, reachQuorum } = this.#options;
    const offsets = new Map<NodeId, number>();
    for (let round = 0; round < MAX_ROUNDS; round++) {
      const confirmed = Promise.withResolvers<void>();
      void this.#compare(offsets, confirmed.resolve).then(confirmed.resolve);
      await waitAtMost({ clock, timeoutMs: ROUND_TIMEOUT_MS, letsProcessExit: true }, confirmed.promise);
      if (this.#hasComparedClocks) return;
      await reachQuorum();
    }
    // Most members have not reported their clocks, yet the log has a quorum, as when a primary runs without its backup.
    // Commands must not wait forever, so use the offsets measured so far.
    this.#adoptOffsets(offsets);
  }

  #adoptOffsets(offsets: ReadonlyMap<NodeId, number>): void {
    const { time, others } = this.#options;
    time.agree([...offsets.values()], Math.max(others().length, offsets.size) + 1);
    this.#hasComparedClocks = true;
  }

  /**
   * Measures the other members' clock offsets, and passes them to the state clock once a majority has answered.
   *
   * @param offsets - collects how far each member's clock is ahead
   * @param onAgreed - called once a majority agrees with the local clock
   */
  async #compare(offsets = new Map<NodeId, number>(), onAgreed = (): void => {}): Promise<void> {
    const { id, clock } = this.#options;
    const others = this.#options.others();
    this.#comparedAt = clock.now();
    const isMajority = (count: number): boolean => 2 * (count + 1) > others.length + 1;
    const measure = async (member: NodeId): Promise<void> => {
      const aheadMs = await this.#measureOffset(member);
      if (aheadMs !== null) offsets.set(member, aheadMs);
      if (aheadMs === null || !isMajority(offsets.size)) return;
      this.#adoptOffsets(offsets);
      if (isMajority([...offsets.values()].filter((ms) => Math.abs(ms) <= JUMP_MS).length)) onAgreed();
    };
    if (others.length === 0) this.#adoptOffsets(offsets);
    await Promise.all(others.map(measure));
    this.#skewProblems = others.flatMap((member) => skewProblems(id, member, offsets.get(member) ?? 0));
  }

  /**
   * How far a member's clock is ahead. The result is 0 if the member's time lies between the local times of the request
   * and the response, so latency never looks like skew.
   */
  async #measureOffset(member: NodeId): Promise<number | null> {
    const { time, timeOf } = this.#options;
    const sentAt = time.localTime();
    // The member may be down.
    const memberTime = await timeOf(member).catch(() => null);
    if (typeof memberTime !== 'number' || !Number.isFinite(memberTime)) return null;
    return memberTime < sentAt ? memberTime - sentAt : Math.max(memberTime - time.localTime(), 0);
  }

  close(): void {
    this.#cancel();
    this.#skewProblems = [];
  }
}

/** Returns a problem if a member's clock is off by more than a second, the threshold that etcd uses. */
function skewProblems(id: NodeId, member: NodeId, aheadMs: number): MemberProblem[] {
  if (Math.abs(aheadMs) <= JUMP_MS) return [];
  const message = `its clock is ${seconds(aheadMs)} s ${aheadMs > 0 ? 'ahead of' : 'behind'} that of ${id}`;
  const remedy = 'synchronize the clocks of all members with NTP: context.time follows the majority';
  return [{ member, reason: 'clock-differs', message, remedy }];
}

function seconds(ms: number): string {
  return (Math.abs(ms) / 1000).toFixed(1);
}
