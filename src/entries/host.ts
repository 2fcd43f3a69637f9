/**
 * Runs protocol state machines with real I/O. Includes the driver, request/response messaging over any channel, and the
 * interfaces of a replicated log and its state machine.
 *
 * @module host
 */
export { AppliedLog, type AnyEntry, type AppliedLogOptions, type LogCommand } from '../replication/log/applied-log.js';
export type { CallOptions } from '../io/requests/call-options.js';
export { ChannelDriver, type ChannelDriverOptions, type NodeStatus } from '../io/driver/channel-driver.js';
export { QuorateError } from '../base/core/errors.js';
export { checkpoint } from '../io/driver/checkpoint.js';
export { Driver, type DriverOptions } from '../io/driver/driver.js';
export type { NodeEmitter } from '../io/driver/emitter.js';
export { NotLeaderError } from '../replication/log/log-errors.js';
export type { LogMachineCommand, LogMachineOutput, Refusal } from '../replication/log/log-machine.js';
export type { LogMachineOptions } from '../replication/log/log-machine-options.js';
export type { LogNodeOptions, ResolvedLogNodeOptions } from '../replication/log/log-options.js';
export { MAX_ADDRESS_LENGTH, MAX_MEMBERS, type Member } from '../io/driver/members.js';
export type { Membership } from '../replication/log/membership.js';
export type { NodeOptions } from '../io/driver/node-options.js';
export { OpenCalls, openCall, type OpenCall } from '../io/requests/open-calls.js';
export type { PendingReadsOptions } from '../replication/log/pending-reads.js';
export type { ChangeCommand } from '../replication/log/pending-requests.js';
export { Proposals, type ProposalsOptions } from '../replication/log/proposals.js';
export type { MemberProblem, MemberProblemReason } from '../replication/log/problems.js';
export type { LogEndpointsOptions } from '../replication/log/member-sources.js';
export { NotReadyError, type ReadyOptions } from '../replication/log/ready.js';
export type {
  ChangeMembersOptions,
  CommonLogEvents,
  LogLimits,
  LogNode,
  LogNodeEvents,
  LogNodeMetrics,
  LogNodeStatus,
  MembershipChange,
  MembershipRequest,
  ReplicatedLog,
  ReplicatedLogStatus,
} from '../replication/log/replicated-log.js';
export { openRequests, RequestError } from '../io/requests/request.js';
export type { RequestOptions, Requests, RequestsOptions, RequestsStatus } from '../io/requests/request.js';
export type { RequestContext, RequestHandler } from '../io/requests/serve.js';
export type {
  LastSnapshot,
  SnapshotFailure,
  SnapshotTakingOptions,
  StoredSnapshot,
} from '../replication/log/snapshot-taking.js';
export type { AnyStateMachine, CommittedCommand, StateMachine } from '../replication/log/state-machine.js';
export type { TracedProposal, TracedRequest, TracedService, TracedWork } from '../io/requests/traced.js';

// Internal helpers that a release exported. They stay, for the programs that use them.
export { /** @deprecated internal */ appendRecords } from '../io/driver/append-records.js';
export { /** @deprecated internal */ checkpointChunks } from '../io/driver/checkpoint.js';
export { /** @deprecated internal */ pendingCheckpoint as checkpointUnderWay } from '../io/driver/checkpoint.js';
export { /** @deprecated internal */ chunksOf } from '../io/driver/checkpoint.js';
export { /** @deprecated internal */ checkGroup } from '../io/driver/group.js';
export { /** @deprecated internal */ maxPayloadBytes } from '../io/driver/group.js';
export { /** @deprecated internal */ newIdentity } from '../io/driver/group.js';
export { /** @deprecated internal */ changeInProgressError as changingError } from '../replication/log/log-errors.js';
export { /** @deprecated internal */ invalidChangeError } from '../replication/log/log-errors.js';
export { /** @deprecated internal */ journalLostError } from '../replication/log/log-errors.js';
export { /** @deprecated internal */ lostChangeError } from '../replication/log/log-errors.js';
export { /** @deprecated internal */ resolveLogNodeOptions } from '../replication/log/log-options.js';
export { /** @deprecated internal */ MemberAddresses } from '../io/driver/member-addresses.js';
export { /** @deprecated internal */ setAddresses } from '../io/driver/member-addresses.js';
export { /** @deprecated internal */ checkMembers } from '../io/driver/members.js';
export { /** @deprecated internal */ idsOf } from '../io/driver/members.js';
export { /** @deprecated internal */ inOrder } from '../io/driver/members.js';
export { /** @deprecated internal */ parseMembers } from '../io/driver/members.js';
export { /** @deprecated internal */ sameMembers } from '../io/driver/members.js';
export { /** @deprecated internal */ checkChange } from '../replication/log/membership.js';
export { /** @deprecated internal */ isReachable } from '../replication/log/membership.js';
export { /** @deprecated internal */ targetOf } from '../replication/log/membership.js';
export { /** @deprecated internal */ withNewLearners as withStrangers } from '../replication/log/membership.js';
export { /** @deprecated internal */ callListeners as tell } from '../io/driver/node-events.js';
export { /** @deprecated internal */ emitFailure as tellFailure } from '../io/driver/node-events.js';
export { /** @deprecated internal */ PendingReads } from '../replication/log/pending-reads.js';
export { /** @deprecated internal */ PendingRequests } from '../replication/log/pending-requests.js';
export { /** @deprecated internal */ encodeHeader } from '../replication/log/snapshot-header.js';
export { /** @deprecated internal */ headerOf } from '../replication/log/snapshot-header.js';
export { /** @deprecated internal */ openSnapshot } from '../replication/log/snapshot-header.js';
export { /** @deprecated internal */ SnapshotTaking } from '../replication/log/snapshot-taking.js';
