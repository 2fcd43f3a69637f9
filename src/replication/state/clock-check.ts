import { JUMP_MS } from '../../base/clock/steady.js';
import type { Cancel, Clock } from '../../base/core/clock.js';
import type { NodeId } from '../../base/core/node-id.js';
import { deferred, waitAtMost } from '../../base/waiting/index.js';
import type { MemberProblem } from '../log/problems.js';
import { every } from './every.js';
import type { StateClock } from './state-clock.js';

/** What a {@link ClockCheck} needs. */
export interface ClockCheckOptions {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly time: StateClock;
  /** The other members. */
  readonly others: () => readonly NodeId[];
  /** Asks one of them for its time of day. */
  readonly timeOf: (member: NodeId) => Promise<unknown>;
}

/** When members first compare their clocks, and how often from then on, in milliseconds. */
const FIRST_MS = 2000;
const EVERY_MS = 30_000;

/** How often a member looks whether its clock was set, and how often it compares then. */
const LOOK_EVERY_MS = 1000;
const DISAGREEING_EVERY_MS = 5000;

/** How long commands wait for the clocks of silent members. */
const PATIENCE_MS = 1000;

/** Compares the clocks of the members: tells the time of the state what most of them say, and finds those that differ from this one. */
export class ClockCheck {
  readonly #options: ClockCheckOptions;
  readonly #cancel: Cancel;
  #differences: readonly MemberProblem[] = [];
  #comparedAt: number;
  #disagreed = false;

  constructor(options: ClockCheckOptions) {
    const { clock, time } = (this.#options = options);
    this.#comparedAt = clock.now() + FIRST_MS - EVERY_MS;
    this.#cancel = every(clock, LOOK_EVERY_MS, async () => {
      const { disagrees } = time;
      const everyMs = !disagrees ? EVERY_MS : this.#disagreed ? DISAGREEING_EVERY_MS : 0;
      this.#disagreed = disagrees;
      if (clock.now() - this.#comparedAt >= everyMs) await this.#compare();
    });
  }

  /** The clocks that differed at the last comparison, and the time of the state if it is ahead of all. */
  get problems(): MemberProblem[] {
    const { id, time } = this.#options;
    if (time.aheadMs <= JUMP_MS) return [...this.#differences];
    const message = `context.time is ${seconds(time.aheadMs)} s ahead of the clocks, because most members' clocks were wrong`;
    const remedy =
      'it runs 1 % slower until the clocks catch up; until then use ttlMs and delayMs, not expiresAt and at';
    return [...this.#differences, { member: id, reason: 'clock-differs', message, remedy }];
  }

  /** Before this member moves the time of the log far forward, it asks the others. */
  async confirm(): Promise<void> {
    const { clock, time } = this.#options;
    if (time.aheadMs >= -JUMP_MS) return;
    const confirmed = deferred();
    void this.#compare(confirmed.resolve).then(confirmed.resolve);
    await waitAtMost({ clock, timeoutMs: PATIENCE_MS, letsProcessEnd: true }, confirmed.promise);
  }

  /** @param agreed - is called when the answers so far are enough */
  async #compare(agreed = (): void => {}): Promise<void> {
    const { id, clock, time } = this.#options;
    const others = this.#options.others();
    this.#comparedAt = clock.now();
    const ahead = new Map<NodeId, number>();
    const isMajority = (count: number): boolean => 2 * (count + 1) > others.length + 1;
    const measure = async (member: NodeId): Promise<void> => {
      const aheadMs = await this.#aheadMs(member);
      if (aheadMs !== null) ahead.set(member, aheadMs);
      if (aheadMs === null || !isMajority(ahead.size)) return;
      time.agree([...ahead.values()]);
      if (isMajority([...ahead.values()].filter((ms) => Math.abs(ms) <= JUMP_MS).length)) agreed();
    };
    if (others.length === 0) time.agree([]);
    await Promise.all(others.map(measure));
    this.#differences = others.flatMap((member) => difference(id, member, ahead.get(member) ?? 0));
  }

  /** The member read its clock between question and answer, so a slow answer is never taken for a wrong clock. */
  async #aheadMs(member: NodeId): Promise<number | null> {
    const { time, timeOf } = this.#options;
    const askedAt = time.own();
    const theirs = await timeOf(member).catch(() => null); // it may be away, or of an older version
    if (typeof theirs !== 'number' || !Number.isFinite(theirs)) return null;
    return theirs < askedAt ? theirs - askedAt : Math.max(theirs - time.own(), 0);
  }

  close(): void {
    this.#cancel();
    this.#differences = [];
  }
}

/** More than a second is a problem, as in etcd. */
function difference(id: NodeId, member: NodeId, aheadMs: number): MemberProblem[] {
  if (Math.abs(aheadMs) <= JUMP_MS) return [];
  const message = `its clock is ${seconds(aheadMs)} s ${aheadMs > 0 ? 'ahead of' : 'behind'} that of ${id}`;
  const remedy = 'synchronize the clocks of all members with NTP: context.time follows the majority';
  return [{ member, reason: 'clock-differs', message, remedy }];
}

function seconds(ms: number): string {
  return (Math.abs(ms) / 1000).toFixed(1);
}
