/**
 * Runs machines for real: the driver, request and answer over any channel, and the interfaces of a replicated log and of
 * the state machine that it drives.
 *
 * @module host
 */
export { appendRecords } from './driver/append-records.js';
export { AppliedLog } from './log/applied-log.js';
export type { AnyEntry, AppliedLogOptions, LogCommand } from './log/applied-log.js';
export type { CallOptions } from './requests/call-options.js';
export { ChannelDriver } from './driver/channel-driver.js';
export type { ChannelDriverOptions, NodeStatus } from './driver/channel-driver.js';
export { checkpoint, checkpointChunks, checkpointUnderWay, chunksOf } from './driver/checkpoint.js';
export { Driver } from './driver/driver.js';
export type { DriverOptions } from './driver/driver.js';
export type { NodeEmitter } from './driver/emitter.js';
export { checkGroup, maxPayloadBytes, newIdentity } from './driver/group.js';
export {
  changingError,
  invalidChangeError,
  journalLostError,
  lostChangeError,
  NotLeaderError,
} from './log/log-errors.js';
export type { LogMachineCommand, LogMachineOutput, Refusal } from './log/log-machine.js';
export type { LogMachineOptions } from './log/log-machine-options.js';
export { resolveLogNodeOptions } from './log/log-options.js';
export type { LogNodeOptions, ResolvedLogNodeOptions } from './log/log-options.js';
export { MemberAddresses, setAddresses } from './driver/member-addresses.js';
export {
  checkMembers,
  idsOf,
  inOrder,
  MAX_ADDRESS_LENGTH,
  MAX_MEMBERS,
  parseMembers,
  sameMembers,
} from './driver/members.js';
export type { Member } from './driver/members.js';
export { checkChange, isReachable, targetOf, withStrangers } from './log/membership.js';
export type { Membership } from './log/membership.js';
export type { NodeOptions } from './driver/node-options.js';
export { tell, tellFailure } from './driver/node-events.js';
export { OpenCalls, openCall } from './requests/open-calls.js';
export type { OpenCall } from './requests/open-calls.js';
export { PendingReads } from './log/pending-reads.js';
export type { PendingReadsOptions } from './log/pending-reads.js';
export { PendingRequests } from './log/pending-requests.js';
export type { ChangeCommand } from './log/pending-requests.js';
export { Proposals } from './log/proposals.js';
export type { ProposalsOptions } from './log/proposals.js';
export type { MemberProblem, MemberProblemReason } from './log/problems.js';
export { NotReadyError } from './log/ready.js';
export type { ReadyOptions } from './log/ready.js';
export type { LogLimits, LogNodeEvents, LogNodeMetrics, LogNodeStatus } from './log/replicated-log.js';
export type { MembershipChange, MembershipRequest, ReplicatedLog, ReplicatedLogStatus } from './log/replicated-log.js';
export { openRequests, RequestError } from './requests/request.js';
export type { RequestOptions, Requests, RequestsOptions, RequestsStatus } from './requests/request.js';
export type { RequestContext, RequestHandler } from './requests/serve.js';
export { encodeHeader, headerOf, openSnapshot } from './log/snapshot-header.js';
export { SnapshotTaking } from './log/snapshot-taking.js';
export type { LastSnapshot, SnapshotFailure, SnapshotTakingOptions, StoredSnapshot } from './log/snapshot-taking.js';
export type { CommittedCommand, StateMachine } from './log/state-machine.js';
export type { TracedProposal, TracedRequest, TracedService, TracedWork } from './requests/traced.js';
