/**
 * Sanity checks outside the Multi-Paxos protocol. They detect a member whose journal has lost or changed acknowledged
 * data, for example after a restore from a stale copy.
 */
import { equalBytes } from '../../core/bytes.ts';
import type { NodeId } from '../../core/node-id.ts';
import { snapshotConflicts, extendHistory, termIn } from '../../host/consensus/history.ts';
import type { SenderChecks } from '../../host/log/cluster-gate.ts';
import type { DivergenceChecks } from '../../host/log/divergence-detector.ts';
import { compareBallots, type Ballot } from '../ballot.ts';
import { hasAlwaysLedAlone } from './admission.ts';
import type { SnapshotHeader } from './commands.ts';
import type { LogEntry, MultiPaxosRecord } from './entry.ts';
import type { Accept, Accepted, MultiPaxosMessage } from './messages.ts';
import type { QuorumsGuard } from './quorums-guard.ts';
import { storedIndex, type MultiPaxosState } from './state.ts';
import { entryAt, storedBallotAt, locateVotes } from './vote-log.ts';

function isCurrentReply({ role, ballot }: MultiPaxosState, message: MultiPaxosMessage): message is Accepted {
  return message.type === 'accepted' && role === 'leader' && compareBallots(message.ballot, ballot) === 0;
}

/**
 * The predicates with which `ClusterGate`, which keeps different clusters apart, classifies Multi-Paxos messages.
 * `provesLoss` detects a message which shows that this node has lost its journal.
 */
export function createSenderChecks(state: MultiPaxosState, optionGuard: QuorumsGuard): SenderChecks<MultiPaxosMessage> {
  return {
    isLeader: (message) =>
      message.type === 'accept' && state.admitted && compareBallots(message.ballot, state.promised) >= 0,
    isFollower: (message) => isCurrentReply(state, message),
    provesLoss: ({ type }) => type === 'accept' && hasAlwaysLedAlone({ state }),
    optionGuard,
  };
}

/**
 * Creates the checks that detect, from Multi-Paxos messages, that a journal has lost votes:
 * - `leaderTerm`: the round of the ballot in which this node leads, or 0;
 * - `confirms`: the index that a member's reply acknowledges;
 * - `lacks`: whether a member has lost votes that it acknowledged;
 * - `contradicts`: an index at which a leader's entry conflicts with the entry chosen here.
 */
export function createDivergenceChecks(state: MultiPaxosState): DivergenceChecks<MultiPaxosMessage> {
  return {
    leaderTerm: () => (state.role === 'leader' ? state.ballot!.round : 0),
    committed: () => state.chosenIndex,
    confirms: (message) => {
      if (!isCurrentReply(state, message)) return 0;
      // Only an index above `startIndex` proves a durable vote. A lower index may just mean that the member learned
      // that the entries are chosen, which it may legitimately forget in a restart.
      const index = Math.min(message.acceptedIndex, state.acceptedIndex);
      return index > state.startIndex ? index : 0;
    },
    lacks: (message, { index, round }) =>
      isCurrentReply(state, message) && message.round > round && message.acceptedIndex < index,
    contradicts: (message) => (message.type === 'accept' ? findConflict(state, message) : 0),
  };
}

/**
 * The first index at which the message conflicts with an entry chosen here; 0 for none. Only one entry is chosen per
 * index. That entry carries the ballot of its first proposal, so no vote for it can have a lower ballot.
 */
function findConflict(state: MultiPaxosState, message: Accept): number {
  const { log, chosenIndex, lastApplied, history = [], role, peers } = state;
  // A node that bootstrapped alone and hears from another leader has lost its journal. The machine reports that case
  // itself.
  if (role === 'leader' && peers.length === 0) return 0;
  const chosen = Math.min(chosenIndex, message.chosenIndex);
  const { origin } = message;
  if (origin !== undefined && (chosenTermAt(state, origin.index) ?? origin.term) !== origin.term) return origin.index;
  for (const { type, index, ballot, data } of message.entries) {
    if (index > chosen) break;
    const local = entryAt(log, index);
    if (local !== null && compareBallots(local.ballot, ballot) !== 0) return index;
    if (snapshotConflicts({ index: lastApplied, history }, index, termOf(ballot))) return index;
    // A proposer that was restored from a stale journal can reuse a ballot, so compare the data too.
    if (local?.type === 'command' && (type !== 'command' || !equalBytes(local.data, data))) return index;
    if (compareBallots(storedBallotAt(log, index) ?? ballot, ballot) < 0) return index;
  }
  return 0;
}

/** Returns a record of the chosen index, which the caller must write; `null` if the journal already has that index. */
export function takeCommitMarker(state: MultiPaxosState): MultiPaxosRecord | null {
  const chosenIndex = Math.min(state.chosenIndex, storedIndex(state));
  if (chosenIndex <= (state.savedIndex ?? 0)) return null;
  state.savedIndex = chosenIndex;
  return { type: 'ballots', promised: state.promised, begun: state.begun, chosenIndex };
}

/** A ballot as a string: the form in which the shared history code stores terms. */
function termOf(ballot: Ballot): string {
  return `${ballot.round} ${ballot.proposer}`;
}

/** The ballot in which the entry chosen at an index was first proposed; `undefined` if that is not known. */
function chosenTermAt(state: MultiPaxosState, index: number): string | undefined {
  const entry = index <= state.chosenIndex ? entryAt(state.log, index) : null;
  if (entry !== null) return termOf(entry.ballot);
  return index <= state.lastApplied ? termIn(state.history ?? [], index) : undefined;
}

/**
 * Records in `state.history` each index at which the ballot of the applied entries changes, for later divergence
 * checks.
 */
export function recordApplied(state: MultiPaxosState, entries: readonly LogEntry[]): void {
  entries.forEach((entry, i) => {
    if (i > 0 && compareBallots(entry.ballot, entries[i - 1]!.ballot) === 0) return;
    state.history = extendHistory(state.history ?? [], { index: entry.index, term: termOf(entry.ballot) });
  });
}

/** An index that is chosen here, and at which another member's checkpoint has a different entry; 0 for none. */
export function findSnapshotConflict(state: MultiPaxosState, header: SnapshotHeader): number {
  const index = entryAt(state.log, state.chosenIndex)?.index ?? state.lastApplied;
  return snapshotConflicts(header, index, chosenTermAt(state, index)) ? index : 0;
}

/** Options of {@link LogSampler}. */
export interface LogSamplerOptions {
  readonly state: MultiPaxosState;
  readonly send: (to: NodeId, message: Accept) => void;
  /** Calls `onEntry` with the entry of the vote with this number, if the journal still has that vote. */
  readonly read: (number: number, onEntry: (entry: LogEntry) => void) => void;
}

/** Tracks the sample entries that the leader has sent to one member, so that the member can check for diverged logs. */
interface SampleProgress {
  /** The `acceptedIndex` of the member's first reply in this ballot. */
  readonly initialIndex: number;
  /** The index of the last sample sent to the member; 0 if none was sent, or the sample may be lost. */
  sent: number;
  /** The last heartbeat round that the member answered. */
  round: number;
}

/**
 * Detects diverged logs. A leader never sends entries that a member claims to have, so the member would not notice if
 * its entries differed. This class sends each member up to two chosen entries (samples) to compare with its own: the
 * member's last entry and the leader's last entry, as of the start of the ballot. The protocol treats them as duplicate
 * accept requests.
 */
export class LogSampler {
  readonly #options: LogSamplerOptions;
  readonly #members = new Map<NodeId, SampleProgress>();
  /** The round of the current ballot, and this node's chosen index when the first reply in that ballot arrived. */
  #leadership = { round: 0, initialIndex: 0 };

  constructor(options: LogSamplerOptions) {
    this.#options = options;
  }

  received(from: NodeId, message: MultiPaxosMessage): void {
    const { state } = this.#options;
    if (!isCurrentReply(state, message)) return;
    if (this.#leadership.round !== message.ballot.round) {
      this.#leadership = { round: message.ballot.round, initialIndex: state.chosenIndex };
      this.#members.clear();
    }
    let member = this.#members.get(from);
    if (member === undefined) {
      if (!state.peers.some(({ id }) => id === from)) return;
      this.#members.set(from, (member = { initialIndex: message.acceptedIndex, sent: 0, round: message.round }));
    }
    if (message.round > member.round + 1) member.sent = 0; // the member missed a heartbeat
    member.round = Math.max(member.round, message.round);
    const index = Math.min(member.initialIndex, state.chosenIndex);
    if (index <= member.sent) return;
    if (member.sent === 0 && this.#leadership.initialIndex < index) this.#send(from, this.#leadership.initialIndex);
    member.sent = index;
    this.#send(from, index);
  }

  /**
   * Makes each member get a new sample at its next reply. Called when a connection opens or closes, because a sample
   * may have been lost, or a member may have restarted.
   */
  sendAgain(): void {
    for (const member of this.#members.values()) member.sent = 0;
  }

  #send(to: NodeId, index: number): void {
    const { state, send, read } = this.#options;
    const { log, ballot } = state;
    if (index < log.firstIndex) return this.#sendOrigin(to, index);
    const onEntry = (entry: LogEntry): void => {
      if (entry.index !== index || state.role !== 'leader' || state.ballot !== ballot) return;
      send(to, { type: 'accept', ballot: ballot!, entries: [entry], chosenIndex: index, round: 0 });
    };
    const entry = entryAt(log, index);
    if (entry === null) read(locateVotes(log, index).number, onEntry);
    else onEntry(entry);
  }

  /**
   * Sends the index and ballot of the last compacted entry. A member whose log ends at that entry would otherwise get
   * neither an entry nor a snapshot to compare with.
   */
  #sendOrigin(to: NodeId, index: number): void {
    const { state, send } = this.#options;
    const term = chosenTermAt(state, index);
    if (term === undefined || index !== state.log.firstIndex - 1) return;
    send(to, {
      type: 'accept',
      ballot: state.ballot!,
      entries: [],
      chosenIndex: index,
      round: 0,
      origin: { index, term },
    });
  }
}
