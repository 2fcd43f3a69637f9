/**
 * The Paxos protocols as pure state machines, without a network, disk, clock or codec. Use them to simulate or check a
 * cluster, or to run it in your own host. Applications use the nodes from `quorate/paxos` instead.
 *
 * @module paxos/core
 */
export { type Ballot } from '../../replication/paxos/ballot.ts';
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
export type { MultiPaxosMessage } from '../../replication/paxos/multi-paxos/messages.ts';
export type { MultiPaxosOptions } from '../../replication/paxos/multi-paxos/options.ts';
export { parseMultiPaxosMessage } from '../../replication/paxos/multi-paxos/parse.ts';
export {
  initialState as initialMultiPaxosState,
  replay as replayMultiPaxos,
  replaySnapshot as replayMultiPaxosSnapshot,
} from '../../replication/paxos/multi-paxos/state.ts';
export type { MultiPaxosState } from '../../replication/paxos/multi-paxos/state.ts';
export { createFastPaxos, parseFastPaxosMessage } from '../../replication/paxos/fast-paxos/machine.ts';
export type { FastPaxosOptions } from '../../replication/paxos/fast-paxos/machine.ts';
export type { Proposal } from '../../replication/paxos/single-decree/acceptor.ts';
export { createPaxos, PaxosMachine } from '../../replication/paxos/single-decree/machine.ts';
export type {
  Accept,
  PaxosCommand,
  PaxosMessage,
  PaxosOutput,
  PaxosRecord,
} from '../../replication/paxos/single-decree/messages.ts';
export type { PaxosOptions } from '../../replication/paxos/single-decree/options.ts';
export { parsePaxosMessage } from '../../replication/paxos/single-decree/parse.ts';
export { initialPaxosState, replayPaxos, type PaxosState } from '../../replication/paxos/single-decree/state.ts';
export type { Once, RegisterCommand, RegisterOutput } from '../../replication/paxos/register/commands.ts';
export { RegisterMachine } from '../../replication/paxos/register/machine.ts';
export type { Accepted as RegisterAccepted, RegisterMessage } from '../../replication/paxos/register/messages.ts';
export type { ChangeFunction, ChangeFunctions, RegisterOptions } from '../../replication/paxos/register/options.ts';
export { parseRegisterMessage } from '../../replication/paxos/register/parse.ts';
export { initialRegisterState, recordsOf, replayRegister } from '../../replication/paxos/register/state.ts';
export type { Register, RegisterRecord, RegisterState } from '../../replication/paxos/register/state.ts';
