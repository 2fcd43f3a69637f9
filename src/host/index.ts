/**
 * Runs machines for real: the driver, request and answer over any channel, and the interfaces of a replicated log and of
 * the state machine that it drives.
 *
 * @module host
 */
export { appendRecords } from './append-records.js';
export { AppliedLog } from './applied-log.js';
export type { AnyEntry, AppliedLogOptions, LogCommand } from './applied-log.js';
export type { CallOptions } from './call-options.js';
export { ChannelDriver } from './channel-driver.js';
export type { ChannelDriverOptions, NodeStatus } from './channel-driver.js';
export { checkpoint, checkpointUnderWay } from './checkpoint.js';
export { checkpointChunks, chunksOf } from './checkpoint-chunks.js';
export { Driver } from './driver.js';
export type { DriverOptions } from './driver.js';
export type { NodeEmitter } from './emitter.js';
export { checkGroup, maxPayloadBytes, newIdentity } from './group.js';
export { changingError, invalidChangeError, journalLostError, lostChangeError, NotLeaderError } from './log-errors.js';
export type { LogMachineCommand, LogMachineOutput, Refusal } from './log-machine.js';
export type { LogLimits, LogNodeEvents, LogNodeMetrics, LogNodeStatus } from './log-host.js';
export type { LogMachineOptions } from './log-machine-options.js';
export { resolveLogNodeOptions } from './log-options.js';
export type { LogNodeOptions, ResolvedLogNodeOptions } from './log-options.js';
export { MemberAddresses, setAddresses } from './member-addresses.js';
export {
  checkChange,
  checkMembers,
  idsOf,
  inOrder,
  isReachable,
  MAX_ADDRESS_LENGTH,
  MAX_MEMBERS,
  parseMembers,
  sameMembers,
  targetOf,
  withStrangers,
} from './members.js';
export type { Membership } from './members.js';
export type { NodeOptions } from './node-options.js';
export { tell, tellFailure } from './node-events.js';
export { OpenCalls, openCall } from './open-calls.js';
export type { OpenCall } from './open-calls.js';
export { PendingReads } from './pending-reads.js';
export type { PendingReadsOptions } from './pending-reads.js';
export { PendingRequests } from './pending-requests.js';
export type { ChangeCommand } from './pending-requests.js';
export { Proposals } from './proposals.js';
export type { ProposalsOptions } from './proposals.js';
export type { MemberProblem, MemberProblemReason } from './problems.js';
export { NotReadyError } from './ready.js';
export type { ReadyOptions } from './ready.js';
export type {
  Member,
  MembershipChange,
  MembershipRequest,
  ReplicatedLog,
  ReplicatedLogStatus,
} from './replicated-log.js';
export { openRequests, RequestError } from './request.js';
export type { RequestOptions, Requests, RequestsOptions, RequestsStatus } from './request.js';
export type { RequestContext, RequestHandler } from './serve.js';
export { encodeHeader, headerOf, openSnapshot } from './snapshot-header.js';
export { SnapshotTaking } from './snapshot-taking.js';
export type { LastSnapshot, SnapshotFailure, SnapshotTakingOptions, StoredSnapshot } from './snapshot-taking.js';
export type { CommittedCommand, StateMachine } from './state-machine.js';
export type { TracedProposal, TracedRequest, TracedService, TracedWork } from './traced.js';
