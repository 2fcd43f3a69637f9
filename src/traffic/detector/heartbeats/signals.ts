/**
 * Control messages that peers exchange in addition to heartbeats, and the interface through which the heartbeat state
 * machine uses its transport (the link).
 */
import type { NodeId } from '../../../base/core/node-id.ts';
import type { HeartbeatMessage } from './messages.ts';

/**
 * A control message. It is not part of the public `HeartbeatMessage` type. Compatibility: peers that run quorate 0.4.0
 * count it as malformed, and ignore it.
 */
export type ControlMessage =
  /** Asks for a heartbeat, because the next scheduled one may be hours away. */
  | { readonly type: 'request' }
  /** Announces that the sender has stopped sending heartbeats to this peer. */
  | { readonly type: 'silence' };

/** Any message on the heartbeat channel. */
export type LinkMessage = HeartbeatMessage | ControlMessage;

/** Read-only information about the transport. */
export interface LinkStatus {
  /** Whether the transport delivers messages in order, so that other messages can delay a heartbeat. */
  readonly isOrdered: boolean;
  /** The number of messages received from a peer on all channels; 0 if the transport does not count them. */
  receivedFrom(peer: NodeId, now: number): number;
}

/** The state machine's access to the transport. The machine does no I/O, so it can only queue control messages. */
export interface MachineLink {
  readonly status: LinkStatus;
  /** Queues a control message, to be sent with the machine's next outgoing messages. */
  queueControl(to: NodeId, message: ControlMessage): void;
}
