/** Connects the heartbeat machine to a transport, for the features that need more than a schedule. */
import type { NodeId } from '../../../base/core/node-id.js';
import type { Channel, Transport } from '../../../base/core/transport.js';
import { MAX_SKEW_MS, parseMessage, type Heartbeat, type HeartbeatMessage } from './messages.js';

/** Reading a transport's status is O(peers), so a reading is reused for this long per peer. */
const STATUS_REUSE_MS_PER_PEER = 0.01;

/**
 * The heartbeat channel of a transport. On a busy connection, heartbeats wait behind other messages, so a monitor takes
 * those messages as signs of life. A sender that ends its heartbeats must therefore say so: see `Heartbeat.continues`.
 */
export class HeartbeatLink {
  readonly #channel: Channel;
  readonly #transport: Partial<Pick<Transport, 'status'>>;
  readonly #lastSent = new Map<NodeId, Heartbeat>();
  #received = new Map<NodeId, number>();
  #receivedValidUntil = -Infinity;

  constructor(channel: Channel, transport: Partial<Pick<Transport, 'status'>>) {
    this.#channel = channel;
    this.#transport = transport;
  }

  /** Returns `false` if the transport dropped the message. */
  send(to: NodeId, message: HeartbeatMessage): boolean {
    if (message.type === 'stopping') {
      this.#lastSent.delete(to);
      return this.#channel.send(to, message);
    }
    // A monitor of 0.4.0 would derive the schedule from a very late heartbeat, and reject the following heartbeats as
    // early. It ignores this type.
    if ((message.offsetMs ?? 0) > MAX_SKEW_MS / 2)
      return this.#sendBeat(to, message, { ...message, type: 'late-beat' });
    return this.#sendBeat(to, message, message);
  }

  /** Parses an untrusted value. Returns `request` if a monitor asks for a heartbeat. */
  parse(value: unknown): HeartbeatMessage | 'request' | undefined {
    const { type } = Object(value) as { readonly type?: unknown };
    if (type === 'request') return type;
    return parseMessage(type === 'late-beat' ? { ...(value as object), type: 'beat' } : value);
  }

  /** Asks a peer for a heartbeat, because its next scheduled heartbeat may be hours away. */
  requestHeartbeat(peer: NodeId): void {
    this.#channel.send(peer, { type: 'request' });
  }

  /** Tells peers, by default all, that no further heartbeat is on its way. */
  announceSilence(peers: Iterable<NodeId> = this.#lastSent.keys()): void {
    for (const peer of peers) {
      const last = this.#lastSent.get(peer);
      if (last !== undefined) this.send(peer, { ...last, continues: false });
      this.#lastSent.delete(peer);
    }
  }

  /** Whether heartbeats can wait behind other messages. */
  get isOrdered(): boolean {
    return this.#channel.supports?.ordered === true;
  }

  /** The number of messages received from a peer on all channels; 0 if the transport does not count them. */
  receivedFrom(peer: NodeId, now: number): number {
    if (now > this.#receivedValidUntil) {
      this.#received = new Map(this.#transport.status?.().peers.map(({ id, received }) => [id, received]));
      this.#receivedValidUntil = now + this.#received.size * STATUS_REUSE_MS_PER_PEER;
    }
    return this.#received.get(peer) ?? 0;
  }

  #sendBeat(to: NodeId, beat: Heartbeat, encoded: object): boolean {
    const isSent = this.#channel.send(to, encoded);
    if (isSent && beat.continues === true) this.#lastSent.set(to, beat);
    return isSent;
  }
}
