import { hasDot, newestCount, type CausalContext } from '../../../base/clock/context.js';
import { isNodeId, type NodeId } from '../../../base/core/node-id.js';
import { isEmpty } from '../events.js';
import { RETIREMENTS } from '../retired.js';
import { replicaOf, type MergeShape } from '../state.js';
import { CLAIMS, ENDED_RUNS, type Entry } from '../store.js';
import { absorbShares, actorsCountedIn, markedActorOf, MAX_KEPT_TAKEN } from '../types/counter.js';
import { Site, valueOf, type Replica } from '../types/type.js';

/** How many counters are rewritten in one change, which is one journal record. */
const BATCH_SIZE = 2000;
/** The most bytes that a run takes in a claim or a share, without its name. */
const RUN_BYTES = 64;
/** A run that has listed more peers than this keeps its shares. */
const MAX_WITNESSES = 1000;

/**
 * Moves the counter shares of a replica's ended runs into its current run, so that counters do not grow with restarts.
 * The journal alone cannot permit that: it may be a backup whose shares another run has already absorbed.
 *
 * 1. The run writes a claim that lists the ended runs. The claim replaces their end markers, so that other replicas,
 *    including those of 0.4.0, keep the marks of deletions that race with step 3.
 * 2. It waits until every peer has the claim, and it has all events of that peer. Of two runs that claim the same run,
 *    at least one then sees the other's claim. Also, all deletions of part of a share have arrived.
 * 3. It absorbs the shares of the runs that no other claim lists.
 * 4. If they are many, it repeats step 2 for those writes. After that, its shares need not list what they absorbed.
 *
 * A replica that is missing from the list may return with an old view of a share, and delete it. So a run's end marker
 * names all peers that it ever listed, its witnesses, and the run is claimed only once they are all listed again.
 *
 * A run that crashed is never claimed, because it cannot be told from a run that is still adding.
 */
export class CounterTakeover {
  readonly #replica: Replica;
  readonly #shape: MergeShape;
  /** The runs whose shares only this run may absorb. */
  readonly inherited = new Set<NodeId>();
  readonly #requestEvents: (peer: NodeId) => void;
  /** For each peer that has the awaited write: the events that it had by then, and this replica did not. */
  readonly #confirmed = new Map<NodeId, CausalContext>();
  /** How many reports without the claim may still be followed by an immediate request. */
  #quickRetries = 0;
  #peers: readonly NodeId[] = [];
  /** All peers that this run has listed; `null` if they are too many to record. */
  #witnesses: Set<NodeId> | null = new Set();
  #claim: Entry | undefined;
  /** The number of this run's write that the peers must confirm, in step 2 or 4. */
  #awaited: number | undefined;
  /** The counters that are left to rewrite; `undefined` until the claim is confirmed. */
  #remaining: Site[] | undefined;

  constructor(replica: Replica, shape: MergeShape, requestEvents: (peer: NodeId) => void) {
    this.#requestEvents = requestEvents;
    this.#replica = replica;
    this.#shape = shape;
    replica.inherited = this.inherited;
  }

  /** Whether this run holds a claim. If so, it must announce its end, so that the next run can take the claim. */
  get hasClaim(): boolean {
    return this.#claim !== undefined;
  }

  /** Writes this run's end marker. */
  end(): void {
    new Site(this.#replica, ENDED_RUNS).write(this.#witnesses && [...this.#witnesses], []);
  }

  /** Sets the current peers. The first list that completes the witnesses of an ended run starts the takeover. */
  setPeers(peers: readonly NodeId[]): void {
    this.#peers = peers;
    if (this.#witnesses === null || this.#hasListed(peers)) return;
    for (const peer of peers) this.#witnesses.add(peer);
    const bytes = JSON.stringify([...this.#witnesses]).length;
    if (this.#witnesses.size > MAX_WITNESSES || bytes > this.#replica.maxValueBytes) this.#witnesses = null;
    if (this.#claim !== undefined) return;
    this.#writeClaim();
    this.#quickRetries = 4 * peers.length;
    this.askPeers();
  }

  /** Asks the peers that have not confirmed the awaited write, or whose events have not arrived. */
  askPeers(): void {
    if (this.#awaited === undefined) return;
    for (const peer of this.#peers) if (!this.#hasConfirmed(peer)) this.#requestEvents(peer);
  }

  /** Records the events that a peer has. A dropped transfer lists only shared events, and is not `isCaughtUp`. */
  onCompared(peer: NodeId, events: CausalContext, isCaughtUp = true): void {
    if (this.#awaited !== undefined && !this.#hasConfirmed(peer)) {
      if (hasDot(events, this.#replica.actor, this.#awaited)) {
        const lacking = this.#replica.store.lackingOf(events);
        if (isCaughtUp || !isEmpty(lacking)) this.#confirmed.set(peer, lacking);
      } else if (this.#quickRetries-- > 0) this.#requestEvents(peer);
    }
    this.advance();
  }

  /** Rewrites the next batch of counters, if the claim is confirmed. */
  advance(): void {
    const claim = this.#claim;
    if (claim === undefined) return;
    if (this.#remaining === undefined) {
      if (!this.#isConfirmed()) return;
      const contested = new Set(this.#claims.entries.filter((other) => other !== claim).flatMap(claimedRuns));
      for (const run of claimedRuns(claim)) if (!contested.has(run)) this.inherited.add(run);
      this.#remaining = this.#counters();
      this.#awaited = undefined;
    }
    if (this.#remaining.length === 0) return this.#settle();
    for (const site of this.#remaining.splice(-BATCH_SIZE)) absorbShares(site, this.inherited);
    if (this.#remaining.length > 0 || this.inherited.size <= MAX_KEPT_TAKEN) return;
    this.#confirmed.clear();
    this.#awaited = newestCount(this.#replica.store.context, claim.actor);
  }

  #settle(): void {
    if (this.#awaited === undefined || !this.#isConfirmed()) return;
    this.#replica.settledCount = this.#awaited;
    this.#awaited = undefined;
  }

  #isConfirmed(): boolean {
    return this.#witnesses !== null && [...this.#witnesses].every((peer) => this.#hasConfirmed(peer));
  }

  #hasListed(peers: unknown): boolean {
    return Array.isArray(peers) && peers.every((peer: NodeId) => this.#witnesses?.has(peer));
  }

  /** The end markers of the runs that may be claimed. Those of 0.4.0 are empty, so all writers count as witnesses. */
  #claimableMarkers(): Entry[] {
    const { store, actor } = this.#replica;
    const runs = Object.keys(store.context.vector).filter((run) => run !== RETIREMENTS);
    const hasListedWriters = this.#hasListed(runs.map(replicaOf).filter((id) => id !== replicaOf(actor)));
    return new Site(this.#replica, ENDED_RUNS).entries
      .filter((marker) => replicaOf(marker.actor) === replicaOf(actor) && store.hasEnded(marker.actor))
      .filter((marker) => (marker.value.length === 0 ? hasListedWriters : this.#hasListed(valueOf(marker))));
  }

  #hasConfirmed(peer: NodeId): boolean {
    const events = this.#confirmed.get(peer);
    return events !== undefined && isEmpty(this.#replica.store.lackingOf(events));
  }

  #writeClaim(): void {
    const { store, actor, maxValueBytes } = this.#replica;
    const referenced = new Set<NodeId>();
    const markers = this.#claimableMarkers();
    for (const { entries } of markers.length > 0 ? this.#counters() : []) {
      for (const run of actorsCountedIn(entries)) referenced.add(run);
      for (const entry of entries) referenced.add(markedActorOf(entry) ?? entry.actor);
    }
    const runs: NodeId[] = [];
    const replaced: Entry[] = [];
    for (const marker of markers) {
      const claims = this.#claims.entries.filter((claim) => claim.actor === marker.actor);
      const more = [marker.actor, ...claims.flatMap(claimedRuns).filter((run) => referenced.has(run))];
      if ((runs.length + more.length) * (actor.length + RUN_BYTES) > maxValueBytes) continue;
      runs.push(...more);
      replaced.push(marker, ...claims);
    }
    if (!runs.some((run) => referenced.has(run))) return;
    this.#awaited = this.#claims.write(runs, replaced);
    this.#claim = store.entryOf(actor, this.#awaited);
  }

  get #claims(): Site {
    return new Site(this.#replica, CLAIMS);
  }

  #counters(): Site[] {
    return Object.entries(this.#shape).flatMap(([name, { counterDepth }]) =>
      counterDepth === undefined ? [] : sitesBelow(new Site(this.#replica, [name]), counterDepth),
    );
  }
}

function sitesBelow(site: Site, depth: number): Site[] {
  return depth === 0 ? [site] : site.keys.flatMap((key) => sitesBelow(site.at(key), depth - 1));
}

function claimedRuns(claim: Entry): NodeId[] {
  const runs = valueOf(claim);
  return Array.isArray(runs) ? runs.filter(isNodeId) : [];
}
