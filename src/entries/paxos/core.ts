/**
 * The Paxos protocols as pure state machines, without a network, disk, clock or codec. Use them to simulate or check a
 * cluster, or to run it in your own host. Applications use the nodes from `quorate/paxos` instead.
 *
 * @module paxos/core
 */
export type { AskedRead, PendingRead, ReadingState, SentRound } from '../../replication/consensus/reading.ts';
export type { Identities } from '../../replication/consensus/admission.ts';
export type { LogMachineState } from '../../replication/consensus/state.ts';
export { ballotAbove, compareBallots, parseBallot, type Ballot } from '../../replication/paxos/ballot.ts';
export type {
  Checkpoint,
  Kept,
  MultiPaxosCommand,
  MultiPaxosOutput,
  MultiPaxosRefusal,
  MultiPaxosRole,
  SnapshotHeader,
} from '../../replication/paxos/multi-paxos/commands.ts';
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
} from '../../replication/paxos/multi-paxos/entry.ts';
export { createMultiPaxos, MultiPaxosMachine } from '../../replication/paxos/multi-paxos/machine.ts';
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
} from '../../replication/paxos/multi-paxos/messages.ts';
export type { MultiPaxosOptions } from '../../replication/paxos/multi-paxos/options.ts';
export { parseMultiPaxosMessage } from '../../replication/paxos/multi-paxos/parse.ts';
export {
  initialState as initialMultiPaxosState,
  replay as replayMultiPaxos,
  replaySnapshot as replayMultiPaxosSnapshot,
} from '../../replication/paxos/multi-paxos/state.ts';
export type {
  KnownMembership,
  MultiPaxosState,
  PeerState,
  PendingChange,
  PromiseState,
  Timers,
  UnstoredVotes,
} from '../../replication/paxos/multi-paxos/state.ts';
export type { VoteLog, VoteRun } from '../../replication/paxos/multi-paxos/vote-log.ts';
export { createFastPaxos, parseFastPaxosMessage } from '../../replication/paxos/fast-paxos/machine.ts';
export type { FastPaxosOptions } from '../../replication/paxos/fast-paxos/machine.ts';
export type { Acceptor, Proposal } from '../../replication/paxos/single-decree/acceptor.ts';
export type { Acceptances } from '../../replication/paxos/single-decree/learner.ts';
export { createPaxos, PaxosMachine } from '../../replication/paxos/single-decree/machine.ts';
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
} from '../../replication/paxos/single-decree/messages.ts';
export type { PaxosOptions } from '../../replication/paxos/single-decree/options.ts';
export { parsePaxosMessage } from '../../replication/paxos/single-decree/parse.ts';
export type { Attempt, Promises } from '../../replication/paxos/single-decree/proposer.ts';
export { initialPaxosState, replayPaxos, type PaxosState } from '../../replication/paxos/single-decree/state.ts';
export type {
  Attempt as RegisterAttempt,
  Change as RegisterChange,
  Changed as RegisterChanged,
  Result as RegisterResult,
} from '../../replication/paxos/register/changes.ts';
export type {
  Once,
  RegisterCommand,
  RegisterFailure,
  RegisterOutput,
} from '../../replication/paxos/register/commands.ts';
export { RegisterMachine } from '../../replication/paxos/register/machine.ts';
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
} from '../../replication/paxos/register/messages.ts';
export type { ChangeFunction, ChangeFunctions, RegisterOptions } from '../../replication/paxos/register/options.ts';
export { isRegisterKey, parseRegisterMessage } from '../../replication/paxos/register/parse.ts';
export type { Recovery as RegisterRecovery } from '../../replication/paxos/register/recovery.ts';
export type {
  FastPath as RegisterFastPath,
  Question as RegisterQuestion,
  Round as RegisterRound,
} from '../../replication/paxos/register/round.ts';
export { initialRegisterState, recordsOf, replayRegister } from '../../replication/paxos/register/state.ts';
export type {
  OwnAnswer as RegisterOwnAnswer,
  Register,
  RegisterRecord,
  RegisterState,
  UnstoredTurn as RegisterUnstoredTurn,
} from '../../replication/paxos/register/state.ts';
