/**
 * The Raft protocol as a pure state machine, without a network, disk, clock or codec. Use it to simulate or check a
 * cluster, or to run it in your own host. Applications use `RaftNode` from `quorate/raft` instead.
 *
 * @module raft/core
 */
export { parseMessage } from '../../raft/parse.ts';
export type { LeaderLogCommand, LeaderLogOutput, Refusal } from '../../raft/leader-log/commands.ts';
export { configurationOf } from '../../raft/leader-log/configuration.ts';
export type {
  CommandEntry,
  Configuration,
  ConfigurationEntry,
  Entry,
  LeaderLogRecord,
  NoopEntry,
} from '../../raft/leader-log/entry.ts';
export { create, RaftMachine, type RaftCommand, type RaftOutput, type RaftRecord } from '../../raft/machine.ts';
export type { LeaderLogMessage, Removed } from '../../raft/leader-log/messages.ts';
export type { RaftOptions } from '../../raft/options.ts';
export { replay, replaySnapshot } from '../../raft/leader-log/state.ts';
export type { LeaderLogState, SnapshotHeader } from '../../raft/leader-log/state.ts';
export type { LeaderLogOptions } from '../../raft/leader-log/options.ts';
export type { PreVote, PreVoteReply, RaftMessage, RequestVote, RequestVoteReply } from '../../raft/messages.ts';
export { initialState, type RaftState, type Role } from '../../raft/state.ts';
