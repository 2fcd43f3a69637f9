/**
 * The Raft protocol as a pure state machine, without a network, disk, clock or codec. Use it to simulate or check a
 * cluster, or to run it in your own host. Applications use `RaftNode` from `quorate/raft` instead.
 *
 * @module raft/core
 */
export type { AskedRead, PendingRead, ReadingState, SentRound } from '../../replication/consensus/reading.js';
export type { Identities } from '../../replication/consensus/admission.js';
export type { LogMachineState } from '../../replication/consensus/state.js';
export { parseMessage } from '../../replication/raft/parse.js';
export type {
  LeaderLogCommand,
  LeaderLogOutput,
  ProposalOrder,
  Refusal,
} from '../../replication/consensus/leader-log/commands.js';
export { configurationOf } from '../../replication/consensus/leader-log/configuration.js';
export type {
  CommandEntry,
  Configuration,
  ConfigurationEntry,
  Entry,
  HardState,
  Identity,
  LeaderLogRecord,
  Introduced,
  NoopEntry,
} from '../../replication/consensus/leader-log/entry.js';
export type { LogState, TermStart } from '../../replication/consensus/leader-log/log.js';
export {
  create,
  RaftMachine,
  type RaftCommand,
  type RaftOutput,
  type RaftRecord,
} from '../../replication/raft/machine.js';
export type {
  AppendAccepted,
  AppendEntries,
  AppendEntriesReply,
  AppendRejected,
  InstallSnapshot,
  InstallSnapshotReply,
  Introduction,
  IntroductionReply,
  LeaderLogMessage,
  ReadIndex,
  ReadIndexReply,
  Removed,
  TimeoutNow,
} from '../../replication/consensus/leader-log/messages.js';
export type { RaftOptions } from '../../replication/raft/options.js';
export { replay, replaySnapshot } from '../../replication/consensus/leader-log/state.js';
export type {
  CatchUp,
  ConfigurationAt,
  InstallState,
  LeaderLogState,
  PeerState,
  PendingChange,
  PendingTransfer,
  SendingSnapshot,
  SnapshotHeader,
  Timers,
  UnstoredEntries,
} from '../../replication/consensus/leader-log/state.js';
export type { LeaderLogOptions } from '../../replication/consensus/leader-log/options.js';
export type {
  PreVote,
  PreVoteReply,
  RaftMessage,
  RequestVote,
  RequestVoteReply,
} from '../../replication/raft/messages.js';
export { initialState, type RaftState, type Role } from '../../replication/raft/state.js';
