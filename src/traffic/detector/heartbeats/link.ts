/** Connects the heartbeat machine to a transport, for the features that need more than a schedule. */
import type { NodeId } from '../../../base/core/node-id.js';
import type { Channel, Transport } from '../../../base/core/transport.js';
import { MAX_SKEW_MS, parseMessage, type HeartbeatMessage } from './messages.js';
import type { LinkMessage, LinkStatus, Signal } from './signals.js';

/** Reading a transport's status is O(peers), so a reading is reused for this long per peer. */
const STATUS_REUSE_MS_PER_PEER = 0.01;

/**
 * The heartbeat channel of a transport. On a busy connection, heartbeats wait behind other messages, so a monitor takes
 * those messages as signs of life. A sender that ends its heartbeats must therefore say so: see `Heartbeat.announcesSilence`.
 */
export class HeartbeatLink implements LinkStatus {
  readonly #channel: Channel;
  readonly #transport: Partial<Pick<Transport, 'status'>>;
  /** The peers that got a heartbeat with `announcesSilence`, and no notice of silence since. */
  readonly #expectingPeers = new Set<NodeId>();
  #received = new Map<NodeId, number>();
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
    // A monitor of 0.4.0 would derive the schedule from a very late heartbeat, and reject the following heartbeats as
    // early. It ignores this type.
    const isLate = (message.offsetMs ?? 0) > MAX_SKEW_MS / 2;
    const isSent = this.#channel.send(to, isLate ? { ...message, type: 'late-beat' } : message);
    if (isSent && message.announcesSilence === true) this.#expectingPeers.add(to);
    return isSent;
  }

  /** Sends a signal. Silence is announced once, and only to a peer that expects more heartbeats. */
  sendSignal(to: NodeId, signal: Signal): void {
    if (signal.type === 'request' || this.#expectingPeers.delete(to)) this.#channel.send(to, signal);
  }

  /** Parses an untrusted value. */
  parse(value: unknown): LinkMessage | undefined {
    const { type } = Object(value) as { readonly type?: unknown };
    if (type === 'request' || type === 'silence') return { type };
    return parseMessage(type === 'late-beat' ? { ...(value as object), type: 'beat' } : value);
  }

  /** Announces silence to all peers, once the machine no longer runs. */
  close(): void {
    for (const peer of this.#expectingPeers) this.sendSignal(peer, { type: 'silence' });
  }

  get isOrdered(): boolean {
    return this.#channel.supports?.ordered === true;
  }

  receivedFrom(peer: NodeId, now: number): number {
    if (now > this.#receivedValidUntil) {
      this.#received = new Map(this.#transport.status?.().peers.map(({ id, received }) => [id, received]));
      this.#receivedValidUntil = now + this.#received.size * STATUS_REUSE_MS_PER_PEER;
    }
    return this.#received.get(peer) ?? 0;
  }
}
