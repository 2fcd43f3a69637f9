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
} from '../../traffic/detector/heartbeats/commands.ts';
export { Heartbeats } from '../../traffic/detector/heartbeats/heartbeats.ts';
export type {
  HeartbeatsEvents,
  HeartbeatsOptions,
  HeartbeatsStatus,
} from '../../traffic/detector/heartbeats/heartbeats.ts';
export { create, HeartbeatMachine } from '../../traffic/detector/heartbeats/machine.ts';
export {
  MAX_METADATA_CHARACTERS,
  MAX_METADATA_ENTRIES,
  parseMessage,
} from '../../traffic/detector/heartbeats/messages.ts';
export type { Heartbeat, HeartbeatMessage, HeartbeatMetadata } from '../../traffic/detector/heartbeats/messages.ts';
export type { HeartbeatLinkStatus, HeartbeatOptions } from '../../traffic/detector/heartbeats/options.ts';
export { initialState } from '../../traffic/detector/heartbeats/state.ts';
export type { HeartbeatCounters, HeartbeatState, PeerCondition } from '../../traffic/detector/heartbeats/state.ts';
export type { HeartbeatPeer } from '../../traffic/detector/heartbeats/peer.ts';
