import type { NodeId } from '../../core/node-id.ts';

/** The suspicion timeout: how long a suspected member has to show that it is alive. */
export interface SuspicionTimes {
  /** The timeout once enough other members confirm the suspicion. */
  readonly minMs: number;
  /** The timeout while no other member confirms the suspicion. */
  readonly maxMs: number;
  /** How many confirmations reduce the timeout to `minMs`. */
  readonly confirmations: number;
}

/** An active suspicion. */
export interface Suspicion extends SuspicionTimes {
  /** When the suspicion began, on the local clock. */
  readonly since: number;
  /** The members that independently raised this suspicion. */
  readonly accusers: readonly NodeId[];
}

/** The suspicion timeouts for a group of `size` members. They grow logarithmically above ten members. */
export function suspicionTimes(
  size: number,
  options: {
    readonly probeIntervalMs: number;
    readonly suspicionMultiplier: number;
    readonly maxSuspicionFactor: number;
    readonly suspicionConfirmations: number;
  },
): SuspicionTimes {
  const { probeIntervalMs, suspicionMultiplier, maxSuspicionFactor, suspicionConfirmations: required } = options;
  const scale = Math.floor(Math.max(1, Math.log10(Math.max(1, size))) * 1000) / 1000;
  const minMs = suspicionMultiplier * scale * probeIntervalMs;
  // Only members other than the suspect and its first accuser can confirm. If there are too few, require no
  // confirmations.
  const confirmations = size - 2 < required ? 0 : required;
  return { minMs, maxMs: confirmations === 0 ? minMs : maxSuspicionFactor * minMs, confirmations };
}

/**
 * The total suspicion timeout, in whole milliseconds. It falls from `maxMs` to `minMs` with the logarithm of the number
 * of confirmations.
 */
export function suspicionMs({ minMs, maxMs, confirmations }: SuspicionTimes, confirmed: number): number {
  if (confirmations === 0) return minMs;
  const fraction = Math.log(confirmed + 1) / Math.log(confirmations + 1);
  return Math.max(minMs, Math.floor(maxMs - fraction * (maxMs - minMs)));
}

/** Creates a suspicion. Copying field by field is faster than a spread. */
export function createSuspicion(times: SuspicionTimes, since: number, accusers: readonly NodeId[]): Suspicion {
  return { minMs: times.minMs, maxMs: times.maxMs, confirmations: times.confirmations, since, accusers };
}

/** When a suspected member is declared failed, unless it refutes the suspicion. */
export function deadlineOf(suspicion: Suspicion): number {
  return suspicion.since + suspicionMs(suspicion, suspicion.accusers.length - 1);
}
