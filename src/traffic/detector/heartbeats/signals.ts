/** What `Heartbeats` adds to the protocol of a bare `HeartbeatMachine`. */
import type { NodeId } from '../../../base/core/node-id.js';
import type { HeartbeatMessage } from './messages.js';

/** A message outside the public `HeartbeatMessage`. Peers of 0.4.0 count it as malformed, and ignore it. */
export type Signal =
  /** Asks for a heartbeat, because the next scheduled one may be hours away. */
  | { readonly type: 'request' }
  /** Announces that no further heartbeat is on its way. */
  | { readonly type: 'silence' };

/** Any message on the heartbeat channel. */
export type LinkMessage = HeartbeatMessage | Signal;

/** What the machine may read about its transport. */
export interface LinkStatus {
  /** Whether heartbeats can wait behind other messages. */
  readonly isOrdered: boolean;
  /** The number of messages received from a peer on all channels; 0 if the transport does not count them. */
  receivedFrom(peer: NodeId, now: number): number;
}

/** The link as the sender and the monitor see it. They cannot send on it. */
export interface MachineLink {
  readonly status: LinkStatus;
  /** Adds a signal to the machine's next effects. */
  queueSignal(to: NodeId, signal: Signal): void;
}
