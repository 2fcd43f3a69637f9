import { InvalidOptionError, isQuorateError, type QuorateError } from '../../../base/core/errors.js';
import { checkNumber, checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { observeLease, NoNodeError, type Balancer, type Lease } from '../balancer.js';
import { checkEmpty, checkFunction } from '../checks.js';
import { withView } from '../pick-view.js';
import { useDerivedWeights, type ServerState } from '../reasons.js';
import { Grouped, isLease, MAX_CHOICES, type Group, type GroupedOptions } from './grouped.js';
import { forbidInside, walkLayers } from './layer.js';
import { PriorityLevels } from './priority-levels.js';
import { shareQueue } from './server-queue.js';

/** Options of {@link TwoLevels}. */
export interface TwoLevelsOptions<Context = void> extends GroupedOptions<Context> {
  /** The balancer that picks the group. Pass an empty one; the groups are added to it for you. */
  readonly groups: Balancer<Context>;
  /** Returns the group of a server. Called when the server is added. */
  readonly groupOf: (node: string) => string;
  /**
   * The weight of a group, from 0. Called when the group has changed.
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
 * server, other groups are tried.
 *
 * A pick costs one pick of a group and one of a server, plus O(servers in the group) after the group has changed.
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
  /** The groups for which `weightOf` last returned 0. */
  readonly #drainedGroups = new WeakSet<Group<string, Context>>();
  /** Groups whose weight or availability must be updated in `#groupBalancer`. */
  readonly #staleGroups = new Set<string>();

  /** @throws InvalidOptionError, LayerOrderError */
  constructor(options: TwoLevelsOptions<Context>) {
    checkOptionKeys('TwoLevels', options, 'make groups groupOf weightOf');
    checkOptions('options', options, 'an object with make, groups and groupOf');
    const { make, groups, groupOf, weightOf } = options;
    super(make);
    checkEmpty('groups', groups, 'an empty balancer; groups are added to it for you');
    checkFunction('groupOf', groupOf);
    const reason =
      'in panic mode it would pick groups that have no available server; use PriorityLevels around TwoLevels';
    forbidInside(TwoLevels, groups, PriorityLevels, reason);
    this.#groupBalancer = groups;
    // Strategies that hash a request's key have the weighting `placed`: their weights decide where keys are placed.
    this.#picksByKey = [...walkLayers(groups)].some(({ weighting }) => weighting === 'placed');
    if (weightOf === undefined) useDerivedWeights(groups);
    shareQueue(this, groups);
    this.#groupOf = groupOf;
    this.#weightOf = weightOf;
  }

  /**
   * Picks a group, and a server in it.
   *
   * @throws NoNodeError if no server is available; OverloadedError if the available servers are full
   */
  pick(context: Context): Lease {
    this.#refresh();
    let overloadError: QuorateError | undefined;
    let exhausted: Set<string> | undefined;
    // `group` is a lease from the group balancer, so `group.node` is the name of a group.
    for (let group = this.#pickGroup(context); group !== undefined; group = this.#pickGroup(context, exhausted)) {
      const found = this.attempt(this.group(group.node), context);
      if (isLease(found)) return observeLease(found, group.done);
      overloadError ??= found;
      group.done(NOT_SENT);
      if (exhausted?.has(group.node)) break; // a custom group balancer ignores `setAvailable`
      (exhausted ??= new Set()).add(group.node);
      if (exhausted.size === MAX_CHOICES) return this.#scanGroupsAfter(group.node, exhausted, context, overloadError);
    }
    throw overloadError ?? new NoNodeError(this.nodes.length);
  }

  /** Picks this server if it is available and its group can be picked. */
  override pickNode(node: string): Lease | undefined {
    this.#refresh();
    const lease = super.pickNode(node);
    if (lease === undefined) return undefined;
    const { key, available } = this.groupOfNode(node)!;
    const groupLease = this.#groupBalancer.pickNode(key);
    if (groupLease !== undefined) return observeLease(lease, groupLease.done);
    if (available === 0 && node === this.pickView?.lastResort) return lease;
    lease.done({ aborted: true });
    return undefined;
  }

  /** The balancer of the groups, if it picks by a key. An enclosing grouping layer uses the same key. @internal */
  get keyedGroupBalancer(): Balancer<Context> | undefined {
    return this.#picksByKey ? this.#groupBalancer : undefined;
  }

  /** A server of a group with weight 0 counts as having weight 0. @internal */
  override innerStateOf(node: string): ServerState | undefined {
    const state = super.innerStateOf(node);
    const isDrained = state !== undefined && this.#drainedGroups.has(this.groupOfNode(node)!);
    return isDrained ? { weight: 0, reasons: state.reasons } : state;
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

  /** Tries the remaining groups in order, starting after `last`. */
  #scanGroupsAfter(last: string, tried: ReadonlySet<string>, context: Context, overloadError?: QuorateError): Lease {
    const groups = Array.from(this.groups);
    const next = groups.findIndex(({ key }) => key === last) + 1;
    for (const group of [...groups.slice(next), ...groups.slice(0, next)]) {
      if (tried.has(group.key)) continue;
      const lease =
        this.#groupBalancer.stateOf?.(group.key)?.weight === 0 ? undefined : this.#groupBalancer.pickNode(group.key);
      const found = lease && this.attempt(group, context);
      if (isLease(found)) return observeLease(found, lease!.done);
      overloadError ??= found;
      lease?.done(NOT_SENT);
    }
    throw overloadError ?? new NoNodeError(this.nodes.length);
  }

  #pickGroup(context: Context, excluded?: ReadonlySet<string>): Lease | undefined {
    // A retry must not advance the group balancer's weighted schedule. A pick with a `PickView` does not, so pass a
    // view even if it excludes no group. Do not fall back to an ejected group, since the tried groups may only be full.
    const view = (excluded ?? this.pickView) && { excluded: excluded ?? new Set<string>(), allowsLastResort: false };
    try {
      return withView(this.#groupBalancer, view, () => this.#groupBalancer.pick(context));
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
        this.#groupBalancer.setAvailable(key, available > 0 || isDraining);
      }
    }
    this.#staleGroups.clear();
  }

  #customWeight(group: string): number | undefined {
    const weight = this.#weightOf?.(group);
    const range = { min: 0, max: Number.MAX_VALUE, integer: false };
    return weight === undefined ? undefined : checkNumber(`weight of ${group}`, weight, range);
  }
}

/**
 * The result reported to the group balancer when the picked group had no free server. `failed` is set too, so that a
 * balancer that ignores `aborted` does not record a fast success.
 */
const NOT_SENT = { failed: true, aborted: true };
