/**
 * The Paxos protocols as pure state machines, without a network, disk, clock or codec. Use them to simulate or check a
 * cluster, or to run it in your own host. Applications use the nodes from `quorate/paxos` instead.
 *
 * @module paxos/core
 */
export { type Ballot } from '../../paxos/ballot.ts';
export type {
  Checkpoint,
  Kept,
  MultiPaxosCommand,
  MultiPaxosOutput,
  MultiPaxosRefusal,
  MultiPaxosRole,
  SnapshotHeader,
} from '../../paxos/multi-paxos/commands.ts';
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
} from '../../paxos/multi-paxos/entry.ts';
export { createMultiPaxos, MultiPaxosMachine } from '../../paxos/multi-paxos/machine.ts';
export type { MultiPaxosMessage } from '../../paxos/multi-paxos/messages.ts';
export type { MultiPaxosOptions } from '../../paxos/multi-paxos/options.ts';
export { parseMultiPaxosMessage } from '../../paxos/multi-paxos/parse.ts';
export {
  initialState as initialMultiPaxosState,
  replay as replayMultiPaxos,
  replaySnapshot as replayMultiPaxosSnapshot,
} from '../../paxos/multi-paxos/state.ts';
export type { MultiPaxosState } from '../../paxos/multi-paxos/state.ts';
export { createFastPaxos, parseFastPaxosMessage } from '../../paxos/fast-paxos/machine.ts';
export type { FastPaxosOptions } from '../../paxos/fast-paxos/machine.ts';
export type { Proposal } from '../../paxos/single-decree/acceptor.ts';
export { createPaxos, PaxosMachine } from '../../paxos/single-decree/machine.ts';
export type {
  Accept,
  PaxosCommand,
  PaxosMessage,
  PaxosOutput,
  PaxosRecord,
} from '../../paxos/single-decree/messages.ts';
export type { PaxosOptions } from '../../paxos/single-decree/options.ts';
export { parsePaxosMessage } from '../../paxos/single-decree/parse.ts';
export { initialPaxosState, replayPaxos, type PaxosState } from '../../paxos/single-decree/state.ts';
export type { Once, RegisterCommand, RegisterOutput } from '../../paxos/register/commands.ts';
export { RegisterMachine } from '../../paxos/register/machine.ts';
export type { Accepted as RegisterAccepted, RegisterMessage } from '../../paxos/register/messages.ts';
export type { ChangeFunction, ChangeFunctions, RegisterOptions } from '../../paxos/register/options.ts';
export { parseRegisterMessage } from '../../paxos/register/parse.ts';
export { initialRegisterState, recordsOf, replayRegister } from '../../paxos/register/state.ts';
export type { Register, RegisterRecord, RegisterState } from '../../paxos/register/state.ts';
