import { copyContext, encodeContext, mergeContext, type CausalContext } from '../../../base/clock/context.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { decodeDelta, encodeDelta } from '../delta-codec.js';
import { common, isEmpty, without } from '../events.js';
import type { MergeStore } from '../store.js';
import type { Part, PartName } from './messages.js';
import type { Removals } from './removals.js';

/*
 * A transfer sends a peer a consistent snapshot of the entries and removals that it lacks, in one part per message. The
 * peer requests the parts in order, and merges them together once it has the last.
 */

/** Both ends abandon a transfer after this many idle comparison rounds: ten rounds, and at least 20 seconds. */
function maxIdleRounds(compareEveryMs: number): number {
  return Math.max(10, 20_000 / compareEveryMs);
}

/** How many resume points of a transfer are kept. In-order requests need three; delayed duplicates need a few more. */
export const MAX_RESTS = 8;

interface Sent {
  readonly name: string;
  /** The events that the peer must already have. */
  readonly after: CausalContext;
  readonly news: CausalContext;
  readonly snapshot: MergeStore;
  /** The events that remain to be sent, by part number. Kept for the first part and the latest parts. */
  readonly rests: Map<number, CausalContext>;
  idleRounds: number;
}

/** The transfers to peers: at most one to each. */
export class OutgoingTransfers {
  readonly #store: MergeStore;
  readonly #removals: Removals;
  readonly #run: NodeId;
  readonly #maxBytes: number;
  readonly #byPeer = new Map<NodeId, Sent>();
  #count = 0;

  constructor(store: MergeStore, removals: Removals, run: NodeId, maxBytes: number) {
    this.#store = store;
    this.#removals = removals;
    this.#run = run;
    this.#maxBytes = maxBytes;
  }

  /** Builds the part that a peer requested. Falls back to the first part if it names no part, or an evicted part. */
  partFor(peer: NodeId, theirs: CausalContext, asked: PartName | undefined): Part {
    const known = this.#byPeer.get(peer);
    const fits = known !== undefined && isEmpty(without(known.after, theirs)) && !isEmpty(without(known.news, theirs));
    const sent = fits ? known : this.#begin(theirs);
    const number = asked?.transfer === sent.name && sent.rests.has(asked.number) ? asked.number : 0;
    const after = encodeContext(sent.after);
    const { delta, rest } = sent.snapshot.pieceOf(sent.rests.get(number)!, this.#maxBytes - after.length);
    const isLast = isEmpty(rest);
    if (!isLast) sent.rests.set(number + 1, rest);
    if (number > 1) sent.rests.delete(number - 1);
    for (const old of sent.rests.keys()) {
      if (sent.rests.size > MAX_RESTS && old !== 0 && old !== number && old !== number + 1) sent.rests.delete(old);
    }
    sent.idleRounds = 0;
    if (isLast && number === 0) this.#byPeer.delete(peer);
    else this.#byPeer.set(peer, sent);
    return { transfer: sent.name, number, isLast, delta: encodeDelta(delta), after };
  }

  #begin(theirs: CausalContext): Sent {
    const { context } = this.#store;
    const news = without(context, theirs);
    const events = copyContext(news);
    mergeContext(events, this.#removals.unknownTo(theirs));
    const snapshot = this.#store.snapshotOf(events);
    const name = `${this.#run} ${++this.#count}`;
    return { name, after: common(context, theirs), news, snapshot, rests: new Map([[0, events]]), idleRounds: 0 };
  }

  /** Called once per comparison round. Drops idle transfers. */
  tick(compareEveryMs: number): void {
    const most = maxIdleRounds(compareEveryMs);
    for (const [peer, sent] of this.#byPeer) if (++sent.idleRounds > most) this.#byPeer.delete(peer);
  }

  /** Abandons the transfer to a peer, so that the next transfer omits entries that were deleted since. */
  drop(peer: NodeId): void {
    this.#byPeer.delete(peer);
  }

  clear(): void {
    this.#byPeer.clear();
  }
}

/** The approximate memory overhead of a buffered part, so that empty parts count towards the limit. */
export const PART_BYTES = 256;

/** How long a peer is not asked after its transfer was dropped, in milliseconds: the next one is likely to be as large. */
export const PAUSE_MS = 60_000;

interface Received {
  readonly name: string;
  /** Kept encoded, so that the byte limit bounds memory: decoded entries can be many times larger. */
  readonly deltas: Uint8Array[];
  bytes: number;
  idleRounds: number;
}

/** The transfers from peers: at most one per peer, with one size limit for all buffered parts. */
export class IncomingTransfers {
  readonly #maxBytes: number;
  readonly #byPeer = new Map<NodeId, Received>();
  /** The peers whose transfers were dropped, and how many rounds have ended since. */
  readonly #paused = new Map<NodeId, number>();

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Buffers a part; call `dropIfFull` next. Returns the deltas of all parts so far, or `null` for a duplicate, an
   * out-of-order part or a paused peer.
   *
   * @throws MalformedError
   */
  add(peer: NodeId, { transfer, number, isLast, delta }: Part): readonly Uint8Array[] | null {
    const known = this.#byPeer.get(peer);
    const received = known?.name === transfer ? known : { name: transfer, deltas: [], bytes: 0, idleRounds: 0 };
    if (number !== received.deltas.length || this.isPaused(peer)) return null;
    if (isLast) {
      this.#byPeer.delete(peer);
      return [...received.deltas, delta];
    }
    decodeDelta(delta); // validate now, so that a corrupt part is refetched instead of failing the transfer
    received.deltas.push(new Uint8Array(delta)); // copy: a view would retain the whole message
    received.bytes += delta.length + PART_BYTES;
    received.idleRounds = 0;
    this.#byPeer.set(peer, received);
    return received.deltas;
  }

  /**
   * If the limit is exceeded, drops the largest transfer, so that a faulty peer does not crowd out others. Pauses that
   * peer and returns it.
   */
  dropIfFull(): NodeId | undefined {
    const transfers = Array.from(this.#byPeer);
    if (transfers.reduce((sum, [, { bytes }]) => sum + bytes, 0) <= this.#maxBytes) return undefined;
    const [peer] = transfers.reduce((largest, next) => (next[1].bytes > largest[1].bytes ? next : largest));
    this.#byPeer.delete(peer);
    this.#paused.set(peer, 0);
    return peer;
  }

  /** Whether a peer must not be asked for a transfer now. */
  isPaused(peer: NodeId): boolean {
    return this.#paused.has(peer);
  }

  /** The next part expected from a peer, if a transfer is in progress. */
  nextOf(peer: NodeId): PartName | undefined {
    const received = this.#byPeer.get(peer);
    return received && { transfer: received.name, number: received.deltas.length };
  }

  /** Called once per comparison round. Returns the peers whose transfers have stalled and need a retry. */
  tick(compareEveryMs: number): NodeId[] {
    for (const [peer, rounds] of this.#paused) {
      if (rounds * compareEveryMs >= PAUSE_MS) this.#paused.delete(peer);
      else this.#paused.set(peer, rounds + 1);
    }
    const silent: NodeId[] = [];
    for (const [peer, received] of this.#byPeer) {
      if (++received.idleRounds > maxIdleRounds(compareEveryMs)) this.#byPeer.delete(peer);
      else if (received.idleRounds > 1) silent.push(peer);
    }
    return silent;
  }

  /** Drops all transfers. Paused peers stay paused. */
  clear(): void {
    this.#byPeer.clear();
  }
}
