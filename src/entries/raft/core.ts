/**
 * Raft as a machine: the protocol alone, without a network, a disk, a clock or a codec. To simulate a cluster, to check
 * it, or to run it in a host of your own; programs use `RaftNode` of `quorate/raft`, which brings all that.
 *
 * @module raft/core
 */
export type { AskedRead, PendingRead, ReadingState, SentRound } from '../../replication/consensus/reading.js';
export type { Identities } from '../../replication/consensus/admission.js';
export type { LogMachineState } from '../../replication/consensus/state.js';
export { parseMessage } from '../../replication/raft/parse.js';
export type { RaftCommand, RaftOutput, Refusal, Role } from '../../replication/raft/commands.js';
export { configurationOf } from '../../replication/raft/configuration.js';
export type {
  CommandEntry,
  Configuration,
  ConfigurationEntry,
  Entry,
  HardState,
  Identity,
  Introduced,
  NoopEntry,
  RaftRecord,
} from '../../replication/raft/entry.js';
export type { LogState, TermStart } from '../../replication/raft/log.js';
export { create, RaftMachine } from '../../replication/raft/machine.js';
export type {
  AppendAccepted,
  AppendEntries,
  AppendEntriesReply,
  AppendRejected,
  InstallSnapshot,
  InstallSnapshotReply,
  Introduction,
  IntroductionReply,
  PreVote,
  PreVoteReply,
  RaftMessage,
  ReadIndex,
  ReadIndexReply,
  Removed,
  RequestVote,
  RequestVoteReply,
  TimeoutNow,
} from '../../replication/raft/messages.js';
export type { RaftOptions } from '../../replication/raft/options.js';
export { initialState, replay, replaySnapshot } from '../../replication/raft/state.js';
export type {
  CatchUp,
  ConfigurationAt,
  InstallState,
  PeerState,
  PendingChange,
  PendingTransfer,
  RaftState,
  SendingSnapshot,
  SnapshotHeader,
  Timers,
  UnstoredEntries,
} from '../../replication/raft/state.js';
