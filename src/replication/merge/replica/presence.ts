/**
 * The waits at both ends of a CRDT replica's life. At startup it waits to get the current values from a peer. At
 * shutdown it waits until a peer confirms that it has this replica's writes (events).
 */
import { copyContext, newestCount, type CausalContext } from '../../../base/clock/context.js';
import type { Clock } from '../../../base/core/clock.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { systemClock } from '../../../base/core/system.js';
import { deferred, waitAtMost } from '../../../base/waiting/index.js';
import { isEmpty, without } from '../events.js';
import type { MergeStore } from '../store.js';
import type { MergePhase } from './messages.js';

/**
 * How long a starting replica waits for a running peer. After that, it starts with the values from its journal or from
 * other starting peers.
 */
const COLD_START_MS = 5000;

/** How long `close` waits for a peer to confirm that it has this replica's changes. */
const HAND_OVER_MS = 3000;

/** How often a waiting replica asks its peers again. */
const ASK_EVERY_MS = 250;

/**
 * If the injected clock does not advance for this much real time, it is taken for a paused test clock, and `close`
 * stops waiting.
 */
const PAUSED_CLOCK_MS = 50;

/** Decides when a starting replica has the group's values, and when a closing one has handed over its own. */
export class JoinLeaveTracker {
  readonly #store: MergeStore;
  readonly #incarnation: NodeId;
  readonly #clock: Clock;
  readonly #isRestored: boolean;
  /** Peers whose values this replica got while they were starting too. */
  readonly #startingPeers = new Set<NodeId>();
  /** Peers that are closing or unreachable. */
  readonly #unavailablePeers = new Set<NodeId>();
  readonly #waiting = new Set<() => void>();
  #peers: readonly NodeId[] = [];
  /**
   * The start of the cold-start timeout. Reset by each message from a peer whose values this replica has not received
   * yet.
   */
  #quietSince = 0;
  #askedAt = -Infinity;
  #isReady = false;
  #isEnded = false;
  /** The newest event of this incarnation that a peer has confirmed. */
  #confirmedCount = 0;
  /** The latest range of this incarnation's events that changed no value. */
  #housekeeping = { after: 0, upTo: 0 };
  /** The events that no remaining peer has confirmed yet; `null` until the replica closes. */
  #unconfirmed: CausalContext | null = null;

  constructor(store: MergeStore, incarnation: NodeId, clock: Clock) {
    this.#store = store;
    this.#incarnation = incarnation;
    this.#clock = clock;
    this.#isRestored = !isEmpty(store.context);
  }

  get phase(): MergePhase | undefined {
    if (!this.#checkReady()) return 'starting';
    return this.#unconfirmed === null ? undefined : 'closing';
  }

  /** Whether a peer has confirmed all changes that the program made here. */
  get isShared(): boolean {
    return this.#confirmedCount >= this.#lastChange;
  }

  get #lastChange(): number {
    const count = newestCount(this.#store.context, this.#incarnation);
    return count === this.#housekeeping.upTo ? this.#housekeeping.after : count;
  }

  setPeers(peers: readonly NodeId[]): void {
    this.#peers = peers;
    for (const ids of [this.#startingPeers, this.#unavailablePeers])
      for (const id of ids) if (!peers.includes(id)) ids.delete(id);
    this.#wake();
  }

  onMessage(peer: NodeId, phase: MergePhase | undefined): void {
    if (!this.#startingPeers.has(peer)) this.#quietSince = this.#clock.now();
    if (phase === 'closing') this.onPeerLost(peer);
    else this.#unavailablePeers.delete(peer);
  }

  onPeerLost(peer: NodeId): void {
    this.#unavailablePeers.add(peer);
    this.#wake();
  }

  /** Records that a peer has these events. @param isCaughtUp - whether this replica has all of the peer's events */
  onCompared(peer: NodeId, phase: MergePhase | undefined, events: CausalContext, isCaughtUp: boolean): void {
    this.#confirmedCount = Math.max(this.#confirmedCount, events.vector[this.#incarnation] ?? 0);
    if (this.#unconfirmed !== null && phase !== 'closing') this.#unconfirmed = without(this.#unconfirmed, events);
    if (isCaughtUp && phase === 'starting') this.#startingPeers.add(peer);
    else if (isCaughtUp) this.#isReady = true;
    this.#wake();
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
    this.#isEnded = true;
    this.#wake();
  }

  ready(askPeers: () => void, signal: AbortSignal): Promise<void> {
    // Restart the cold-start timeout if no request was sent recently: peers that were not asked had no reason to
    // answer.
    if (this.#clock.now() - this.#askedAt > COLD_START_MS / 2) this.#quietSince = this.#clock.now();
    return this.#pollUntil(() => (this.#isReady ||= this.#checkReady() || this.#isColdStart()), askPeers, signal);
  }

  /** Waits for a peer to confirm all values. Returns `false` if it could not wait. */
  async handOver(askPeers: () => void): Promise<boolean> {
    const clock = this.#clock;
    const deadline = clock.now() + HAND_OVER_MS;
    this.#unconfirmed = copyContext(this.#store.context);
    const isAlone = (): boolean => this.#peers.every((peer) => this.#unavailablePeers.has(peer));
    const isDone = (): boolean =>
      isEmpty(this.#unconfirmed!) || (this.isShared && isAlone()) || clock.now() >= deadline;
    const done = this.#pollUntil(isDone, askPeers).then(() => true);
    // Compatibility: tests await `close()` without advancing their virtual clock.
    for (let before = -Infinity; clock.now() > before;) {
      before = clock.now();
      if (await waitAtMost({ clock: systemClock, timeoutMs: PAUSED_CLOCK_MS }, done)) return true;
    }
    return false;
  }

  #checkReady(): boolean {
    return (this.#isReady ||= this.#peers.every((peer) => this.#startingPeers.has(peer)));
  }

  #isColdStart(): boolean {
    return (this.#isRestored || this.#startingPeers.size > 0) && this.#clock.now() - this.#quietSince >= COLD_START_MS;
  }

  async #pollUntil(isDone: () => boolean, askPeers: () => void, signal?: AbortSignal): Promise<void> {
    while (!this.#isEnded && !isDone()) {
      const done = deferred();
      const check = (): void => void ((this.#isEnded || isDone()) && done.resolve());
      this.#waiting.add(check);
      this.#askedAt = this.#clock.now();
      askPeers();
      const limit = { clock: this.#clock, timeoutMs: ASK_EVERY_MS, signal };
      await waitAtMost(limit, done.promise).finally(() => this.#waiting.delete(check));
    }
  }

  #wake(): void {
    for (const check of this.#waiting) check();
  }
}
