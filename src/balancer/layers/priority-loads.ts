/**
 * Envoy's formula for dividing requests among priority levels. Each level takes as much load as its healthy servers
 * allow, and the rest spills over to the next level.
 */
import { sum } from '../../core/arithmetic.ts';
import { checkNumber } from '../../core/options.ts';
import type { Group } from './group.ts';

/** Options of {@link priorityLoads}. */
export interface PriorityLoadsOptions {
  /**
   * A level's capacity relative to its normal load, 1 or more. A level gets its full load while at least 1 /
   * `overprovisioning` of its servers are healthy.
   *
   * @defaultValue 1.4, as in Envoy: a level tolerates the loss of 28 % of its servers
   */
  readonly overprovisioning?: number;
}

/** How load is divided among the levels, in order of priority. */
export interface LoadDivision {
  /** Whole percentages that sum to 100; all 0 if no level is healthy. */
  readonly loads: readonly number[];
  /** Whether each level is in panic mode, and so uses all its servers. */
  readonly panics: readonly boolean[];
}

/**
 * Returns the percentage of requests that each priority level gets, the most preferred first, following Envoy's
 * "Priority levels". A level can take min(100, 100 × `overprovisioning` × its healthy fraction) percent, and later
 * levels take the rest. All are 0 if no level is healthy.
 *
 * Use it to predict what `PriorityLevels` will do. O(levels).
 *
 * @param healthShares - for each level, the fraction of its servers that are healthy, from 0 to 1
 * @throws InvalidOptionError
 */
export function priorityLoads(healthShares: readonly number[], options: PriorityLoadsOptions = {}): readonly number[] {
  const overprovisioning = checkOverprovisioning(options.overprovisioning);
  healthShares.forEach((share, level) =>
    checkNumber(`healthShares[${level}]`, share, { min: 0, max: 1, integer: false }),
  );
  const healths = healthShares.map((share) => healthOf(share, overprovisioning));
  return percentages(healths, Math.min(100, sum(healths)));
}

/**
 * Computes each level's load and panic mode. A level panics if its available fraction is below `panicThreshold`, and
 * all levels together cannot take the load. If all levels panic, the load is divided by server count. A level's `ready`
 * is its number of available servers, where a server in slow start counts as less than one.
 */
export function divideLoad(
  levels: readonly Pick<Group<number, never>, 'hosts' | 'available' | 'healthyShare' | 'ready'>[],
  overprovisioning: number,
  panicThreshold: number,
): LoadDivision {
  const isHealthy = sum(levels.map(({ available, hosts }) => healthOf(available / hosts, overprovisioning))) >= 100;
  const panics = levels.map(({ healthyShare }) => !isHealthy && healthyShare < panicThreshold);
  const warmth = maxWarmth(levels);
  const healths = levels.map(({ ready, hosts }) => healthOf(ready / warmth / hosts, overprovisioning));
  const health = Math.min(100, sum(healths));
  if (!panics.every(Boolean)) return { loads: percentages(healths, health), panics };
  const hosts = levels.map((level) => level.hosts);
  return { loads: percentages(hosts, sum(hosts)), panics };
}

/**
 * Returns the highest warmth of any group. Warmth is a group's progress through slow start: above 0, and 1 when it is
 * complete. Callers divide by this value, so that no load moves between groups that are warming up together.
 */
export function maxWarmth(groups: Iterable<Pick<Group<unknown, never>, 'available' | 'ready'>>): number {
  let warmth = 0;
  for (const { available, ready } of groups) if (available > 0) warmth = Math.max(warmth, ready / available);
  return warmth || 1;
}

/** Validates the option `overprovisioning`, or returns its default. @throws InvalidOptionError */
export function checkOverprovisioning(overprovisioning = 1.4): number {
  return checkNumber('overprovisioning', overprovisioning, { min: 1, integer: false });
}

/** The percentage of the full load that a level can take: a whole number from 0 to 100. */
function healthOf(share: number, overprovisioning: number): number {
  // The epsilon keeps a whole number from being rounded down by a floating-point error.
  return Math.min(100, Math.floor(100 * overprovisioning * share + 1e-9));
}

/**
 * Gives each level, in order, its percentage of `total` until 100 is used up. Any rounding remainder goes to the first
 * level with a share.
 */
function percentages(shares: readonly number[], total: number): number[] {
  let remaining = 100;
  const loads = shares.map((share) => {
    const load = share === 0 ? 0 : Math.min(remaining, Math.round((100 * share) / total));
    remaining -= load;
    return load;
  });
  const first = shares.findIndex((share) => share > 0);
  if (first !== -1) loads[first]! += remaining;
  return loads;
}
