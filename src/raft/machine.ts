/*
 * A map of the Raft code. This folder has leader election, in `election.ts`. Everything else is shared with Zab and
 * primary-backup, in `./leader-log`:
 *
 *   rules.ts               which rule handles each input; start here
 *   replication.ts         the leader's side of AppendEntries, and the commit rule
 *   follower.ts            the follower's side of AppendEntries
 *   snapshot-sending.ts    InstallSnapshot, with snapshot-receiving.ts
 *   membership.ts          changes of members, by joint consensus
 *   node/                  runs the machine on a transport and a journal
 *
 * `docs/architecture.md` names the function for each rule of the paper.
 */
import { RAFT } from './election.ts';
import type { LeaderLogCommand, LeaderLogOutput } from './leader-log/commands.ts';
import type { LeaderLogRecord } from './leader-log/entry.ts';
import { LeaderLogMachine } from './leader-log/machine.ts';
import type { RaftMessage } from './messages.ts';
import { resolveOptions, type RaftOptions } from './options.ts';
import type { RaftState, Role } from './state.ts';

/**
 * The commands that the host gives a Raft machine, including the host's answers to the machine's requests.
 *
 * @group Machine
 */
export type RaftCommand = LeaderLogCommand;

/** The outputs of a Raft machine: its decisions, and its requests to the host. @group Machine */
export type RaftOutput = LeaderLogOutput<Role>;

/**
 * What a Raft server makes durable: log entries, its term and vote, and the identities of the members' journals.
 *
 * @group Machine
 */
export type RaftRecord = LeaderLogRecord;

/**
 * One Raft server as a `Machine`: "In Search of an Understandable Consensus Algorithm (Extended Version)" by Ongaro and
 * Ousterhout, with pre-vote, check-quorum, ReadIndex and chunked snapshots from Ongaro's thesis. Each rule in figure
 * 2 of the paper is a function with the rule's name.
 *
 * It does no I/O. Use a `RaftNode` to run it; use the machine directly to simulate, check or embed the protocol.
 *
 * @group Machine
 */
export class RaftMachine extends LeaderLogMachine<RaftMessage, RaftCommand, RaftOutput, RaftState> {
  /** Use {@link create}. */
  constructor(options: RaftOptions, state: RaftState) {
    super(RAFT, resolveOptions(options), state);
  }
}

/**
 * Creates a machine from a state. The state comes from {@link initialState}, brought up to date by {@link replay}, or
 * from another machine that this one replaces. The machine mutates the state.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @group Machine
 */
export function create(options: RaftOptions, state: RaftState): RaftMachine {
  return new RaftMachine(options, state);
}
