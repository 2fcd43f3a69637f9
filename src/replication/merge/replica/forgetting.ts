import type { VersionVector } from '../../../base/clock/vector.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { retiredRuns, RETIREMENTS } from '../retired.js';
import { replicaOf } from '../state.js';
import type { Entry, MergeStore } from '../store.js';
import type { Past } from '../types/type.js';

/** What a peer has, as it said. */
export interface Report {
  /** Names its run. */
  readonly run: NodeId;
  readonly vector: VersionVector;
}

/** What a replica knows to forget runs of programs. Plain data. */
export interface ForgettingState {
  /** Names this run. */
  readonly run: NodeId;
  /** The other replicas. */
  peers: readonly NodeId[];
  /** By peer: the last report with which this replica had all that the peer had, and both the same list of members. */
  reports: Record<NodeId, Report>;
  /** Runs that had no values here when this replica looked, and the events that it had seen then. */
  empty: { readonly runs: VersionVector; readonly seen: VersionVector } | null;
}

/** How many runs of unlisted replicas are kept only for their shares, before an empty retirement makes a fence. */
const MAX_WAITING = 32;

/**
 * Decides which runs of programs are forgotten, and when. A run is over when its replica was started again, or removed from the list of
 * members, and all members have all of its events. When nothing that it wrote is left, the first of the members retires it: it tells all
 * others, and when they have confirmed that, all forget the run. So all members must be there, or be removed from the list.
 */
export class Forgetting implements Past {
  readonly #store: MergeStore;
  readonly #state: ForgettingState;
  readonly #id: NodeId;
  #expected: readonly NodeId[] = [];
  /** The number of the first retirement with this list of members. Once it has ended, unlisted replicas are outdated. */
  #fence: number | null = null;
  /** Runs of unlisted replicas whose shares a counter would take over, if there were a fence. */
  readonly #waiting = new Set<NodeId>();
  readonly #waitingShares = new WeakSet<Entry>();

  constructor(store: MergeStore, state: ForgettingState) {
    this.#store = store;
    this.#state = state;
    this.#id = replicaOf(state.run);
  }

  /** Names the list of members, to compare it with those of others. */
  get members(): string {
    return [...this.#state.peers, this.#id].sort().join(' ');
  }

  /**
   * Notes the peers that the machine gets in its next step. A write can come before that step, and must not conclude
   * that the runs of a new peer are over.
   */
  expectPeers(peers: readonly NodeId[]): void {
    this.#expected = peers;
  }

  /** Drops what held for the previous list of members. */
  reset(): void {
    this.#state.reports = {};
    this.#state.empty = null;
    this.#fence = null;
    this.#waiting.clear();
  }

  /**
   * Whether this replica takes over what a run had added to counters. A share that is taken over must never change again.
   * An unlisted replica may still add to its share, so the first member waits until all would refuse that replica.
   */
  readonly inherits = (run: NodeId, share?: Entry): boolean => {
    const owner = replicaOf(run);
    if (owner === this.#id) return this.isOver(run);
    if (!this.#isFirst || this.#state.peers.includes(owner) || !this.isOver(run)) return false;
    if (this.#fence !== null) return this.#allHave({ [RETIREMENTS]: this.#fence + 1 });
    this.#waiting.add(run);
    if (share !== undefined) this.#waitingShares.add(share);
    return false;
  };

  readonly isKnown = (run: NodeId): boolean => this.#store.isKnown(run);

  readonly allHave = ({ actor, count }: Pick<Entry, 'actor' | 'count'>): boolean => this.#allHave({ [actor]: count });

  /** Takes the next step, if all have confirmed the last one. Call it only once the list of members has settled. */
  advance(): void {
    if (!this.#isFirst || this.#state.peers.length === 0) return;
    const store = this.#store;
    const { retirements } = store;
    const count = store.context.vector[RETIREMENTS] ?? 0;
    if (retirements.length === 0) return this.#needsFence() ? this.#retire({}) : this.#lookForEmptyRuns();
    this.#state.empty = null;
    const [first] = retirements;
    if (retirements.length > 1 || count % 2 === 0) {
      this.#retire(retiredRuns(retirements)); // two members began at the same time
    } else if (this.#allHave({ [first!.actor]: first!.count, [RETIREMENTS]: count })) {
      store.endRetirements();
      store.countRetirements(count + 1);
    }
  }

  /** A fence shuts unlisted replicas out, so it is made only if many runs can be forgotten after it. */
  #needsFence(): boolean {
    const freed = [...this.#waiting].filter((run) => !this.#store.hasEntriesOf(run, this.#waitingShares));
    return freed.length > MAX_WAITING;
  }

  #lookForEmptyRuns(): void {
    const state = this.#state;
    const { vector, beyond } = this.#store.context;
    if (state.empty === null) {
      const runs = this.#emptyRuns(Object.keys(vector));
      const hasGaps = Object.keys(beyond).length > 0;
      if (Object.keys(runs).length > 0 && !hasGaps) state.empty = { runs, seen: { ...vector } };
    } else if (this.#allHave(state.empty.seen)) {
      // What replaced the values of these runs is everywhere.
      const runs = this.#emptyRuns(Object.keys(state.empty.runs));
      state.empty = null;
      if (Object.keys(runs).length > 0) this.#retire(runs);
    }
  }

  #emptyRuns(runs: readonly NodeId[]): VersionVector {
    const { context } = this.#store;
    const empty = runs.filter((run) => this.isOver(run) && !this.#store.hasEntriesOf(run));
    return Object.fromEntries(empty.map((run) => [run, context.vector[run]!]));
  }

  #retire(runs: VersionVector): void {
    const count = this.#store.context.vector[RETIREMENTS] ?? 0;
    this.#store.retire(this.#state.run, runs);
    const number = count + (count % 2 === 0 ? 1 : 2);
    this.#store.countRetirements(number);
    this.#fence ??= number;
    this.#waiting.clear();
  }

  /** Whether a run has ended for good, and all members have the same events of it. */
  readonly isOver = (run: NodeId): boolean => {
    const { run: ownRun, reports } = this.#state;
    const { vector, beyond } = this.#store.context;
    const count = vector[run];
    if (run === RETIREMENTS || run === ownRun || count === undefined || run in beyond) return false;
    return this.#everyPeer((peer) => reports[peer]?.run !== run && reports[peer]?.vector[run] === count);
  };

  #allHave(events: VersionVector): boolean {
    const { reports } = this.#state;
    return this.#everyPeer((peer) => {
      const vector = reports[peer]?.vector ?? {};
      return Object.keys(events).every((run) => (vector[run] ?? 0) >= events[run]!);
    });
  }

  #everyPeer(holds: (peer: NodeId) => boolean): boolean {
    return this.#state.peers.every(holds) && this.#expected.every(holds);
  }

  get #isFirst(): boolean {
    return this.#state.peers.every((peer) => this.#id < peer);
  }
}
