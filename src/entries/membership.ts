/**
 * Gossip-based membership for a large group of processes, without a server: reports which members joined, left or
 * stopped answering. Uses SWIM with Lifeguard, over any transport.
 *
 * @module membership
 */
export type { Broadcast, QueryHandler, QueryOptions, QueryResult } from '../replication/membership/broadcasts.js';
export type {
  MemberChange,
  MembershipCommand,
  MembershipOutput,
  PingAnswered,
} from '../replication/membership/commands.js';
export { Distances } from '../replication/membership/coordinates/distances.js';
export type { GossipItem } from '../replication/membership/gossip-queue.js';
export { memberEndpoints, memberHealth, type MemberEndpointsOptions } from '../replication/membership/endpoints.js';
export type { ForgottenEvents, SeenEvent } from '../replication/membership/group-events.js';
export { create, MembershipMachine } from '../replication/membership/machine.js';
export { MAX_METADATA_BYTES, MAX_METADATA_ENTRIES } from '../replication/membership/member.js';
export type { Member, MemberMetadata, MemberState } from '../replication/membership/member.js';
export type { KnownMember } from '../replication/membership/member-table.js';
export { Membership } from '../replication/membership/membership.js';
export type {
  JoinOptions,
  MembershipEvents,
  MembershipOptions,
  MembershipStatus,
} from '../replication/membership/membership.js';
export { packMessage, parseMessage } from '../replication/membership/messages.js';
export type {
  Ack,
  Answer,
  Gossip,
  GroupEvent,
  MembershipMessage,
  MemberUpdate,
  Nack,
  Piggyback,
  Ping,
  PingRequest,
  Sync,
} from '../replication/membership/messages.js';
export { presets } from '../replication/membership/options.js';
export type { MembershipMachineOptions, MembershipProtocolOptions } from '../replication/membership/options.js';
export type { Probe, ProbingState, RelayedPing } from '../replication/membership/probing.js';
export { initialState } from '../replication/membership/state.js';
export type { MembershipCounters, MembershipState, Standing } from '../replication/membership/state.js';
export type { Suspicion, SuspicionTimes } from '../replication/membership/suspicion.js';
