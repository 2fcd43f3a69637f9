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
} from '../../traffic/detector/heartbeats/commands.js';
export { Heartbeats } from '../../traffic/detector/heartbeats/heartbeats.js';
export type {
  HeartbeatsEvents,
  HeartbeatsLogger,
  HeartbeatsOptions,
  HeartbeatsStatus,
} from '../../traffic/detector/heartbeats/heartbeats.js';
export { create, HeartbeatMachine } from '../../traffic/detector/heartbeats/machine.js';
export {
  MAX_METADATA_CHARACTERS,
  MAX_METADATA_ENTRIES,
  parseMessage,
} from '../../traffic/detector/heartbeats/messages.js';
export type {
  Heartbeat,
  HeartbeatMessage,
  HeartbeatMetadata,
  Stopping,
} from '../../traffic/detector/heartbeats/messages.js';
export type { HeartbeatOptions } from '../../traffic/detector/heartbeats/options.js';
export { initialState } from '../../traffic/detector/heartbeats/state.js';
export type {
  HeartbeatCounters,
  HeartbeatState,
  PeerCondition,
  PeerState,
  RetiredRun,
} from '../../traffic/detector/heartbeats/state.js';
export type { HeartbeatPeer } from '../../traffic/detector/heartbeats/peer.js';
