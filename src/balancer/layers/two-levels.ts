import { InvalidOptionError, isQuorateError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import { observeLease, NoNodeError, type Balancer, type Lease, type PickView } from '../balancer.ts';
import { checkEmpty, MAX_WEIGHT } from '../checks.ts';
import { pickWithView } from '../pick-view.ts';
import { DOWN, FULL, setReasons, type ServerState } from '../reasons.ts';
import { effectiveState } from './effective-state.ts';
import type { Group } from './group.ts';
import {
  Grouped,
  isLease,
  keyedStrategyOf,
  MAX_CHOICES,
  type GroupedOptions,
  type GroupResult,
  type HasAffinity,
} from './grouped.ts';
import { forbidInside, walkLayers } from './layer.ts';
import { PriorityLevels } from './priority-levels.ts';
import { shareQueue } from './server-queue.ts';
import { keyGroupFullError } from './wait-keys.ts';

/** Options of {@link TwoLevels}. */
export interface TwoLevelsOptions<Context = void> extends GroupedOptions<Context> {
  /** The balancer that picks the group. Pass an empty one; the groups are added to it for you. */
  readonly groups: Balancer<Context>;
  /** Returns the group of a server. Called when the server is added. */
  readonly groupOf: (node: string) => string;
  /**
   * The weight of a group, from 0. Called when the group's servers have changed, and after `updateWeights`.
   *
   * @defaultValue the total weight of its available servers; of all its servers if `groups` picks by a key, so that a
   * failed server does not move the keys of others. Draining and slow start change that total, and do move keys
   */
  readonly weightOf?: (group: string) => number;
}

/**
 * Picks a group and then a server in it, with a separate strategy for each step. For example, it can pick a rack, zone
 * or version by weight, and then a server by requests in flight.
 *
 * To prefer one group over another, use `PriorityLevels`, `PreferLocal` or `Backups`. If the chosen group has no free
 * server, other groups are tried, unless the request has a hashed key or `waitWhenFull` is set.
 *
 * A pick costs one pick of a group and one of a server, plus O(servers in the group) after the group has changed.
 *
 * A server's group is re-evaluated when you add the server again. Call `updateWeights()` on `TwoLevels` when the
 * results of its `weightOf` change.
 */
export class TwoLevels<Context = void> extends Grouped<string, Context> {
  /** The class name as a literal, because minifiers rename classes. @internal */
  static override get name(): string {
    return 'TwoLevels';
  }

  // The balancer that picks the group. It is hidden from `walkLayers`, whose callers expect server names: its nodes are
  // group names, which could collide with them.
  readonly #groupBalancer: Balancer<Context>;
  readonly #groupOf: (node: string) => string;
  readonly #weightOf: ((group: string) => number) | undefined;
  readonly #picksByKey: boolean;
  /** The strategy in `#groupBalancer` whose keys wait for their full group, if any. */
  readonly #keyedStrategy: HasAffinity<Context> | undefined;
  /** The groups for which `weightOf` last returned 0. */
  readonly #drainedGroups = new WeakSet<Group<string, Context>>();
  /** Groups whose weight or availability must be updated in `#groupBalancer`. */
  readonly #staleGroups = new Set<string>();

  /** @throws InvalidOptionError, LayerOrderError */
  constructor(options: TwoLevelsOptions<Context>) {
    const { make, groups, groupOf, weightOf } = options;
    super(make, options.waitWhenFull);
    checkEmpty('groups', groups, 'an empty balancer; groups are added to it for you');
    const reason =
      'in panic mode it would pick groups that have no available server; use PriorityLevels around TwoLevels';
    forbidInside(TwoLevels, groups, PriorityLevels, reason);
    this.#groupBalancer = groups;
    // Strategies that hash a request's key have the weighting `placed`: their weights decide where keys are placed.
    this.#picksByKey = [...walkLayers(groups)].some(({ weighting }) => weighting === 'placed');
    const keyedStrategy = keyedStrategyOf(groups);
    this.#keyedStrategy = this.movesKeys || keyedStrategy?.overflows ? undefined : keyedStrategy;
    shareQueue(this, groups);
    this.#groupOf = groupOf;
    this.#weightOf = weightOf;
  }

  /**
   * Picks a group, and a server in it.
   *
   * @throws NoNodeError if no server is available; OverloadedError if the available servers are full
   */
  pick(context: Context, view?: PickView): Lease {
    this.#refresh();
    const groupLease = this.#pickNamed(this.keptGroup(view)?.key) ?? this.#pickGroup(context, view && new Set());
    if (groupLease === undefined) throw new NoNodeError(this.nodes.length);
    const found = this.#attemptWith(groupLease, context, view);
    if (isLease(found)) return found;
    if (!view?.excluded.size) this.#checkKeyMayLeave(this.group(groupLease.node)!, found, context);
    return this.firstLease(this.#fallbacks(groupLease.node, found, context, view));
  }

  /** @throws OverloadedError if the request has a key, and the key's group is only full */
  #checkKeyMayLeave(group: Group<string, Context>, overload: Error | undefined, context: Context): void {
    if (this.#keyedStrategy === undefined || this.#keyedStrategy.affinityKeyOf(context).length === 0) return;
    for (const node of group.healthy()) if (overload ?? group.isFull(node)) throw keyGroupFullError(node);
  }

  /** Calls `weightOf` for all groups again before the next pick. Call it when its results have changed. */
  updateWeights(): void {
    for (const group of this.groups) this.changed(group);
  }

  /** Picks this server if it is available and its group can be picked. */
  override pickNode(node: string, view?: PickView): Lease | undefined {
    this.#refresh();
    const lease = super.pickNode(node, view);
    if (lease === undefined) return undefined;
    const { key, available } = this.groupOfNode(node)!;
    const groupLease = this.#groupBalancer.pickNode(key);
    if (groupLease !== undefined) return observeLease(lease, groupLease.done);
    if (available === 0 && node === view?.lastResort) return lease;
    lease.done({ aborted: true });
    return undefined;
  }

  /** The balancer of the groups, if it picks by a key. An enclosing grouping layer uses the same key. @internal */
  get keyedGroupBalancer(): Balancer<Context> | undefined {
    return this.#picksByKey ? this.#groupBalancer : undefined;
  }

  /** A server of a group with weight 0 counts as having weight 0, and a server of a full group as full. @internal */
  override innerStateOf(node: string): ServerState | undefined {
    const state = super.innerStateOf(node);
    if (state === undefined) return undefined;
    const group = this.groupOfNode(node)!;
    const groupReasons = effectiveState(this.#groupBalancer, group.key)?.reasons ?? 0;
    return {
      weight: this.#drainedGroups.has(group) ? 0 : state.weight,
      reasons: state.reasons | (groupReasons & FULL),
    };
  }

  /**
   * Returns a server's group name. It also validates the group's weight, so that `add` throws rather than a later pick.
   *
   * @internal
   */
  protected keyOf(node: string): string {
    const group = this.#groupOf(node);
    if (typeof group !== 'string' || group === '') throw new InvalidOptionError(`group of ${node}`, group, 'a name');
    this.#customWeight(group);
    return group;
  }

  /** Marks a changed group, to be updated in the group balancer before the next pick. @internal */
  protected changed({ key }: Group<string, Context>): void {
    this.#staleGroups.add(key);
  }

  /** Tries the group that a lease of the group balancer names. That lease ends with the request. */
  #attemptWith(groupLease: Lease, context: Context, view: PickView | undefined): GroupResult {
    let found: GroupResult;
    try {
      found = this.attempt(this.group(groupLease.node), context, view);
    } finally {
      if (!isLease(found)) groupLease.done(NOT_SENT);
    }
    return isLease(found) ? observeLease(found, groupLease.done) : found;
  }

  /** Yields the result of the first group, then tries a few more choices of the group balancer, then the rest in order. */
  *#fallbacks(
    first: string,
    firstResult: GroupResult,
    context: Context,
    view: PickView | undefined,
  ): Generator<GroupResult> {
    yield firstResult;
    const tried = new Set([first]);
    let last = first;
    while (tried.size < MAX_CHOICES) {
      const groupLease = this.#pickGroup(context, tried);
      if (groupLease === undefined) return;
      yield this.#attemptWith(groupLease, context, view);
      if (tried.has(groupLease.node)) return; // a custom group balancer ignores `setAvailable`
      tried.add((last = groupLease.node));
    }
    const keys = Array.from(this.groups, ({ key }) => key);
    const next = keys.indexOf(last) + 1;
    for (const key of [...keys.slice(next), ...keys.slice(0, next)]) {
      const groupLease = tried.has(key) ? undefined : this.#pickNamed(key);
      yield groupLease && this.#attemptWith(groupLease, context, view);
    }
  }

  /** Leases a group by its name, unless it is draining. */
  #pickNamed(key: string | undefined): Lease | undefined {
    const mayPick = key !== undefined && this.#groupBalancer.stateOf?.(key)?.weight !== 0;
    return mayPick ? this.#groupBalancer.pickNode(key) : undefined;
  }

  #pickGroup(context: Context, excluded?: ReadonlySet<string>): Lease | undefined {
    // A retry must not advance the group balancer's weighted schedule. A pick with a `PickView` does not, so pass a
    // view even if it excludes no group. Do not fall back to an ejected group, since the tried groups may only be full.
    const view = excluded && { excluded, allowsLastResort: false };
    try {
      return pickWithView(this.#groupBalancer, context, view);
    } catch (error) {
      if (isQuorateError(error, 'no-node')) return undefined;
      throw error;
    }
  }

  #refresh(): void {
    if (this.#staleGroups.size === 0) return; // `Set.clear` allocates, even for an empty set
    for (const key of this.#staleGroups) {
      const group = this.group(key);
      if (group === undefined) this.#groupBalancer.remove(key);
      else {
        const { available, isDraining } = group;
        const customWeight = this.#customWeight(key);
        if (customWeight === 0) this.#drainedGroups.add(group);
        else this.#drainedGroups.delete(group);
        const weight = customWeight ?? (this.#picksByKey ? group.totalWeight : group.availableWeight);
        this.#groupBalancer.add(key, isDraining ? 0 : weight);
        setReasons(this.#groupBalancer, key, available > 0 || isDraining ? 0 : DOWN);
      }
    }
    this.#staleGroups.clear();
  }

  #customWeight(group: string): number | undefined {
    const weight = this.#weightOf?.(group);
    const range = { min: 0, max: MAX_WEIGHT, integer: false };
    return weight === undefined ? undefined : checkNumber(`weight of ${group}`, weight, range);
  }
}

/**
 * The result reported to the group balancer when the picked group had no free server. `failed` is set too, so that a
 * balancer that ignores `aborted` does not record a fast success.
 */
const NOT_SENT = { failed: true, aborted: true };
