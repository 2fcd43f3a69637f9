import type { Cancel, Clock } from '../../base/core/clock.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { MemberProblem } from '../log/problems.js';
import { every } from './every.js';

/** What a {@link ClockCheck} needs. */
export interface ClockCheckOptions {
  readonly id: NodeId;
  readonly clock: Clock;
  /** The other members. */
  readonly others: () => readonly NodeId[];
  /** Asks one of them for its time of day. */
  readonly timeOf: (member: NodeId) => Promise<unknown>;
}

/** When members first compare their clocks, and how often from then on, in milliseconds. */
const FIRST_MS = 2000;
const EVERY_MS = 30_000;

/** A larger difference is a problem, in milliseconds, as in etcd. */
const TOLERATED_MS = 1000;

/** Finds members whose clocks differ from this one. The time of a state jumps or stands still when one of them begins to lead. */
export class ClockCheck {
  readonly #options: ClockCheckOptions;
  readonly #cancel: Cancel;
  /** What the last comparison found. */
  problems: readonly MemberProblem[] = [];

  constructor(options: ClockCheckOptions) {
    this.#options = options;
    const check = async (): Promise<void> => {
      this.problems = (await Promise.all(options.others().map((member) => this.#compare(member)))).flat();
    };
    this.#cancel = every(options.clock, EVERY_MS, check, FIRST_MS);
  }

  /** The member read its clock between question and answer, so a slow answer is never taken for a wrong clock. */
  async #compare(member: NodeId): Promise<MemberProblem[]> {
    const { id, clock, timeOf } = this.#options;
    const askedAt = clock.wall();
    const theirs = await timeOf(member).catch(() => null); // it may be away, or of an older version
    if (typeof theirs !== 'number') return [];
    const [aheadMs, behindMs] = [theirs - clock.wall(), askedAt - theirs];
    if (Math.max(aheadMs, behindMs) <= TOLERATED_MS) return [];
    const seconds = (Math.max(aheadMs, behindMs) / 1000).toFixed(1);
    const message = `its clock is ${seconds} s ${aheadMs > behindMs ? 'ahead of' : 'behind'} that of ${id}`;
    const remedy = 'set the clocks of all members, as by NTP: context.time comes from the one that leads';
    return [{ member, reason: 'clock-differs', message, remedy }];
  }

  close(): void {
    this.#cancel();
    this.problems = [];
  }
}
