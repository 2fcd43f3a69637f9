import { checkNumber } from '../../core/options.ts';
import { systemRandom } from '../../core/system.ts';
import type { Lease, PickView } from '../balancer.ts';
import { drawRandom } from '../checks.ts';
import type { Group } from './group.ts';
import { Grouped, isLease, type GroupedOptions } from './grouped.ts';
import { forbidInside } from './layer.ts';
import { checkOverprovisioning, divideLoad, type LoadDivision, type PriorityLoadsOptions } from './priority-loads.ts';

/** Options of {@link PriorityLevels}. */
export interface PriorityLevelsOptions<Context = void> extends GroupedOptions<Context>, PriorityLoadsOptions {
  /**
   * Returns the priority level of a server. Level 0 is preferred most, and the numbers need not be consecutive. Called
   * when the server is added.
   */
  readonly priorityOf: (node: string) => number;
  /**
   * A level panics and also uses its unhealthy servers when the fraction of its servers that are healthy is below this value,
   * and all levels together cannot take the load. 0 disables panic.
   *
   * @defaultValue 0.5, as in Envoy: otherwise the remaining servers would get twice their load and fail too
   */
  readonly panicThreshold?: number;
  /** Returns a random number in [0, 1). @defaultValue `Math.random` */
  readonly random?: () => number;
}

/** The state of one priority level. */
export interface PriorityLevel {
  /** The level's number, as returned by `priorityOf`. */
  readonly priority: number;
  /** How many servers of the level have a weight above 0. */
  readonly hosts: number;
  /** How many of the servers counted in `hosts` are available. A full server counts as available. */
  readonly available: number;
  /** The percentage of requests that the level gets, a whole number. */
  readonly load: number;
  /** Whether the level is in panic mode, in which it also uses unhealthy servers. */
  readonly panics: boolean;
}

/**
 * Groups servers into priority levels, such as regions, as in Envoy. Requests spill over to the next level when the
 * earlier ones have too few healthy servers. By default, the first level gets all requests while at least 1 / 1.4 of
 * its servers are available, and 70 % when half are; `priorityLoads` has the formula.
 *
 * When all levels together cannot take the load, a level that is less than half available **panics**: it uses its
 * unhealthy servers too, since the health checks may be wrong. A server that has weight 0, or that you took out with
 * `setAvailable`, causes no panic and is not used in one.
 *
 * Each level must be able to take the load of another. For a few spare servers, use `Backups`. Put `HealthGate` and
 * other health layers outside this one.
 *
 * A pick costs one random number and the level's pick. A change costs O(levels log levels).
 *
 * A draining server does not count at all. A server of a scale-up that has yet to pass its `HealthChecks` moves load to
 * the next level, but does not put its own level into panic mode.
 *
 * With a hashing strategy, a request's key also chooses its level or zone, so keys move when load shifts.
 *
 * Unless `waitWhenFull` is false, a request waits for a level whose servers are full, and a hedged request stays in its
 * level. A retry moves to the next level once it has tried all healthy servers of its own.
 */
export class PriorityLevels<Context = void> extends Grouped<number, Context> {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'PriorityLevels';
  }

  /** Marks this as a layer that can follow the priorities of endpoints. @internal */
  readonly ranksGroups = true;
  readonly #priorityOf: (node: string) => number;
  readonly #overprovisioning: number;
  readonly #panicThreshold: number;
  readonly #random: () => number;
  /** The levels that have hosts, in order of priority. */
  #levels: readonly Group<number, Context>[] = [];
  /** The levels into which full levels overflow. A level without load is not used for the sake of its panic. */
  #fallbacks: readonly Group<number, Context>[] = [];
  #loadDivision: LoadDivision = { loads: [], panics: [] };

  /** @throws InvalidOptionError, LayerOrderError */
  constructor(options: PriorityLevelsOptions<Context>) {
    const { make, priorityOf, overprovisioning, panicThreshold = 0.5, random = systemRandom } = options;
    super(make, options.waitWhenFull ?? true);
    this.#priorityOf = priorityOf;
    this.#overprovisioning = checkOverprovisioning(overprovisioning);
    this.#panicThreshold = checkNumber('panicThreshold', panicThreshold, { min: 0, max: 1, integer: false });
    this.#random = random;
    for (const inner of this.inside)
      forbidInside(PriorityLevels, inner, PriorityLevels, 'use only one, and number all levels with priorityOf');
  }

  /** All levels that have servers, the most preferred first. O(levels). */
  get levels(): readonly PriorityLevel[] {
    return this.#levels.map(({ key, hosts, available, panics }, i) => {
      return { priority: key, hosts, available, load: this.#loadDivision.loads[i]!, panics };
    });
  }

  /**
   * Chooses a level, and a server in it.
   *
   * @throws NoNodeError if no server is available; OverloadedError if the available servers are full
   */
  pick(context: Context, view?: PickView): Lease {
    const kept = this.keptGroup(view);
    const hasLoad = kept !== undefined && this.#loadDivision.loads[this.#levels.indexOf(kept)]! > 0;
    const found = this.attempt(hasLoad ? kept : this.#drawLevel(context), context, view);
    if (isLease(found)) return found;
    return this.pickFromFirst(this.#hasTriedAllHealthy(view) ? this.#levels : this.#fallbacks, context, view);
  }

  /** Whether the request is a retry or a hedge that has no healthy server left to wait for. */
  #hasTriedAllHealthy(view: PickView | undefined): boolean {
    const tried = view?.excluded;
    return tried !== undefined && this.#levels.every((level) => [...level.healthy()].every((node) => tried.has(node)));
  }

  /** Whether this layer has the server, and no healthy server at all. @internal */
  hasOnlyUnhealthy(node: string): boolean {
    return this.groupOfNode(node) !== undefined && this.#levels.every(({ available }) => available === 0);
  }

  /** Groups servers by priority. @internal */
  protected keyOf(node: string): number {
    return checkNumber(`priority of ${node}`, this.#priorityOf(node), { min: 0 });
  }

  /** Recomputes the loads, and which levels panic. @internal */
  protected changed(): void {
    this.#levels = Array.from(this.groups)
      .filter(({ hosts }) => hosts > 0)
      .sort((a, b) => a.key - b.key);
    this.#loadDivision = divideLoad(this.#levels, this.#overprovisioning, this.#panicThreshold);
    this.#levels.forEach((level, i) => (level.panics = this.#loadDivision.panics[i]!));
    const { loads, panics } = this.#loadDivision;
    const hasLoad = loads.some((load) => load > 0);
    this.#fallbacks = this.#levels.filter((_, i) => !(hasLoad && panics[i] && loads[i] === 0));
  }

  #drawLevel(context: Context): Group<number, Context> | undefined {
    let at =
      100 * drawRandom(this.#loadDivision.loads[0] === 100 ? this.#random : this.randomFor(context, this.#random));
    for (let i = 0; i < this.#levels.length; i++) {
      at -= this.#loadDivision.loads[i]!;
      if (at < 0) return this.#levels[i];
    }
    return undefined;
  }
}
