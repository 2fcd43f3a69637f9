/**
 * Heartbeats between processes, over any transport. Reports which peers are alive, which may be down, and which have
 * restarted.
 *
 * @module detector/heartbeats
 */
export type {
  HeartbeatCommand,
  HeartbeatOutput,
  HeartbeatReport,
  Paused,
  PeerRestarted,
  PeerStopped,
  PeerSuspected,
  PeerTrusted,
  SuspicionReason,
} from '../../detector/heartbeats/commands.ts';
export { Heartbeats } from '../../detector/heartbeats/heartbeats.ts';
export type { HeartbeatsEvents, HeartbeatsOptions, HeartbeatsStatus } from '../../detector/heartbeats/heartbeats.ts';
export { create, HeartbeatMachine } from '../../detector/heartbeats/machine.ts';
export { MAX_METADATA_CHARACTERS, MAX_METADATA_ENTRIES, parseMessage } from '../../detector/heartbeats/messages.ts';
export type { Heartbeat, HeartbeatMessage, HeartbeatMetadata } from '../../detector/heartbeats/messages.ts';
export type { HeartbeatLinkStatus, HeartbeatOptions } from '../../detector/heartbeats/options.ts';
export { initialState } from '../../detector/heartbeats/state.ts';
export type { HeartbeatCounters, HeartbeatState, PeerCondition } from '../../detector/heartbeats/state.ts';
export type { HeartbeatPeer } from '../../detector/heartbeats/peer.ts';
