import { InvalidOptionError } from '../../../base/core/errors.js';
import type { RateRule } from '../limits/algorithm.js';

/*
 * The shared limiters count by GCRA, in microseconds of the store's clock. A store keeps for each key when its bucket will be full. The
 * time until then is the key's debt. Each call adds its cost to the debt, and may pass if the sum is within the capacity.
 */

/** Calls of one key that cost the same. */
export interface Charge {
  readonly key: string;
  /** Of each call. 0 only looks, and less gives back. */
  readonly cost: number;
  readonly times: number;
}

/** Where a fleet keeps its counts. */
export interface LimitStore {
  /** What messages call it. */
  readonly name: string;
  /** What the stored keys of the limiter begin with. */
  readonly prefix: string;
  /** The default of the option. */
  readonly timeoutMs: number;
  /** How many charges one request may have. */
  readonly batchSize: number;
  /** Whether a request takes a connection out of the user's pool. Then only one is sent at a time. */
  readonly isPooled: boolean;
  /**
   * Changes the debt of each key to {@link debtAfter}, rounded down, atomically for each. Charges of one key apply in their order.
   *
   * @param signal - aborts when the request to a pooled store is given up
   * @returns the debt before each charge: whole numbers from 0 to `capacity`, also if the clock of the store went back
   */
  charge(charges: readonly Charge[], capacity: number, signal?: AbortSignal): Promise<readonly number[]>;
}

/** How many calls of a charge pass. */
export function passing(debt: number, { cost, times }: Charge, capacity: number): number {
  return cost > 0 ? Math.min(times, Math.floor((capacity - debt) / cost)) : times;
}

/** The debt with those calls of a charge that pass. */
export function debtAfter(debt: number, charge: Charge, capacity: number): number {
  return Math.max(0, debt + charge.cost * passing(debt, charge, capacity));
}

export const VALID_NAME = '1 to 64 letters, digits and the characters _ . / -';

export function isValidName(name: unknown): boolean {
  return typeof name === 'string' && /^[\w./-]{1,64}$/.test(name);
}

/** What keeps the keys of a limiter apart from those of others. @throws InvalidOptionError */
export function prefixOf({ limit, windowMs, burst }: RateRule, name = 'default'): string {
  if (isValidName(name)) return `${name}:${limit}/${windowMs}/${burst}:`;
  throw new InvalidOptionError('name', name, VALID_NAME);
}

/** A key in visible ASCII, which each store keeps as it is, whatever its encoding. Different keys stay different. */
export function escaped(key: string): string {
  return key.replace(/[^!-$&-~]/g, (unit) => `%${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
