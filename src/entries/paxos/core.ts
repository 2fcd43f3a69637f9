/**
 * The Paxos protocols as pure state machines, without a network, disk, clock or codec. Use them to simulate or check a
 * cluster, or to run it in your own host. Applications use the nodes from `quorate/paxos` instead.
 *
 * @module paxos/core
 */
export type { AskedRead, PendingRead, ReadingState, SentRound } from '../../replication/consensus/reading.js';
export type { Identities } from '../../replication/consensus/admission.js';
export type { LogMachineState } from '../../replication/consensus/state.js';
export { ballotAbove, compareBallots, parseBallot, type Ballot } from '../../replication/paxos/ballot.js';
export type {
  Checkpoint,
  Kept,
  MultiPaxosCommand,
  MultiPaxosOutput,
  MultiPaxosRefusal,
  MultiPaxosRole,
  SnapshotHeader,
} from '../../replication/paxos/multi-paxos/commands.js';
export type {
  AcquaintanceRecord,
  BallotsRecord,
  CommandEntry,
  FoundingRecord,
  IntroducedRecord,
  LogEntry,
  MembershipEntry,
  MultiPaxosRecord,
  NoopEntry,
  Vote,
  VoteRecord,
} from '../../replication/paxos/multi-paxos/entry.js';
export { createMultiPaxos, MultiPaxosMachine } from '../../replication/paxos/multi-paxos/machine.js';
export type {
  Accept as MultiPaxosAccept,
  Accepted as MultiPaxosAccepted,
  Introduction,
  IntroductionReply,
  MultiPaxosMessage,
  Prepare as MultiPaxosPrepare,
  Promised,
  ReadIndex,
  ReadIndexReply,
  Refused as MultiPaxosRefused,
  Truncated,
} from '../../replication/paxos/multi-paxos/messages.js';
export type { MultiPaxosOptions } from '../../replication/paxos/multi-paxos/options.js';
export { parseMultiPaxosMessage } from '../../replication/paxos/multi-paxos/parse.js';
export {
  initialState as initialMultiPaxosState,
  replay as replayMultiPaxos,
  replaySnapshot as replayMultiPaxosSnapshot,
} from '../../replication/paxos/multi-paxos/state.js';
export type {
  KnownMembership,
  MultiPaxosState,
  PeerState,
  PendingChange,
  PromiseState,
  Timers,
  UnstoredVotes,
} from '../../replication/paxos/multi-paxos/state.js';
export type { VoteLog, VoteRun } from '../../replication/paxos/multi-paxos/vote-log.js';
export { createFastPaxos, parseFastPaxosMessage } from '../../replication/paxos/fast-paxos/machine.js';
export type { FastPaxosOptions } from '../../replication/paxos/fast-paxos/machine.js';
export type { Acceptor, Proposal } from '../../replication/paxos/single-decree/acceptor.js';
export type { Acceptances } from '../../replication/paxos/single-decree/learner.js';
export { createPaxos, PaxosMachine } from '../../replication/paxos/single-decree/machine.js';
export type {
  Accept,
  Accepted,
  Chosen,
  Inquiry,
  InquiryReply,
  PaxosCommand,
  PaxosMessage,
  PaxosOutput,
  PaxosRecord,
  Prepare,
  PromiseReply,
  Refused,
} from '../../replication/paxos/single-decree/messages.js';
export type { PaxosOptions } from '../../replication/paxos/single-decree/options.js';
export { parsePaxosMessage } from '../../replication/paxos/single-decree/parse.js';
export type { Attempt, Promises } from '../../replication/paxos/single-decree/proposer.js';
export { initialPaxosState, replayPaxos, type PaxosState } from '../../replication/paxos/single-decree/state.js';
export type {
  Attempt as RegisterAttempt,
  Change as RegisterChange,
  Changed as RegisterChanged,
  Result as RegisterResult,
} from '../../replication/paxos/register/changes.js';
export type {
  Once,
  RegisterCommand,
  RegisterFailure,
  RegisterOutput,
} from '../../replication/paxos/register/commands.js';
export { RegisterMachine } from '../../replication/paxos/register/machine.js';
export type {
  Acceptance as RegisterAcceptance,
  Accepted as RegisterAccepted,
  ItemsMessage as RegisterItemsMessage,
  ItemType as RegisterItemType,
  OfRegister,
  Proposal as RegisterProposal,
  Recover as RegisterRecover,
  Refusal as RegisterRefusal,
  RegisterItems,
  RegisterMessage,
  Registers,
  Report as RegisterReport,
} from '../../replication/paxos/register/messages.js';
export type { ChangeFunction, ChangeFunctions, RegisterOptions } from '../../replication/paxos/register/options.js';
export { isRegisterKey, parseRegisterMessage } from '../../replication/paxos/register/parse.js';
export type { Recovery as RegisterRecovery } from '../../replication/paxos/register/recovery.js';
export type {
  FastPath as RegisterFastPath,
  Question as RegisterQuestion,
  Round as RegisterRound,
} from '../../replication/paxos/register/round.js';
export { initialRegisterState, recordsOf, replayRegister } from '../../replication/paxos/register/state.js';
export type {
  OwnAnswer as RegisterOwnAnswer,
  Register,
  RegisterRecord,
  RegisterState,
  UnstoredTurn as RegisterUnstoredTurn,
} from '../../replication/paxos/register/state.js';
