import type { Balancer, NodeState } from '../balancer.ts';
import { AGENT_DOWN, DOWN, DRAINED, EJECTED, FULL, isUp, OUT_OF_SERVICE, setReasons, STARTING } from '../reasons.ts';
import type { Reasons, ServerState } from '../reasons.ts';
import { effectiveState } from './effective-state.ts';
import type { Layer } from './layer.ts';

/** A server's weight and availability as set by the user or by an enclosing layer. */
interface GroupServer {
  weight: number;
  available: boolean;
  reasons: Reasons;
  /**
   * The fraction of its full weight that the server has during slow start. Rounded up to a multiple of 1/128, so that
   * the group's running total has no floating-point error.
   */
  slowStartFraction: number;
  /** Whether the server has ever been down. In slow start, this tells a recovering server from a new server. */
  wasDown: boolean;
}

/** A group of servers, with the balancer that picks among them and counts of how many can be picked. */
export class Group<Key, Context> {
  readonly key: Key;
  readonly balancer: Balancer<Context>;
  /** The number of servers in service: they have a weight above 0, and are not drained. */
  hosts = 0;
  /** How many of the hosts are healthy, including full ones. */
  available = 0;
  /** How many of the hosts are healthy and not full. */
  free = 0;
  /** The sum of `slowStartFraction` over the healthy hosts. */
  #slowStartFractionSum = 0;
  /** How many of the hosts are new servers in slow start. */
  #newServerCount = 0;
  /** How many of the hosts have not been healthy yet, and how many are in maintenance. */
  #startingCount = 0;
  #maintenanceCount = 0;
  /** Whether the group has had healthy servers ever since it last had one that was not new. */
  #isEstablished = false;
  #panics = false;
  readonly #servers = new Map<string, GroupServer>();

  constructor(key: Key, balancer: Balancer<Context>) {
    this.key = key;
    this.balancer = balancer;
  }

  /**
   * The healthy fraction on which panic mode depends. Servers in maintenance do not count, nor do starting servers while
   * others carry the load.
   */
  get healthyShare(): number {
    const starting = this.available > 0 ? this.#startingCount : 0;
    return this.available / (this.hosts - starting - this.#maintenanceCount);
  }

  /**
   * The group's effective number of healthy servers, in which a server in slow start counts as a fraction.
   *
   * Callers use `ready / hosts` as the group's health. Adding a new server must not lower that ratio, so the result
   * is scaled as if new servers were not hosts.
   */
  get ready(): number {
    const { available, hosts } = this;
    // If all healthy servers are new, load moves to the group gradually, unless they have replaced the old servers.
    if (this.#newServerCount === available) return this.#isEstablished ? available : this.#slowStartFractionSum;
    return Math.min(available, this.#slowStartFractionSum * (hosts / (hosts - this.#newServerCount)));
  }

  /** Whether the group is in panic mode, in which unhealthy servers may be picked too. */
  get panics(): boolean {
    return this.#panics;
  }

  set panics(panics: boolean) {
    if (this.#panics === panics) return;
    this.#panics = panics;
    for (const [node, { reasons }] of this.#servers) setReasons(this.balancer, node, this.#innerReasons(reasons));
  }

  /** Whether the group has no servers, not even with weight 0. */
  get empty(): boolean {
    return this.#servers.size === 0;
  }

  /** The healthy servers with a weight above 0, full or not, in the order in which they were added. */
  *healthy(): Generator<string> {
    for (const [node, { weight, reasons }] of this.#servers) if (isUp(reasons) && weight > 0) yield node;
  }

  /** Whether only its connection limit keeps a server from being picked. */
  isFull(node: string): boolean {
    const { weight, reasons } = this.innerStateOf(node);
    return weight > 0 && reasons === FULL;
  }

  /** Whether the group is draining: its only available servers have weight 0. O(servers). */
  get isDraining(): boolean {
    return this.available === 0 && [...this.#servers.values()].some(({ reasons }) => isUp(reasons));
  }

  /** The total weight of the healthy servers. O(servers), because a running sum would drift. */
  get availableWeight(): number {
    return this.#weightOf(isUp);
  }

  /** The total weight of all servers, whatever their state. */
  get totalWeight(): number {
    return this.#weightOf(() => true);
  }

  #weightOf(isIncluded: (reasons: Reasons) => boolean): number {
    let sum = 0;
    for (const { weight, reasons } of this.#servers.values()) if (isIncluded(reasons)) sum += weight;
    return sum;
  }

  /** A server's state after panic mode and all inner layers have been applied. */
  innerStateOf(node: string): ServerState {
    const { weight, reasons } = this.#servers.get(node)!;
    const state = effectiveState(this.balancer, node) ?? { weight, reasons: this.#innerReasons(reasons) };
    // A group without healthy servers is skipped, even if a layer inside it panics.
    return this.available > 0 || this.#panics ? state : { weight: state.weight, reasons: state.reasons | reasons };
  }

  /** The reasons to pass to the group's balancer. In panic mode, being down or ejected does not block a server. */
  #innerReasons(reasons: Reasons): Reasons {
    return this.#panics ? reasons & ~(DOWN | AGENT_DOWN | STARTING | EJECTED) : reasons;
  }

  stateOf(node: string): (NodeState & ServerState) | undefined {
    return this.#servers.get(node);
  }

  /** Adds a server, or changes its weight. If this throws, nothing has changed. @throws InvalidOptionError */
  add(node: string, weight: number, reasons: Reasons, slowStartFraction = 1, isRescaling = false): void {
    (this.balancer as Layer<Context>).add(node, weight, isRescaling);
    const before = this.#servers.get(node);
    if (before !== undefined) this.#adjustCounts(before, -1);
    const wasDown = before?.wasDown ?? !isUp(reasons);
    const state = {
      weight,
      available: reasons === 0,
      reasons,
      wasDown,
      slowStartFraction: Math.ceil(128 * slowStartFraction) / 128,
    };
    this.#servers.set(node, state);
    this.#adjustCounts(state, 1);
    this.#updateEstablished();
    setReasons(this.balancer, node, this.#innerReasons(reasons));
  }

  remove(node: string): void {
    const state = this.#servers.get(node);
    if (state === undefined) return;
    this.#adjustCounts(state, -1);
    this.#updateEstablished();
    this.#servers.delete(node);
    this.balancer.remove(node);
  }

  /**
   * Sets why a server cannot be picked. Returns whether its state changed, ignoring whether it is full or excluded
   * from one request.
   */
  setReasons(node: string, reasons: Reasons): boolean {
    const state = this.#servers.get(node);
    if (state === undefined || state.reasons === reasons) return false;
    const changedReasons = state.reasons ^ reasons;
    this.#adjustCounts(state, -1);
    state.available = reasons === 0;
    state.reasons = reasons;
    state.wasDown ||= !isUp(reasons) && (reasons & STARTING) === 0;
    this.#adjustCounts(state, 1);
    this.#updateEstablished();
    setReasons(this.balancer, node, this.#innerReasons(reasons));
    return !isUp(changedReasons);
  }

  #updateEstablished(): void {
    this.#isEstablished = this.available > (this.#isEstablished ? 0 : this.#newServerCount);
  }

  #adjustCounts({ weight, reasons, wasDown, slowStartFraction }: GroupServer, delta: 1 | -1): void {
    if (weight === 0 || (reasons & DRAINED) !== 0) return;
    this.hosts += delta;
    if ((reasons & STARTING) !== 0) this.#startingCount += delta;
    else if ((reasons & OUT_OF_SERVICE) !== 0) this.#maintenanceCount += delta;
    if (!isUp(reasons)) return;
    this.available += delta;
    if (reasons === 0) this.free += delta;
    this.#slowStartFractionSum += delta * slowStartFraction;
    if (slowStartFraction < 1 && !wasDown) this.#newServerCount += delta;
  }
}
