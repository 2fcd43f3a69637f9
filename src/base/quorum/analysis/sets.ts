import { QuorateError } from '../../core/errors.js';
import type { NodeId } from '../../core/node-id.js';

/** A set of members: their positions in `members`, ascending. */
export type Positions = readonly number[];

/** How many quorums are listed at most, unless told otherwise. */
export const DEFAULT_LIMIT = 100_000;

/** Orders sets as words are in a dictionary. */
export function compareSets(one: Positions, other: Positions): number {
  for (let i = 0; i < one.length && i < other.length; i++) if (one[i] !== other[i]) return one[i]! - other[i]!;
  return one.length - other.length;
}

/** The members at these positions. */
export function named(members: readonly NodeId[], set: Positions): NodeId[] {
  return set.map((i) => members[i]!);
}

/** @returns the error that there are more quorums than a limit */
export function tooMany(limit: number): QuorateError {
  const remedy = 'raise the limit, use fewer members, or nest them in groups';
  return new QuorateError('quorums-too-many', `the system has more than ${limit} quorums; ${remedy}`);
}

/** How many steps each quorum may take. One is about a nanosecond, so that it is given up after some seconds. */
const STEPS_EACH = 20_000;

/** Counts and limits the steps of a search, since a few large quorums can cost as much as many small ones. */
export class Work {
  readonly #limit: number;
  #left: number;

  constructor(limit: number) {
    this.#limit = limit;
    this.#left = STEPS_EACH * Math.max(limit, DEFAULT_LIMIT);
  }

  /** @throws QuorateError with code `quorums-too-many` when it was too much */
  add(steps: number): void {
    this.#left -= steps;
    if (this.#left >= 0) return;
    const remedy = 'use fewer members, nest them in groups, or raise the limit';
    const message = `listing up to ${this.#limit} quorums of this system takes too long; ${remedy}`;
    throw new QuorateError('quorums-too-many', message);
  }
}
