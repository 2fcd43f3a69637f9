/** Sends heartbeat messages on a transport channel, and reads the transport's message counts. */
import type { NodeId } from '../../core/node-id.ts';
import { processWarner, type Warner } from '../../core/report.ts';
import { trySend, type Channel, type DropReason, type Transport } from '../../core/transport.ts';
import type { Heartbeat, HeartbeatMessage } from './messages.ts';
import type { HeartbeatLinkStatus } from './options.ts';

/** Reading a transport's status is O(peers), so a reading is reused for this long per peer. */
const STATUS_REUSE_MS_PER_PEER = 0.01;
/** How many heartbeats in a row a full send queue may drop before a warning: the default detector's tolerance. */
const MAX_DROPS_IN_A_ROW = 4;
/** After this many heartbeats that never left for a new peer, its address is checked. It may connect until then. */
const DROPS_BEFORE_ADDRESS_CHECK = 10;

/**
 * The heartbeat channel of a transport.
 *
 * On a busy connection, heartbeats are delayed behind other messages. So after a heartbeat with the flag
 * `announcesSilence`, the receiver treats any message as proof that the sender is alive. When the sender stops its
 * heartbeats, it must cancel that with a `silence` message.
 */
export class HeartbeatLink implements HeartbeatLinkStatus {
  readonly #channel: Channel;
  readonly #transport: Partial<Pick<Transport, 'id' | 'status'>>;
  /** The peers that were sent a heartbeat with `announcesSilence`, and no `silence` message since. */
  readonly #expectingPeers = new Set<NodeId>();
  /** The number of heartbeats in a row that a peer's full send queue has dropped. */
  readonly #dropsInARow = new Map<NodeId, number>();
  /** The number of heartbeats that found a new peer unreachable; `Infinity` once it was reached. */
  readonly #initialDrops = new Map<NodeId, number>();
  readonly #warner: Warner;
  /** A cache of the number of messages that the transport has received from each peer. */
  #receivedCounts = new Map<NodeId, number>();
  #receivedValidUntil = -Infinity;

  constructor(channel: Channel, transport: Partial<Pick<Transport, 'id' | 'status'>>, warner: Warner = processWarner) {
    this.#warner = warner;
    this.#channel = channel;
    this.#transport = transport;
  }

  /** Returns `false` if the transport dropped a heartbeat or a `stopping` message. */
  send(to: NodeId, message: HeartbeatMessage): boolean {
    if (message.type === 'beat') return this.#sendAndTrack(to, message);
    if (message.type === 'stopping') {
      this.#expectingPeers.delete(to);
      return this.#channel.send(to, message);
    }
    if (message.type === 'request') this.#channel.send(to, message);
    else this.#announceSilence(to);
    return true;
  }

  #sendAndTrack(to: NodeId, message: Heartbeat): boolean {
    const reason = this.#sendHeartbeat(to, message);
    if (reason === null && message.announcesSilence === true) this.#expectingPeers.add(to);
    if (reason === 'queue-full') this.#countFullQueue(to);
    else this.#dropsInARow.delete(to);
    if (reason === 'unreachable' || reason === 'dropped') this.#countUnreachable(to);
    else this.#initialDrops.set(to, Infinity);
    return reason === null;
  }

  /** Warns if the transport cannot even try to reach a peer. Its status has no problem to show for such a peer. */
  #countUnreachable(to: NodeId): void {
    const drops = (this.#initialDrops.get(to) ?? 0) + 1;
    this.#initialDrops.set(to, drops);
    if (drops !== DROPS_BEFORE_ADDRESS_CHECK) return;
    const status = this.#transport.status?.();
    const end = this.#channel.localEnd?.();
    const isReachedById = end === undefined || end.needsNoAddresses === true; // a hand-written transport may be so too
    if (status === undefined || isReachedById || status.peers.some(({ id }) => id === to)) return;
    const problem = `no heartbeat can be sent to ${to}: the transport has no address for it, and it has not connected`;
    this.#warn(
      `${problem}; give the transport its address, with the option addresses or with setAddress`,
      'no-address',
    );
  }

  /** Sends a heartbeat, without its metadata if it is too large otherwise, so that a live process is not suspected. */
  #sendHeartbeat(to: NodeId, beat: Heartbeat): DropReason | null {
    const reason = trySend(this.#channel, to, beat);
    if (reason !== 'too-large') return reason;
    const { metadata, ...smaller } = beat;
    const effect =
      metadata === undefined ? 'is dropped; raise' : 'is sent without its metadata; shorten that, or raise';
    this.#warn(`a heartbeat to ${to} is too large for the transport, and ${effect} the size limit`, effect);
    return metadata === undefined ? reason : this.#sendHeartbeat(to, smaller);
  }

  #countFullQueue(to: NodeId): void {
    const drops = (this.#dropsInARow.get(to) ?? 0) + 1;
    this.#dropsInARow.set(to, drops);
    if (drops <= MAX_DROPS_IN_A_ROW) return;
    const remedy = 'send it less, or raise maxQueuedBytes of the transport';
    this.#warn(
      `the send queue for ${to} is full, and has dropped ${drops} heartbeats in a row; ${remedy}`,
      'queue-full',
    );
  }

  #warn(message: string, kind: string): void {
    this.#warner.warnOnce('heartbeat-dropped', `heartbeat ${kind}`, () => message);
  }

  /** Sends `silence` only once, and only to a peer that expects more heartbeats. */
  #announceSilence(to: NodeId): void {
    this.#dropsInARow.delete(to);
    this.#initialDrops.delete(to);
    if (!this.#expectingPeers.has(to)) return;
    // The peer still expects heartbeats if the message was dropped, unless the connection has ended.
    const reason = trySend(this.#channel, to, { type: 'silence' });
    if (reason !== 'queue-full' && reason !== 'dropped') this.#expectingPeers.delete(to);
  }

  /** Tells all peers that no more heartbeats will come. */
  close(): void {
    for (const peer of this.#expectingPeers) this.#announceSilence(peer);
  }

  get isOrdered(): boolean {
    return this.#channel.supports?.ordered === true;
  }

  receivedFrom(peer: NodeId, now: number): number {
    if (now > this.#receivedValidUntil) {
      this.#receivedCounts = new Map(this.#transport.status?.().peers.map(({ id, received }) => [id, received]));
      this.#receivedValidUntil = now + this.#receivedCounts.size * STATUS_REUSE_MS_PER_PEER;
    }
    return this.#receivedCounts.get(peer) ?? 0;
  }
}
