/** Sends and parses heartbeat messages on a transport channel, and reads the transport's message counts. */
import type { NodeId } from '../../../base/core/node-id.js';
import type { Channel, Transport } from '../../../base/core/transport.js';
import { MAX_SKEW_MS, parseMessage, type HeartbeatMessage } from './messages.js';
import type { LinkMessage, LinkStatus, ControlMessage } from './signals.js';

/** Reading a transport's status is O(peers), so a reading is reused for this long per peer. */
const STATUS_REUSE_MS_PER_PEER = 0.01;

/**
 * The heartbeat channel of a transport.
 *
 * On a busy connection, heartbeats are delayed behind other messages. So after a heartbeat with the flag
 * `announcesSilence`, the receiver treats any message as proof that the sender is alive. When the sender stops its
 * heartbeats, it must cancel that with a `silence` message.
 */
export class HeartbeatLink implements LinkStatus {
  readonly #channel: Channel;
  readonly #transport: Partial<Pick<Transport, 'status'>>;
  /** The peers that were sent a heartbeat with `announcesSilence`, and no `silence` message since. */
  readonly #expectingPeers = new Set<NodeId>();
  /** A cache of the number of messages that the transport has received from each peer. */
  #receivedCounts = new Map<NodeId, number>();
  #receivedValidUntil = -Infinity;

  constructor(channel: Channel, transport: Partial<Pick<Transport, 'status'>>) {
    this.#channel = channel;
    this.#transport = transport;
  }

  /** Returns `false` if the transport dropped the message. */
  send(to: NodeId, message: HeartbeatMessage): boolean {
    if (message.type === 'stopping') {
      this.#expectingPeers.delete(to);
      return this.#channel.send(to, message);
    }
    // Send a heartbeat that is far behind its schedule as `late-beat`, a type that quorate 0.4.0 ignores. That version
    // would infer the schedule from the late heartbeat, and then reject the following heartbeats as too early.
    const isLate = (message.offsetMs ?? 0) > MAX_SKEW_MS / 2;
    const isSent = this.#channel.send(to, isLate ? { ...message, type: 'late-beat' } : message);
    if (isSent && message.announcesSilence === true) this.#expectingPeers.add(to);
    return isSent;
  }

  /** Sends a control message. `silence` is sent only once, and only to a peer that expects more heartbeats. */
  sendControl(to: NodeId, message: ControlMessage): void {
    if (message.type === 'request' || this.#expectingPeers.delete(to)) this.#channel.send(to, message);
  }

  /** Parses an untrusted value. */
  parse(value: unknown): LinkMessage | undefined {
    const { type } = Object(value) as { readonly type?: unknown };
    if (type === 'request' || type === 'silence') return { type };
    return parseMessage(type === 'late-beat' ? { ...(value as object), type: 'beat' } : value);
  }

  /** Tells all peers that no more heartbeats will come. */
  close(): void {
    for (const peer of this.#expectingPeers) this.sendControl(peer, { type: 'silence' });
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
