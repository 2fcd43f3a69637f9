import { copyContext, encodeContext, mergeContext, type CausalContext } from '../../../clock/context.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { decodeDelta, encodeDelta } from '../delta-codec.ts';
import { isEmpty, without } from '../events.ts';
import type { MergeStore } from '../store.ts';
import type { TransferPart, PartId } from './messages.ts';
import { decodePeerContext } from './peer-context.ts';
import type { Removals } from './removals.ts';

/*
 * Catch-up between CRDT replicas. A transfer sends a peer a consistent snapshot of the entries and removals that it
 * lacks, in one part per message. The peer requests the parts in order, and merges them together once it has the last.
 */

/** Both ends abandon a transfer after this many idle comparison rounds: ten rounds, and at least 20 seconds. */
function maxIdleRounds(compareEveryMs: number): number {
  return Math.max(10, 20_000 / compareEveryMs);
}

/**
 * The sender remembers the start positions of this many parts of a transfer, so that it can resend those parts.
 * In-order requests need three (first, current and next); delayed duplicates need a few more.
 */
export const MAX_RESUME_POINTS = 8;

interface OutgoingTransfer {
  readonly name: string;
  /** The encoded events that the peer must already have. */
  readonly after: Uint8Array;
  readonly newEvents: CausalContext;
  readonly snapshot: MergeStore;
  /** The events that remain to be sent, by part number. Kept for the first part and the latest parts. */
  readonly resumePoints: Map<number, CausalContext>;
  idleRounds: number;
}

/** The transfers to peers: at most one to each. */
export class OutgoingTransfers {
  readonly #store: MergeStore;
  readonly #removals: Removals;
  readonly #incarnation: NodeId;
  readonly #maxBytes: number;
  readonly #maxTransportBytes: number;
  readonly #byPeer = new Map<NodeId, OutgoingTransfer>();
  #startedCount = 0;

  constructor(
    store: MergeStore,
    removals: Removals,
    incarnation: NodeId,
    maxBytes: number,
    maxTransportBytes = maxBytes,
  ) {
    this.#maxTransportBytes = maxTransportBytes;
    this.#store = store;
    this.#removals = removals;
    this.#incarnation = incarnation;
    this.#maxBytes = maxBytes;
  }

  /** Builds the part that a peer requested. Falls back to the first part if it names no part, or an evicted part. */
  partFor(peer: NodeId, peerContext: CausalContext, requested: PartId | undefined): TransferPart {
    const existing = this.#byPeer.get(peer);
    // Continue the existing transfer if the peer has its dependencies, and still lacks some of its events.
    const isReusable =
      existing !== undefined &&
      isEmpty(without(decodePeerContext(existing.after), peerContext)) &&
      !isEmpty(without(existing.newEvents, peerContext));
    const transfer = isReusable ? existing : this.#begin(peerContext);
    const partNumber =
      requested?.transfer === transfer.name && transfer.resumePoints.has(requested.number) ? requested.number : 0;
    const { after } = transfer;
    const { delta, rest } = transfer.snapshot.pieceOf(
      transfer.resumePoints.get(partNumber)!,
      Math.min(this.#maxBytes, this.#maxTransportBytes - after.length),
    );
    const isLast = isEmpty(rest);
    if (!isLast) transfer.resumePoints.set(partNumber + 1, rest);
    if (partNumber > 1) transfer.resumePoints.delete(partNumber - 1);
    for (const old of transfer.resumePoints.keys()) {
      if (transfer.resumePoints.size > MAX_RESUME_POINTS && old !== 0 && old !== partNumber && old !== partNumber + 1)
        transfer.resumePoints.delete(old);
    }
    transfer.idleRounds = 0;
    if (isLast && partNumber === 0) this.#byPeer.delete(peer);
    else this.#byPeer.set(peer, transfer);
    return { transfer: transfer.name, number: partNumber, isLast, delta: encodeDelta(delta), after };
  }

  #begin(peerContext: CausalContext): OutgoingTransfer {
    const { context } = this.#store;
    const newEvents = without(context, peerContext);
    const events = copyContext(newEvents);
    if (!isEmpty(newEvents)) mergeContext(events, this.#removals.unknownTo(peerContext));
    const snapshot = this.#store.snapshotOf(events);
    const name = `${this.#incarnation} ${++this.#startedCount}`;
    return {
      name,
      after: isEmpty(newEvents) ? this.#store.encodedContext : encodeContext(without(context, newEvents)),
      newEvents,
      snapshot,
      resumePoints: new Map([[0, events]]),
      idleRounds: 0,
    };
  }

  /** Called once per comparison round. Drops idle transfers. */
  tick(compareEveryMs: number): void {
    const limit = maxIdleRounds(compareEveryMs);
    for (const [peer, transfer] of this.#byPeer) if (++transfer.idleRounds > limit) this.#byPeer.delete(peer);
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
export const PART_OVERHEAD_BYTES = 256;

/**
 * How long a peer is not asked after its transfer was dropped, in milliseconds: the next one is likely to be as large.
 */
export const DROPPED_BACKOFF_MS = 60_000;

interface IncomingTransfer {
  readonly name: string;
  /** Kept encoded, so that the byte limit bounds memory: decoded entries can be many times larger. */
  readonly deltas: Uint8Array[];
  bytes: number;
  idleRounds: number;
}

/** The transfers from peers: at most one per peer, with one size limit for all buffered parts. */
export class IncomingTransfers {
  readonly #maxBytes: number;
  readonly #byPeer = new Map<NodeId, IncomingTransfer>();
  /** The peers whose transfers were dropped, and how many rounds have ended since. */
  readonly #pausedPeers = new Map<NodeId, number>();

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Buffers a part; call `dropIfFull` next. Returns the deltas of all parts so far, or `null` for a duplicate, an
   * out-of-order part or a paused peer.
   *
   * @throws MalformedError
   */
  add(peer: NodeId, { transfer, number, isLast, delta }: TransferPart): readonly Uint8Array[] | null {
    const existing = this.#byPeer.get(peer);
    const received = existing?.name === transfer ? existing : { name: transfer, deltas: [], bytes: 0, idleRounds: 0 };
    if (number !== received.deltas.length || this.isPaused(peer)) return null;
    if (isLast) {
      this.#byPeer.delete(peer);
      return [...received.deltas, delta];
    }
    decodeDelta(delta); // validate now, so that a corrupt part is refetched instead of failing the transfer
    received.deltas.push(new Uint8Array(delta)); // copy: a view would retain the whole message
    received.bytes += delta.length + PART_OVERHEAD_BYTES;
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
    this.#pausedPeers.set(peer, 0);
    return peer;
  }

  /** Whether a peer must not be asked for a transfer now. */
  isPaused(peer: NodeId): boolean {
    return this.#pausedPeers.has(peer);
  }

  /** The next part expected from a peer, if a transfer is in progress. */
  nextOf(peer: NodeId): PartId | undefined {
    const received = this.#byPeer.get(peer);
    return received && { transfer: received.name, number: received.deltas.length };
  }

  /** Called once per comparison round. Returns the peers whose transfers have stalled and need a retry. */
  tick(compareEveryMs: number): NodeId[] {
    for (const [peer, rounds] of this.#pausedPeers) {
      if (rounds * compareEveryMs >= DROPPED_BACKOFF_MS) this.#pausedPeers.delete(peer);
      else this.#pausedPeers.set(peer, rounds + 1);
    }
    const stalled: NodeId[] = [];
    for (const [peer, received] of this.#byPeer) {
      if (++received.idleRounds > maxIdleRounds(compareEveryMs)) this.#byPeer.delete(peer);
      else if (received.idleRounds > 1) stalled.push(peer);
    }
    return stalled;
  }

  /** Drops all transfers. Paused peers stay paused. */
  clear(): void {
    this.#byPeer.clear();
  }
}
