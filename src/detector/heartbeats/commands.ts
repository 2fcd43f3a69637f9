/**
 * The commands and events of the heartbeat machine. A "run" is one incarnation of a process, from start to exit. It is
 * identified by a gpid (global process id).
 */
import type { NodeId } from '../../core/node-id.ts';
import type { HeartbeatMetadata } from './messages.ts';
import type { HeartbeatLinkStatus } from './options.ts';

/** A command that the host gives to its `HeartbeatMachine`. @group Machine */
export type HeartbeatCommand =
  /** Start sending heartbeats to this peer. */
  | { readonly type: 'beatTo'; readonly peer: NodeId }
  /** Stop sending heartbeats to this peer. It will suspect this process if it is still watching. */
  | { readonly type: 'stopBeatingTo'; readonly peer: NodeId }
  /** Watch the heartbeats of this peer from now on. */
  | { readonly type: 'watch'; readonly peer: NodeId }
  /** Forget this peer. */
  | { readonly type: 'unwatch'; readonly peer: NodeId }
  /** Set the extra data in heartbeats. An omitted field keeps its value, and `null` clears it. */
  | ({ readonly type: 'report' } & HeartbeatReport)
  /** The application is making progress. */
  | { readonly type: 'progress' }
  /**
   * Tell all peers that this run stops, and stop sending heartbeats. Answered by `left`. Others are watched as before.
   */
  | { readonly type: 'stop' };

/** Extra data to send in heartbeats. An omitted field keeps its value, and `null` clears it. */
export interface HeartbeatReport {
  /** How busy this process is: any finite number, on a scale that you choose. */
  readonly load?: number | null;
  /**
   * Strings to send with each heartbeat, such as a version or a zone. Their limits are `MAX_METADATA_ENTRIES` and
   * `MAX_METADATA_CHARACTERS`.
   */
  readonly metadata?: HeartbeatMetadata | null;
}

/** An event that a `HeartbeatMachine` reports to its host. @group Machine */
export type HeartbeatOutput =
  | ({ readonly type: 'trusted' } & PeerTrusted)
  | ({ readonly type: 'suspected' } & PeerSuspected)
  | ({ readonly type: 'restarted' } & PeerRestarted)
  | ({ readonly type: 'stopped' } & PeerStopped)
  | ({ readonly type: 'paused' } & Paused)
  /** This peer was not added, because `maxPeers` was reached. */
  | { readonly type: 'refused'; readonly peer: NodeId; readonly limit: number }
  /** The command `stop` is complete: the host has all the messages that announce it. */
  | { readonly type: 'left' };

/** What the sending and the receiving half of the machine share. */
export interface MachineContext {
  readonly emit: (output: HeartbeatOutput) => void;
  /** Queues a control message. */
  readonly send: (to: NodeId, type: 'request' | 'silence') => void;
  readonly link: HeartbeatLinkStatus;
}

/** A peer's first heartbeat arrived, or a suspected or stopped peer is back. */
export interface PeerTrusted {
  readonly peer: NodeId;
  /** The gpid of the peer's run, as a string. */
  readonly run: string;
}

/** A peer is suspected of having failed. */
export interface PeerSuspected {
  readonly peer: NodeId;
  /** The gpid of the peer's run, as a string; `null` when no heartbeat ever came. */
  readonly run: string | null;
  /** Why the peer is suspected: no heartbeat came for too long, or the connection was lost. */
  readonly reason: SuspicionReason;
}

/** Why a peer is suspected: no heartbeat came for too long, or the connection to it was lost. */
export type SuspicionReason = 'silence' | 'disconnected';

/** A peer restarted and lost its in-memory state. If it was suspected or had stopped, `trusted` follows. */
export interface PeerRestarted {
  readonly peer: NodeId;
  /** The gpid of the peer's new run, as a string. */
  readonly run: string;
  /** The gpid of the peer's previous run, as a string. */
  readonly previous: string;
}

/** A peer announced that it is stopping. It is not suspected. A later heartbeat from a new run counts as a restart. */
export interface PeerStopped {
  readonly peer: NodeId;
  readonly run: string;
}

/** This process was paused. No peer is suspected for heartbeats missed during the pause. */
export interface Paused {
  /** A lower bound on the length of the pause, in milliseconds. */
  readonly ms: number;
}
