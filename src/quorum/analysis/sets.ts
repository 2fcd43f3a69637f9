import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';

/** A set of members of a quorum system, as ascending indexes into the system's `members`. */
export type Positions = readonly number[];

/** The default maximum number of quorums to list. */
export const DEFAULT_LIMIT = 100_000;

/** Orders sets lexicographically. */
export function compareSets(a: Positions, b: Positions): number {
  for (let i = 0; i < a.length && i < b.length; i++) if (a[i] !== b[i]) return a[i]! - b[i]!;
  return a.length - b.length;
}

/** The members at these positions. */
export function membersAt(members: readonly NodeId[], set: Positions): NodeId[] {
  return set.map((i) => members[i]!);
}

/** Creates the error for a system with more than `limit` quorums. */
export function tooManyQuorums(limit: number): QuorateError {
  const remedy = 'raise the limit, use fewer members, or nest them in groups';
  return new QuorateError('quorums-too-many', `the system has more than ${limit} quorums; ${remedy}`);
}

/** The step budget per quorum. A step takes about a nanosecond, so a search gives up after a few seconds. */
const STEPS_PER_QUORUM = 20_000;

/** Counts and limits the steps of a search, since a few large quorums can cost as much as many small ones. */
export class StepBudget {
  readonly #limit: number;
  #remainingSteps: number;

  constructor(limit: number) {
    this.#limit = limit;
    this.#remainingSteps = STEPS_PER_QUORUM * Math.max(limit, DEFAULT_LIMIT);
  }

  /** Deducts steps from the budget. @throws QuorateError with code `quorums-too-many` if the budget is exhausted */
  spend(steps: number): void {
    this.#remainingSteps -= steps;
    if (this.#remainingSteps >= 0) return;
    const remedy = 'use fewer members, nest them in groups, or raise the limit';
    const message = `listing up to ${this.#limit} quorums of this system takes too long; ${remedy}`;
    throw new QuorateError('quorums-too-many', message);
  }
}
