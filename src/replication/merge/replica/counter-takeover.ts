/**
 * Keeps CRDT counters from growing with each restart. A run is one lifetime of a replica's process. A counter stores
 * one subtotal for each run that added to it. A run that closes cleanly writes an end marker, so that a later run of
 * the same replica can absorb its subtotals, that is, add them to its own.
 */
import { hasDot, newestCount, type CausalContext } from '../../../clock/context.ts';
import { isNodeId, type NodeId } from '../../../core/node-id.ts';
import { isEmpty } from '../events.ts';
import { RETIREMENTS } from '../retired.ts';
import { replicaOf, type MergeShape } from '../state.ts';
import { CLAIMS, ENDED_RUNS, type Entry } from '../store.ts';
import { absorbSubtotals, actorsCountedIn, cancelledActorOf, MAX_ABSORBED_SUBTOTALS } from '../types/counter.ts';
import { Site, decodeValue, type Replica } from '../types/type.ts';

/** How many counters are rewritten in one change, which is one journal record. */
const BATCH_SIZE = 2000;
/** An upper bound on the bytes needed to list one run in a claim or a subtotal, not counting the run's id. */
const RUN_BYTES = 64;
/** The maximum number of peers in an end marker. The subtotals of a run that had more peers are never absorbed. */
const MAX_RECORDED_PEERS = 1000;

/**
 * Absorbs the subtotals of a replica's ended runs into its current run. This needs confirmation from the peers, because
 * the local journal may be a backup whose subtotals another run has already absorbed.
 *
 * 1. The run writes a claim, an entry that lists the ended runs. The claim replaces their end markers. Other replicas
 *    then keep the tombstones of counter deletions that race with step 3.
 * 2. The run waits until every peer has the claim, and until it has all writes that the peer had by then. So if two
 *    runs claim the same ended run, at least one sees the other's claim. All partial deletions of the subtotals have
 *    also arrived.
 * 3. The run absorbs the subtotals of the runs that no other claim lists.
 * 4. Each new subtotal lists the subtotals that it absorbed. If the lists are long, the run repeats step 2 for these
 *    writes, after which the lists can be dropped.
 *
 * A replica that was removed from the peer list could return with an outdated view of a subtotal, and delete it. So an
 * end marker names the run's witnesses: all peers that the run ever had. A run is claimed only by a run that has had
 * all of these peers too.
 *
 * A run that crashed is never claimed, because it is indistinguishable from a run that is still adding.
 */
export class CounterTakeover {
  readonly #replica: Replica;
  readonly #shape: MergeShape;
  /** The runs whose subtotals only this run may absorb. */
  readonly absorbableRuns = new Set<NodeId>();
  readonly #requestEvents: (peer: NodeId) => void;
  /** The peers that have the awaited write, each with its events that this replica still lacked at that time. */
  readonly #confirmedPeers = new Map<NodeId, CausalContext>();
  /** How many more times a peer that reports lacking the awaited write is asked again without a delay. */
  #quickRetries = 0;
  #peers: readonly NodeId[] = [];
  /** All peers that this run has listed; `null` if they are too many to record. */
  #recordedPeers: Set<NodeId> | null = new Set();
  #claim: Entry | undefined;
  /** The number of this run's write that the peers must confirm, in step 2 or 4. */
  #awaitedWrite: number | undefined;
  /** The counters that are left to rewrite; `undefined` until the claim is confirmed. */
  #countersToRewrite: Site[] | undefined;

  constructor(replica: Replica, shape: MergeShape, requestEvents: (peer: NodeId) => void) {
    this.#requestEvents = requestEvents;
    this.#replica = replica;
    this.#shape = shape;
    replica.absorbableRuns = this.absorbableRuns;
  }

  /** Whether this run holds a claim. If so, it must announce its end, so that the next run can take the claim. */
  get hasClaim(): boolean {
    return this.#claim !== undefined;
  }

  /** Writes this run's end marker. */
  end(): void {
    new Site(this.#replica, ENDED_RUNS).write(this.#recordedPeers && [...this.#recordedPeers], []);
  }

  /** Sets the current peers. Writes the claim once this run's witnesses include all witnesses of an ended run. */
  setPeers(peers: readonly NodeId[]): void {
    this.#peers = peers;
    if (this.#recordedPeers === null || this.#areAllRecorded(peers)) return;
    for (const peer of peers) this.#recordedPeers.add(peer);
    const bytes = JSON.stringify([...this.#recordedPeers]).length;
    if (this.#recordedPeers.size > MAX_RECORDED_PEERS || bytes > this.#replica.maxValueBytes)
      this.#recordedPeers = null;
    if (this.#claim !== undefined) return;
    this.#writeClaim();
    this.#quickRetries = 4 * peers.length;
    this.askPeers();
  }

  /** Asks the peers that have not confirmed the awaited write, or whose events have not arrived. */
  askPeers(): void {
    if (this.#awaitedWrite === undefined) return;
    for (const peer of this.#peers) if (!this.#hasConfirmed(peer)) this.#requestEvents(peer);
  }

  /**
   * Records the events that a peer has. A report that is not `isCaughtUp`, but shows no missing events, is no
   * confirmation: it comes from a dropped transfer, and lists only the events that both replicas have.
   */
  onCompared(peer: NodeId, events: CausalContext, isCaughtUp = true): void {
    if (this.#awaitedWrite !== undefined && !this.#hasConfirmed(peer)) {
      if (hasDot(events, this.#replica.actor, this.#awaitedWrite)) {
        const lacking = this.#replica.store.lackingOf(events);
        if (isCaughtUp || !isEmpty(lacking)) this.#confirmedPeers.set(peer, lacking);
      } else if (this.#quickRetries-- > 0) this.#requestEvents(peer);
    }
    this.advance();
  }

  /** Rewrites the next batch of counters, if the claim is confirmed. */
  advance(): void {
    const claim = this.#claim;
    if (claim === undefined) return;
    if (this.#countersToRewrite === undefined) {
      if (!this.#isConfirmed()) return;
      const contested = new Set(this.#claimsLocation.entries.filter((other) => other !== claim).flatMap(claimedRuns));
      for (const run of claimedRuns(claim)) if (!contested.has(run)) this.absorbableRuns.add(run);
      this.#countersToRewrite = this.#counters();
      this.#awaitedWrite = undefined;
    }
    if (this.#countersToRewrite.length === 0) return this.#finishTakeover();
    for (const location of this.#countersToRewrite.splice(-BATCH_SIZE)) absorbSubtotals(location, this.absorbableRuns);
    if (this.#countersToRewrite.length > 0 || this.absorbableRuns.size <= MAX_ABSORBED_SUBTOTALS) return;
    this.#confirmedPeers.clear();
    this.#awaitedWrite = newestCount(this.#replica.store.context, claim.actor);
  }

  /** Completes step 4, once all peers have confirmed the writes that absorbed the subtotals. */
  #finishTakeover(): void {
    if (this.#awaitedWrite === undefined || !this.#isConfirmed()) return;
    this.#replica.stableSequence = this.#awaitedWrite;
    this.#awaitedWrite = undefined;
  }

  #isConfirmed(): boolean {
    return this.#recordedPeers !== null && [...this.#recordedPeers].every((peer) => this.#hasConfirmed(peer));
  }

  #areAllRecorded(peers: unknown): boolean {
    return Array.isArray(peers) && peers.every((peer: NodeId) => this.#recordedPeers?.has(peer));
  }

  /**
   * The end markers of the runs that may be claimed. Stored format: markers written by version 0.4.0 name no witnesses,
   * so for them every other replica that has ever written counts as a witness.
   */
  #claimableMarkers(): Entry[] {
    const { store, actor } = this.#replica;
    const runs = Object.keys(store.context.vector).filter((run) => run !== RETIREMENTS);
    const hasListedWriters = this.#areAllRecorded(runs.map(replicaOf).filter((id) => id !== replicaOf(actor)));
    return new Site(this.#replica, ENDED_RUNS).entries
      .filter((marker) => replicaOf(marker.actor) === replicaOf(actor) && store.hasEnded(marker.actor))
      .filter((marker) => (marker.value.length === 0 ? hasListedWriters : this.#areAllRecorded(decodeValue(marker))));
  }

  #hasConfirmed(peer: NodeId): boolean {
    const events = this.#confirmedPeers.get(peer);
    return events !== undefined && isEmpty(this.#replica.store.lackingOf(events));
  }

  #writeClaim(): void {
    const { store, actor, maxValueBytes } = this.#replica;
    const referencedRuns = new Set<NodeId>();
    const markers = this.#claimableMarkers();
    for (const { entries } of markers.length > 0 ? this.#counters() : []) {
      for (const run of actorsCountedIn(entries)) referencedRuns.add(run);
      for (const entry of entries) referencedRuns.add(cancelledActorOf(entry) ?? entry.actor);
    }
    const runs: NodeId[] = [];
    const replacedEntries: Entry[] = [];
    for (const marker of markers) {
      const claims = this.#claimsLocation.entries.filter((claim) => claim.actor === marker.actor);
      const markerRuns = [marker.actor, ...claims.flatMap(claimedRuns).filter((run) => referencedRuns.has(run))];
      if ((runs.length + markerRuns.length) * (actor.length + RUN_BYTES) > maxValueBytes) continue;
      runs.push(...markerRuns);
      replacedEntries.push(marker, ...claims);
    }
    if (!runs.some((run) => referencedRuns.has(run))) return;
    this.#awaitedWrite = this.#claimsLocation.write(runs, replacedEntries);
    this.#claim = store.entryOf(actor, this.#awaitedWrite);
  }

  get #claimsLocation(): Site {
    return new Site(this.#replica, CLAIMS);
  }

  #counters(): Site[] {
    return Object.entries(this.#shape).flatMap(([name, { counterDepth }]) =>
      counterDepth === undefined ? [] : locationsBelow(new Site(this.#replica, [name]), counterDepth),
    );
  }
}

function locationsBelow(location: Site, depth: number): Site[] {
  return depth === 0 ? [location] : location.keys.flatMap((key) => locationsBelow(location.at(key), depth - 1));
}

function claimedRuns(claim: Entry): NodeId[] {
  const runs = decodeValue(claim);
  return Array.isArray(runs) ? runs.filter(isNodeId) : [];
}
