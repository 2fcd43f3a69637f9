/**
 * Gossip-based membership for a large group of processes, without a server: reports which members joined, left or
 * stopped answering. Uses SWIM with Lifeguard, over any transport.
 *
 * @module membership
 */
export type { Broadcast, QueryHandler, QueryOptions, QueryResult } from '../replication/membership/broadcasts.ts';
export type { MembershipCommand, MembershipOutput, PingAnswered } from '../replication/membership/commands.ts';
export { Distances } from '../replication/membership/coordinates/distances.ts';
export { memberEndpoints, memberHealth, type MemberEndpointsOptions } from '../replication/membership/endpoints.ts';
export { create, MembershipMachine } from '../replication/membership/machine.ts';
export { MAX_METADATA_BYTES, MAX_METADATA_ENTRIES } from '../replication/membership/member.ts';
export type { Member, MemberMetadata, MemberState } from '../replication/membership/member.ts';
export type { KnownMember } from '../replication/membership/member-table.ts';
export { Membership } from '../replication/membership/membership.ts';
export type {
  JoinOptions,
  MembershipEvents,
  MembershipOptions,
  MembershipStatus,
} from '../replication/membership/membership.ts';
export { packMessage, parseMessage } from '../replication/membership/messages.ts';
export type { MembershipMessage } from '../replication/membership/messages.ts';
export { presets } from '../replication/membership/options.ts';
export type { MembershipMachineOptions, MembershipProtocolOptions } from '../replication/membership/options.ts';
export { initialState } from '../replication/membership/state.ts';
export type { MembershipCounters, MembershipState, Standing } from '../replication/membership/state.ts';
