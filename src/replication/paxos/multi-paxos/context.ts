import { addEffect, NOTHING } from '../../../base/core/machine.js';
import type { NodeId } from '../../../base/core/node-id.js';
import type { FlexibleSystem } from '../../../base/quorum/pairs.js';
import { idsOf } from '../../../io/driver/members.js';
import type { EffectsInTheMaking } from '../../consensus/turn.js';
import type { Membership } from '../../log/membership.js';
import type { MultiPaxosOutput, MultiPaxosRefusal } from './commands.js';
import { entryBytes, type LogEntry, type MultiPaxosRecord } from './entry.js';
import type { MultiPaxosMessage } from './messages.js';
import type { ResolvedMultiPaxosOptions } from './options.js';
import {
  currentMembership,
  extendAccepted,
  learnChosen,
  type MultiPaxosState,
  type PeerState,
  type UnstoredVotes,
} from './state.js';
import { vote, votesFrom } from './vote-log.js';

/** What the rules work on: one node, at one moment. */
export interface Node {
  readonly options: ResolvedMultiPaxosOptions;
  readonly state: MultiPaxosState;
  /** Who decides among the members that are known; `null` while none are. */
  quorums: FlexibleSystem | null;
  /** The ids of the members whose promises and votes count, as far as is known. */
  voters: readonly NodeId[];
  /** What was recorded since the last take. */
  readonly turn: Turn;
  /** The time of the current step. */
  now: number;
}

/** What was recorded for the end of a turn; empty after each take. */
export interface Turn extends EffectsInTheMaking<MultiPaxosMessage, MultiPaxosOutput, MultiPaxosRecord> {
  /** `promised`, `begun` or the members changed, which is not in `writes` yet. */
  ballotsChanged: boolean;
  /** Something changed that may have had more chosen, or confirm reads. */
  answered: boolean;
  /** Votes were cast for the leader: one answer for all of the turn. */
  accepted: boolean;
  /** The writes of votes. */
  unstored: UnstoredVotes | null;
  /** The checkpoint that is to be had from another member. */
  fetch: Fetch | null;
}

/** A member that has a checkpoint that covers `index`. */
export interface Fetch {
  readonly from: NodeId;
  readonly index: number;
}

/** A turn in which nothing happened yet. */
export function newTurn(): Turn {
  return { ...NOTHING, ballotsChanged: false, answered: false, accepted: false, unstored: null, fetch: null };
}

/** Writes a record; returns the number of the write. */
export function write({ state, turn }: Node, record: MultiPaxosRecord): number {
  turn.writes = addEffect(turn.writes, record);
  return ++state.writeCount;
}

/**
 * Sends a message, once the write numbered `after` is durable. Ballots are made durable before anything leaves that could
 * depend on them: this is the one place from which messages leave.
 */
export function send(node: Node, to: NodeId, message: MultiPaxosMessage, after = 0): void {
  saveBallots(node);
  const { state, turn } = node;
  turn.messages = addEffect(turn.messages, { to, message, after: Math.max(after, state.ballotsWrite) });
}

/**
 * Everything up to an index is chosen. If that changes who the members are, it is made durable before anything else is said:
 * those who are members no more are not there for ever to tell it again.
 */
export function learn(node: Node, index: number): void {
  if (!learnChosen(node.state, index)) return;
  node.turn.ballotsChanged = true;
  useMembership(node);
}

/** Takes the members over that are in force, and tells the host whom to reach. */
export function useMembership(node: Node): void {
  const membership = currentMembership(node.state).data;
  node.quorums = quorumsOf(node.options, membership);
  node.voters = idsOf(membership.voters);
  output(node, { type: 'membership', membership });
}

/** Who decides among these members; `null` when there are none. @throws DisjointQuorumsError */
export function quorumsOf({ quorums }: ResolvedMultiPaxosOptions, { voters }: Membership): FlexibleSystem | null {
  return voters.length === 0 ? null : quorums(idsOf(voters));
}

/** Tells the host something. */
export function output({ turn }: Node, value: MultiPaxosOutput): void {
  turn.outputs = addEffect(turn.outputs, { output: value, after: 0 });
}

/** Asks the host for entries from a place on that are no longer in memory. */
export function readVotes(node: Node, reader: string, index: number, maxBytes: number): void {
  const { log } = node.state;
  const { number: from, count } = votesFrom(log, index);
  const to = from + Math.min(count, log.memoryFrom - index) - 1;
  output(node, { type: 'readLog', reader, from, to, maxBytes });
}

/** Tells the host that something will not be done, why, and who leads. */
export function refuse(node: Node, id: number, reason: MultiPaxosRefusal = 'notLeader'): void {
  output(node, { type: 'refused', id, reason, leader: node.state.leader });
}

/** Writes what changed of the ballots and the members, in one record. */
export function saveBallots(node: Node): void {
  const { state, turn } = node;
  if (!turn.ballotsChanged) return;
  turn.ballotsChanged = false;
  state.ballotsWrite = writeBallots(node);
}

function writeBallots(node: Node): number {
  const { promised, begun, chosenIndex } = node.state;
  node.state.savedIndex = chosenIndex;
  return write(node, { type: 'ballots', promised, begun, chosenIndex });
}

/**
 * What is chosen becomes durable with the next vote; when none has followed at a heartbeat, by itself. Nothing waits for that. A
 * leader would else propose it again after a restart, which members cannot take that take smaller messages since.
 */
export function saveChosen(node: Node): void {
  if (node.state.chosenIndex > (node.state.savedIndex ?? 0) && !node.turn.ballotsChanged) writeBallots(node);
}

/** The acceptor accepts entries, ascending, in the ballot of `state.ballot`, and writes its votes. */
export function accept(node: Node, entries: readonly LogEntry[]): void {
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) {
    castVote(node, entries[i]!);
    bytes += entryBytes(entries[i]!);
  }
  coverVotes(node, entries[0]!.index, bytes);
}

/** Accepts one entry, as {@link accept} does; {@link coverVotes} comes after the last one. */
export function castVote(node: Node, entry: LogEntry): void {
  const { log, chosenIndex, ballot } = node.state;
  node.state.savedIndex = chosenIndex;
  write(node, { type: 'vote', number: vote(log, ballot!, entry), ballot: ballot!, entry, chosenIndex });
}

/**
 * Votes were cast for places from `index` on, for entries of so many bytes: counts them once their writes are durable. One note
 * for each turn.
 */
export function coverVotes({ state, turn, now }: Node, index: number, bytes: number): void {
  if (turn.unstored === null) {
    turn.unstored = { write: 0, index, bytes: 0, at: now };
    state.unstored.push(turn.unstored);
  }
  turn.unstored.write = state.writeCount;
  turn.unstored.index = Math.min(turn.unstored.index, index);
  turn.unstored.bytes += bytes;
  extendAccepted(state);
}

/** Writes up to number `upTo` are durable. */
export function stored({ state, turn, now }: Node, upTo: number): void {
  if (state.ballotsWrite <= upTo) state.ballotsWrite = 0;
  while (state.unstored.length > 0 && state.unstored[0]!.write <= upTo) {
    state.unstored.shift();
    turn.answered = true;
  }
  if (state.unstored.length > 0) state.unstored[0]!.at = now;
}

/**
 * Whether votes wait for a disk that has finished nothing for too long. One that is slow, and has much to write, works. The only
 * voter has nobody to give way to, and would have to propose again what waits already.
 */
export function diskStalled({ state, options, now, voters }: Node): boolean {
  const oldest = state.unstored[0];
  return oldest !== undefined && now - oldest.at >= options.stalledWriteMs && voters.length > 1;
}

/** Whether a member has answered lately. */
export function isHeard({ options, now }: Node, { heardAt }: PeerState): boolean {
  return now - heardAt < options.electionTimeoutMs;
}
