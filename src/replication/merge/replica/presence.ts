/**
 * The waits at both ends of a CRDT replica's life. At startup it waits to get the current values from a peer. At
 * shutdown it waits until a peer confirms that it has this replica's writes (events).
 */
import { copyContext, newestCount, type CausalContext } from '../../../clock/context.ts';
import type { Clock } from '../../../core/clock.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { PeerWaits } from '../../../host/members/peer-waits.ts';
import { isEmpty, without } from '../events.ts';
import type { MergeStore } from '../store.ts';
import type { MergePhase } from './messages.ts';

/**
 * How long a starting replica waits for a running peer. After that, it starts with the values from its journal or from
 * other starting peers, if it has any.
 */
const COLD_START_MS = 5000;

/** The most peers that are remembered to tell whether any has vanished. */
const MAX_REMEMBERED_PEERS = 1000;

/** The facts about the member list that its entries do not show. */
interface ListFacts {
  isKnown(): boolean;
  /** Whether a peer that is no longer listed has left the group, instead of becoming unreachable. */
  hasLeft(peer: NodeId): boolean;
}

/** Decides when a starting replica has the group's values, and when a closing one has handed over its own. */
export class JoinLeaveTracker {
  readonly #store: MergeStore;
  readonly #incarnation: NodeId;
  readonly #clock: Clock;
  readonly #isRestored: boolean;
  readonly #list: ListFacts;
  /** Peers whose values this replica got while they were starting too. */
  readonly #startingPeers = new Set<NodeId>();
  /** Peers that were listed before this replica became ready, and may have values that it lacks. */
  readonly #awaitedPeers = new Set<NodeId>();
  /** Peers that are closing or unreachable. */
  readonly #unavailablePeers = new Set<NodeId>();
  /** Peers that have sent a message and have not said that they are closing, whether or not they are still listed. */
  readonly #runningPeers = new Set<NodeId>();
  /** Whether a listed peer has ever sent a message. */
  hasHeardPeer = false;
  readonly #waits: PeerWaits;
  /** The other replicas; `null` until the first peer list arrives. */
  #peers: readonly NodeId[] | null = null;
  /**
   * The start of the cold-start timeout. Reset by each message from a peer whose values this replica has not received
   * yet.
   */
  #quietSince = 0;
  #lastSyncRequestAt = -Infinity;
  #isReady = false;
  /** Whether this replica became ready because its peer list was empty, and has not synced with a ready peer since. */
  #startedAlone = false;
  /** The newest event of this incarnation that a peer has confirmed. */
  #confirmedCount = 0;
  /** The latest range of this incarnation's events that changed no value. */
  #housekeeping = { after: 0, upTo: 0 };
  /** The events that no remaining peer has confirmed yet; `null` until the replica closes. */
  #unconfirmedEvents: CausalContext | null = null;

  constructor(store: MergeStore, incarnation: NodeId, clock: Clock, list: ListFacts) {
    this.#list = list;
    this.#store = store;
    this.#incarnation = incarnation;
    this.#clock = clock;
    this.#waits = new PeerWaits(clock);
    this.#isRestored = !isEmpty(store.context);
  }

  get phase(): MergePhase | undefined {
    if (!this.#checkReady()) return 'starting';
    // A replica that started without peers and is still empty keeps reporting `starting`. Otherwise a joining peer
    // would mistake the empty state for the group's values.
    if (this.#startedAlone && isEmpty(this.#store.context)) return 'starting';
    return this.#unconfirmedEvents === null ? undefined : 'closing';
  }

  /** Whether a peer has confirmed all changes that the program made here. */
  get isShared(): boolean {
    return this.#confirmedCount >= this.#lastChange;
  }

  /** Whether a running peer has left the list without closing: it crashed, or this replica is cut off from it. */
  get hasLostPeers(): boolean {
    return [...this.#runningPeers].some((peer) => !this.#peers?.includes(peer));
  }

  /** The sequence number of this incarnation's last write, not counting housekeeping writes. */
  get #lastChange(): number {
    const count = newestCount(this.#store.context, this.#incarnation);
    return count === this.#housekeeping.upTo ? this.#housekeeping.after : count;
  }

  setPeers(peers: readonly NodeId[]): void {
    if (this.#peers === null) this.#quietSince = this.#clock.now();
    if (!this.#isReady)
      for (const id of peers)
        if (!this.#peers?.includes(id) && this.#awaitedPeers.size < MAX_REMEMBERED_PEERS) this.#awaitedPeers.add(id);
    this.#peers = peers;
    for (const ids of [this.#startingPeers, this.#unavailablePeers])
      for (const id of ids) if (!peers.includes(id)) ids.delete(id);
    this.#waits.wake();
  }

  onMessage(peer: NodeId, phase: MergePhase | undefined): void {
    if (!this.#startingPeers.has(peer)) this.#quietSince = this.#clock.now();
    this.hasHeardPeer = true;
    if (phase === 'closing') {
      this.onClosing(peer);
      return this.onPeerLost(peer);
    }
    this.#unavailablePeers.delete(peer);
    if (this.#runningPeers.size < MAX_REMEMBERED_PEERS) this.#runningPeers.add(peer);
  }

  onClosing(peer: NodeId): void {
    this.#awaitedPeers.delete(peer);
    this.#runningPeers.delete(peer);
  }

  onPeerLost(peer: NodeId): void {
    this.#unavailablePeers.add(peer);
    this.#waits.wake();
  }

  /** Records that a peer has these events. @param isCaughtUp - whether this replica has all of the peer's events */
  onCompared(peer: NodeId, phase: MergePhase | undefined, events: CausalContext, isCaughtUp: boolean): void {
    this.#confirmedCount = Math.max(this.#confirmedCount, events.vector[this.#incarnation] ?? 0);
    if (this.#unconfirmedEvents !== null && phase !== 'closing')
      this.#unconfirmedEvents = without(this.#unconfirmedEvents, events);
    if (isCaughtUp) this.#awaitedPeers.delete(peer);
    if (isCaughtUp && phase === 'starting') this.#startingPeers.add(peer);
    else if (isCaughtUp) [this.#isReady, this.#startedAlone] = [true, false];
    this.#waits.wake();
  }

  /**
   * Runs internal writes that change no visible value. They are excluded from `isShared`, so closing before a peer
   * confirms them is not reported as data loss.
   */
  runHousekeeping(write: () => void): void {
    const after = this.#lastChange;
    write();
    this.#housekeeping = { after, upTo: newestCount(this.#store.context, this.#incarnation) };
  }

  /** Ends all waits. */
  end(): void {
    this.#waits.end();
  }

  async ready(askPeers: () => void, signal: AbortSignal): Promise<void> {
    await Promise.resolve(); // a gossip member's `join` may be the next call in the same `Promise.all`
    // Restart the cold-start timeout if no request was sent recently: peers that were not asked had no reason to
    // answer.
    if (this.#clock.now() - this.#lastSyncRequestAt > COLD_START_MS / 2) this.#quietSince = this.#clock.now();
    const ask = (): void => {
      this.#lastSyncRequestAt = this.#clock.now();
      askPeers();
    };
    return this.#waits.until(() => (this.#isReady ||= this.#checkReady() || this.#hasColdStartTimedOut()), ask, signal);
  }

  /** Waits for a peer to confirm all values. Returns `false` if it could not wait. */
  handOver(askPeers: () => void): Promise<boolean> {
    this.#unconfirmedEvents = copyContext(this.#store.context);
    const isAlone = (): boolean => (this.#peers ?? []).every((peer) => this.#unavailablePeers.has(peer));
    return this.#waits.untilOrTimeout(
      () => isEmpty(this.#unconfirmedEvents!) || (this.isShared && isAlone()),
      askPeers,
    );
  }

  #checkReady(): boolean {
    if (this.#isReady) return true;
    if (this.#peers === null || !this.#list.isKnown()) return false;
    this.#startedAlone = this.#peers.length === 0;
    // A list also shrinks when this replica is cut off from the group.
    for (const peer of this.#awaitedPeers)
      if (!this.#peers.includes(peer) && this.#list.hasLeft(peer)) this.#awaitedPeers.delete(peer);
    this.#isReady = this.#awaitedPeers.size === 0 && this.#peers.every((peer) => this.#startingPeers.has(peer));
    return this.#isReady;
  }

  #hasColdStartTimedOut(): boolean {
    if (this.#peers === null) return false;
    if (!this.#list.isKnown()) this.#quietSince = this.#clock.now(); // the peers that matter have not been asked yet
    const hasValues = this.#isRestored || (this.#startingPeers.size > 0 && !isEmpty(this.#store.context));
    return hasValues && this.#clock.now() - this.#quietSince >= COLD_START_MS;
  }
}
