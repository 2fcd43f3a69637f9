/**
 * The base classes of all balancing strategies: `Member` is the record of one server, and `Members` manages the set of
 * servers.
 */
import { NoNodeError, type Balancer, type Lease, type NodesLike, type NodeState, type PickView } from './balancer.ts';
import { canPick } from './candidates.ts';
import { checkNode, checkNodes } from './checks.ts';
import { isUp, nextReasons, type Reasons } from './reasons.ts';

/** A server in a balancer. Each strategy extends it with its own data. */
export abstract class Member {
  declare readonly node: string;
  /** A sequence number that sorts servers in the order in which they were added. */
  declare readonly order: number;
  weight = 1;
  /** A bit mask of the reasons why the server cannot be picked; 0 if it can be picked. */
  reasons: Reasons = 0;
  /** The server's running score in the fallback weighted round robin (`pickByCredit`). */
  credit = 0;
  /** The number of open requests, if the strategy counts them. */
  inFlight = 0;
  /** Called when the last request of a removed server ends. Set only while such a server has open requests. */
  idle: (() => void) | undefined;

  constructor(node: string, order: number) {
    this.node = node;
    this.order = order;
  }

  /** Assigns a request to this server, and returns the lease. */
  abstract lease(): Lease;

  /** Records that a request in flight has ended. */
  ended(): void {
    if (--this.inFlight === 0) this.idle?.();
  }
}

/**
 * The base class of all strategies: it tracks the servers, and lists the active ones, which are up and have a weight.
 * That list is rebuilt at the first pick after a change, so many changes cost no more than one. A full or excluded
 * server stays active; see `candidates.ts`.
 *
 * A strategy that needs no context declares `pick()` as its last overload. A layer around it then infers no context,
 * and the strategy still fits a layer with any context.
 */
export abstract class Members<M extends Member, Context = void> implements Balancer<Context> {
  readonly #members = new Map<string, M>();
  /**
   * Removed servers that still have open requests. If such a server is added back, those requests count towards its
   * load again.
   */
  readonly #removedWithRequests = new Map<string, M>();
  #nextOrder = 0;
  /** The cached list of active servers. Undefined after a change; `null` if there are none. */
  #active: readonly M[] | undefined | null;
  /** Incremented whenever a server is added or removed. @internal */
  revision = 0;

  /** Picks a server for a request. @throws NoNodeError when all servers are down or have weight 0 */
  abstract pick(context: Context, view?: PickView): Lease;
  /** Creates the strategy's record of a new server. @internal */
  protected abstract member(node: string, order: number): M;
  /** Called after the active servers or their weights have changed. The list is never empty. @internal */
  protected changed(_active: readonly M[]): void {}

  /** Adds the initial servers. Call it from the constructor, after all options are set. @internal */
  protected addAll(nodes: NodesLike): void {
    for (const [node, weight] of checkNodes(nodes)) this.add(node, weight);
  }

  pickNode(node: string, view?: PickView): Lease | undefined {
    const member = this.#members.get(node);
    return member && (canPick(member, view) || node === view?.lastResort) ? member.lease() : undefined;
  }

  /** @internal */
  memberOf(node: string): M | undefined {
    return this.#members.get(node);
  }

  stateOf(node: string): NodeState | undefined {
    const member = this.#members.get(node);
    return member && { weight: member.weight, available: member.reasons === 0 };
  }

  /** The active servers, in the order in which they were added. @throws NoNodeError @internal */
  protected active(): readonly M[] {
    return this.#active ?? this.#rebuildActive();
  }

  /** The servers among `members` that a request may get. O(servers). @throws NoNodeError if there are none @internal */
  protected candidates(members: readonly M[], view: PickView | undefined): M[] {
    const candidates = members.filter((member) => canPick(member, view));
    if (candidates.length === 0) throw new NoNodeError(this.size);
    return candidates;
  }

  /** How many nodes there are. @internal */
  get size(): number {
    return this.#members.size;
  }

  /** All servers, including those that cannot be picked. @internal */
  protected members(): Iterable<M> {
    return this.#members.values();
  }

  #rebuildActive(): readonly M[] {
    if (this.#active === undefined) {
      const active = [...this.members()].filter(({ reasons, weight }) => isUp(reasons) && weight > 0);
      if (active.length > 0) {
        this.changed(active);
        return (this.#active = active);
      }
      this.#active = null; // later picks fail without a scan
    }
    throw new NoNodeError(this.size);
  }

  get nodes(): readonly string[] {
    return [...this.#members.keys()];
  }

  add(node: string, weight = 1): void {
    checkNode(node, weight);
    const existing = this.#members.get(node);
    if (existing?.weight === weight) return;
    (existing ?? this.#register(node)).weight = weight;
    this.#active = undefined;
  }

  #register(node: string): M {
    let member = this.member(node, this.#nextOrder++);
    const before = this.#removedWithRequests.get(node);
    if (before) {
      // Reuse the object, since open leases point to it, but keep only its count of requests.
      member = Object.assign(before, member, { inFlight: before.inFlight });
      this.#removedWithRequests.delete(node);
    }
    this.revision++;
    this.#members.set(node, member);
    return member;
  }

  remove(node: string): boolean {
    const member = this.#members.get(node);
    if (!member) return false;
    this.#members.delete(node);
    if (member.inFlight > 0) {
      this.#removedWithRequests.set(node, member);
      member.idle = () => this.#removedWithRequests.delete(node);
    }
    this.revision++;
    this.#active = undefined;
    return true;
  }

  setAvailable(node: string, available: boolean, reasons?: number): void {
    const member = this.#members.get(node);
    if (!member) return;
    reasons = nextReasons(member.reasons, available, reasons);
    if (isUp(member.reasons) !== isUp(reasons)) this.#active = undefined;
    member.reasons = reasons;
  }
}

/** A node whose requests are counted. */
export class CountedMember extends Member {
  lease(): Lease {
    return countedLease(this);
  }
}

/** Counts a request until it is done. */
function countedLease(member: CountedMember): Lease {
  member.inFlight++;
  // Doubles as the "not done yet" flag, so that the closure captures only one variable. Small closures matter: with
  // thousands of open leases, cache misses are the main cost.
  let open: CountedMember | undefined = member;
  const done = (): void => {
    if (open === undefined) return;
    const server = open;
    open = undefined;
    server.ended();
  };
  return { node: member.node, done };
}

/** A server that always returns the same lease, since its requests are not counted. */
export class UncountedMember extends Member {
  readonly #lease: Lease;

  constructor(node: string, order: number) {
    super(node, order);
    this.#lease = Object.freeze({ node, done: () => {} });
  }

  lease(): Lease {
    return this.#lease;
  }
}

/** The base class of strategies that keep no state per server. */
export abstract class UncountedMembers<Context = void> extends Members<UncountedMember, Context> {
  /** @internal */
  protected member(node: string, order: number): UncountedMember {
    return new UncountedMember(node, order);
  }
}

/** The index of the first server that was added after `lastOrder`; 0 if there is none. */
export function indexAfter(active: readonly Member[], lastOrder: number): number {
  const index = active.findIndex(({ order }) => order > lastOrder);
  return Math.max(0, index);
}

export function hasEqualWeights(members: readonly Member[]): boolean {
  return members.every(({ weight }) => weight === members[0]!.weight);
}

/** A strategy that keeps its servers ordered by load. */
export interface LoadObserver {
  /** Called when a server's number of requests in flight changes. */
  loadChanged(member: IndexedMember): void;
}

/** A server that knows its index in the active list, and reports its load changes. */
export class IndexedMember extends CountedMember {
  /** The server's index in the active list. May be stale while the server cannot be picked. */
  place = 0;
  readonly #observer: LoadObserver;

  constructor(node: string, order: number, observer: LoadObserver) {
    super(node, order);
    this.#observer = observer;
  }

  override lease(): Lease {
    const lease = super.lease();
    this.#observer.loadChanged(this);
    return lease;
  }

  override ended(): void {
    super.ended();
    this.#observer.loadChanged(this);
  }
}
