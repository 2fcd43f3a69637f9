/**
 * The context and the basic operations that all parts of Multi-Paxos share: writing records, sending messages and
 * casting votes. Writes are numbered, so that a message can wait until a given write is durable.
 */
import { assertInvariant } from '../../core/invariant.ts';
import { addEffect, NOTHING } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { PendingEffects } from '../../host/consensus/turn.ts';
import { idsOf } from '../../host/driver/members.ts';
import type { Membership } from '../../host/log/membership.ts';
import type { FlexibleSystem } from '../../quorum/pairs.ts';
import type { MultiPaxosOutput, MultiPaxosRefusal } from './commands.ts';
import { entryBytes, type LogEntry, type MultiPaxosRecord } from './entry.ts';
import type { MultiPaxosMessage } from './messages.ts';
import type { ResolvedMultiPaxosOptions } from './options.ts';
import {
  currentMembership,
  extendAccepted,
  learnChosen,
  type MultiPaxosState,
  type PeerState,
  type UnstoredVotes,
} from './state.ts';
import { addVote, entryAt, spanToRead } from './vote-log.ts';

/** The context that is passed to every rule: one node during one step. */
export interface Node {
  readonly options: ResolvedMultiPaxosOptions;
  readonly state: MultiPaxosState;
  /** The quorums of the latest known membership; `null` while no voters are known. */
  quorums: FlexibleSystem | null;
  /** The ids of the voters in the latest known membership. */
  voters: readonly NodeId[];
  /** The effects and pending work since the last `take`. */
  readonly turn: TurnState;
  /** The time of the current step. */
  now: number;
}

/**
 * The effects and deferred work that accumulate during a turn. A turn is the batch of inputs that the machine processes
 * between two calls of its `take` method.
 */
export interface TurnState extends PendingEffects<MultiPaxosMessage, MultiPaxosOutput, MultiPaxosRecord> {
  /**
   * The promised ballot, the last ballot that this node started (`begun`) or the membership has changed, and the change
   * is not in `writes` yet.
   */
  ballotsChanged: boolean;
  /** An input of this turn may let the leader advance the chosen index or confirm reads. */
  hasNewAcks: boolean;
  /** The leader sent entries in this turn, and is owed one reply for all of them. */
  accepted: boolean;
  /**
   * The record in `state.unstored` that tracks this turn's votes until they are durable; `null` until a vote is cast.
   */
  unstored: UnstoredVotes | null;
  /** The checkpoint to fetch from another member. */
  fetch: CheckpointSource | null;
}

/** A member that has a checkpoint that covers `index`. */
export interface CheckpointSource {
  readonly from: NodeId;
  readonly index: number;
}

/** Creates the initial {@link TurnState}, with no effects and no pending work. */
export function newTurn(): TurnState {
  return { ...NOTHING, ballotsChanged: false, hasNewAcks: false, accepted: false, unstored: null, fetch: null };
}

/** Writes a record; returns the number of the write. */
export function write({ state, turn }: Node, record: MultiPaxosRecord): number {
  turn.writes = addEffect(turn.writes, record);
  return ++state.writeCount;
}

/**
 * Sends a message once the write numbered `after` is durable. The message also waits until the ballots are durable. The
 * machine sends all its messages through this function, so no message can depend on an unsaved ballot.
 */
export function send(node: Node, to: NodeId, message: MultiPaxosMessage, after = 0): void {
  saveBallots(node);
  const { state, turn } = node;
  turn.messages = addEffect(turn.messages, { to, message, after: Math.max(after, state.ballotsWrite) });
}

/**
 * Learns that all entries up to `index` are chosen. If the membership changes, that is made durable before any further
 * message is sent: after a restart, the former members may no longer be there to announce the change again.
 */
export function learn(node: Node, index: number): void {
  for (let next = node.state.chosenIndex + 1; next <= index; next++) {
    assertInvariant(entryAt(node.state.log, next) !== null, 'the chosen entries have no gap');
  }
  if (!learnChosen(node.state, index)) return;
  node.turn.ballotsChanged = true;
  useMembership(node);
}

/** Adopts the quorums and voters of the current membership, and reports the members to the host. */
export function useMembership(node: Node): void {
  const membership = currentMembership(node.state).data;
  node.quorums = quorumsOf(node.options, membership);
  node.voters = idsOf(membership.voters);
  output(node, { type: 'membership', membership });
}

/** The quorums of a membership; `null` if it has no voters. @throws DisjointQuorumsError */
export function quorumsOf({ quorums }: ResolvedMultiPaxosOptions, { voters }: Membership): FlexibleSystem | null {
  return voters.length === 0 ? null : quorums(idsOf(voters));
}

/** Emits an output to the host without waiting for pending writes. */
export function output({ turn }: Node, value: MultiPaxosOutput): void {
  turn.outputs = addEffect(turn.outputs, { output: value, after: 0 });
}

/** Asks the host to read entries that are no longer in memory from the journal, starting at `index`. */
export function readVotes(node: Node, reader: string, index: number, maxBytes: number): void {
  const span = spanToRead(node.state.log, index);
  output(node, { type: 'readLog', reader, ...span, maxBytes });
}

/** Refuses a request of the host, with the reason and the current leader. */
export function refuse(node: Node, id: number, reason: MultiPaxosRefusal = 'notLeader'): void {
  output(node, { type: 'refused', id, reason, leader: node.state.leader });
}

/** Writes a `ballots` record if the ballots or the membership have changed. */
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
 * Writes the chosen index at a heartbeat, unless a vote record has already stored it. No message waits for this write.
 * Without the write, a restarted leader would propose chosen entries again, and those may no longer fit if members have
 * lowered their message size limit.
 */
export function saveChosen(node: Node): void {
  if (node.state.chosenIndex > (node.state.savedIndex ?? 0) && !node.turn.ballotsChanged) writeBallots(node);
}

/** Accepts entries in `state.ballot`, and writes the votes. The entries must be in ascending order. */
export function accept(node: Node, entries: readonly LogEntry[]): void {
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) {
    castVote(node, entries[i]!);
    bytes += entryBytes(entries[i]!);
  }
  trackUnstoredVotes(node, entries[0]!.index, bytes);
}

/** Accepts one entry, as {@link accept} does. Call {@link trackUnstoredVotes} after the last entry. */
export function castVote(node: Node, entry: LogEntry): void {
  const { log, chosenIndex, ballot } = node.state;
  assertInvariant(entry.index > chosenIndex, 'chosen entries never change');
  node.state.savedIndex = chosenIndex;
  write(node, { type: 'vote', number: addVote(log, ballot!, entry), ballot: ballot!, entry, chosenIndex });
}

/**
 * Tracks the votes just cast, so that they count only once they are durable. `index` is their first log index, and
 * `bytes` the size of their entries. All votes of a turn share one entry of `state.unstored`.
 */
export function trackUnstoredVotes({ state, turn, now }: Node, index: number, bytes: number): void {
  if (turn.unstored === null) {
    turn.unstored = { write: 0, index, bytes: 0, at: now };
    state.unstored.push(turn.unstored);
  }
  turn.unstored.write = state.writeCount;
  turn.unstored.index = Math.min(turn.unstored.index, index);
  turn.unstored.bytes += bytes;
  extendAccepted(state);
}

/** Records that all writes up to number `upTo` are durable. */
export function handleStored({ state, turn, now }: Node, upTo: number): void {
  if (state.ballotsWrite <= upTo) state.ballotsWrite = 0;
  while (state.unstored.length > 0 && state.unstored[0]!.write <= upTo) {
    state.unstored.shift();
    turn.hasNewAcks = true;
  }
  if (state.unstored.length > 0) state.unstored[0]!.at = now;
}

/**
 * Whether votes are pending and the disk has completed no write for `stalledWriteMs`. A slow disk that makes progress
 * is not stalled. Always `false` for a sole voter: no other node could take over, and the voter would have to propose
 * the pending entries again.
 */
export function diskStalled({ state, options, now, voters }: Node): boolean {
  const oldest = state.unstored[0];
  return oldest !== undefined && now - oldest.at >= options.stalledWriteMs && voters.length > 1;
}

/** Whether a member has replied within the election timeout. */
export function isRecentlyActive({ options, now }: Node, { heardAt }: PeerState): boolean {
  return now - heardAt < options.electionTimeoutMs;
}
