import { QuorateError } from '../../core/errors.js';
import type { NodeId } from '../../core/node-id.js';

/** A set of members: their positions in `members`, ascending. */
export type Positions = readonly number[];

/** The default maximum number of quorums to list. */
export const DEFAULT_LIMIT = 100_000;

/** Orders sets lexicographically. */
export function compareSets(one: Positions, other: Positions): number {
  for (let i = 0; i < one.length && i < other.length; i++) if (one[i] !== other[i]) return one[i]! - other[i]!;
  return one.length - other.length;
}

/** The members at these positions. */
export function named(members: readonly NodeId[], set: Positions): NodeId[] {
  return set.map((i) => members[i]!);
}

/** Creates the error for a system with more than `limit` quorums. */
export function tooMany(limit: number): QuorateError {
  const remedy = 'raise the limit, use fewer members, or nest them in groups';
  return new QuorateError('quorums-too-many', `the system has more than ${limit} quorums; ${remedy}`);
}

/** The step budget per quorum. A step takes about a nanosecond, so a search gives up after a few seconds. */
const STEPS_EACH = 20_000;

/** Counts and limits the steps of a search, since a few large quorums can cost as much as many small ones. */
export class Work {
  readonly #limit: number;
  #left: number;

  constructor(limit: number) {
    this.#limit = limit;
    this.#left = STEPS_EACH * Math.max(limit, DEFAULT_LIMIT);
  }

  /** @throws QuorateError with code `quorums-too-many` if the budget is exhausted */
  add(steps: number): void {
    this.#left -= steps;
    if (this.#left >= 0) return;
    const remedy = 'use fewer members, nest them in groups, or raise the limit';
    const message = `listing up to ${this.#limit} quorums of this system takes too long; ${remedy}`;
    throw new QuorateError('quorums-too-many', message);
  }
}
