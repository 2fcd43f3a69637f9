import { InvalidOptionError } from '../../../core/errors.ts';
import type { RateRule } from '../limits/algorithm.ts';
import { MAX_DEBT_MS } from '../limits/debt.ts';

/*
 * The interface between the shared rate limiters and their stores (Redis or SQL). The limiters use GCRA, a form of
 * token bucket, with times in microseconds of the store's clock. For each key, the store records when its bucket will
 * be full again. The time until then is the key's "debt". A call adds its cost to the debt, and is allowed if the sum
 * is within the capacity.
 */

/** A request to count `times` calls of one key, each with the same cost. */
export interface Charge {
  readonly key: string;
  /** The cost of each call. 0 only reads the debt, and a negative cost is a refund. */
  readonly cost: number;
  /** The number of calls. -1 reverses a refund, and so adds a cost that cannot be refused. */
  readonly times: number;
}

/** The shared storage for a limiter's counts. */
export interface LimitStore {
  /** The store's name in error messages. */
  readonly name: string;
  /** The prefix of the limiter's stored keys. */
  readonly prefix: string;
  /** The default for the limiter's `timeoutMs` option. */
  readonly timeoutMs: number;
  /** How many charges one request may have. */
  readonly batchSize: number;
  /** Whether a request takes a connection out of the user's pool. Then only one is sent at a time. */
  readonly isPooled: boolean;
  /**
   * Atomically sets each key's debt to {@link debtAfter}, rounded down. Charges of the same key apply in order.
   *
   * @param signal - aborts when a request to a pooled store times out
   * @returns the debt before each charge: integers from 0 to `capacity` or {@link DEBT_CEILING}, whichever is more
   */
  charge(charges: readonly Charge[], capacity: number, signal?: AbortSignal): Promise<readonly number[]>;
}

/** How many of a charge's calls are allowed. */
export function allowedCalls(debt: number, { cost, times }: Charge, capacity: number): number {
  return cost > 0 ? Math.min(times, Math.floor(Math.max(0, capacity - debt) / cost)) : times;
}

/** The debt after adding a charge's allowed calls. */
export function debtAfter(debt: number, charge: Charge, capacity: number): number {
  return Math.max(0, debt + charge.cost * allowedCalls(debt, charge, capacity));
}

/** The debt that a store accepts even beyond the capacity, in microseconds. A stored debt above both is cut. */
export const DEBT_CEILING = MAX_DEBT_MS * 1000;

export const VALID_NAME = '1 to 64 letters, digits and the characters _ . / -';

export function isValidName(name: unknown): boolean {
  return typeof name === 'string' && /^[\w./-]{1,64}$/.test(name);
}

/** The key prefix that separates this limiter from others. @throws InvalidOptionError */
export function prefixOf({ limit, windowMs, burst }: RateRule, name = 'default'): string {
  if (isValidName(name)) return `${name}:${limit}/${windowMs}/${burst}:`;
  throw new InvalidOptionError('name', name, VALID_NAME);
}

/**
 * Escapes a key to printable ASCII, which every store preserves regardless of its encoding. Distinct keys stay
 * distinct.
 */
export function escapeKey(key: string): string {
  return key.replace(/[^!-$&-~]/g, (unit) => `%${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
