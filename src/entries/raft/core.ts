/**
 * The Raft protocol as a pure state machine, without a network, disk, clock or codec. Use it to simulate or check a
 * cluster, or to run it in your own host. Applications use `RaftNode` from `quorate/raft` instead.
 *
 * @module raft/core
 */
export { parseMessage } from '../../replication/raft/parse.ts';
export type { LeaderLogCommand, LeaderLogOutput, Refusal } from '../../replication/consensus/leader-log/commands.ts';
export { configurationOf } from '../../replication/consensus/leader-log/configuration.ts';
export type {
  CommandEntry,
  Configuration,
  ConfigurationEntry,
  Entry,
  LeaderLogRecord,
  NoopEntry,
} from '../../replication/consensus/leader-log/entry.ts';
export {
  create,
  RaftMachine,
  type RaftCommand,
  type RaftOutput,
  type RaftRecord,
} from '../../replication/raft/machine.ts';
export type { LeaderLogMessage, Removed } from '../../replication/consensus/leader-log/messages.ts';
export type { RaftOptions } from '../../replication/raft/options.ts';
export { replay, replaySnapshot } from '../../replication/consensus/leader-log/state.ts';
export type { LeaderLogState, SnapshotHeader } from '../../replication/consensus/leader-log/state.ts';
export type { LeaderLogOptions } from '../../replication/consensus/leader-log/options.ts';
export type {
  PreVote,
  PreVoteReply,
  RaftMessage,
  RequestVote,
  RequestVoteReply,
} from '../../replication/raft/messages.ts';
export { initialState, type RaftState, type Role } from '../../replication/raft/state.ts';
