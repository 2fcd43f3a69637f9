import type { NodeId } from '../../core/node-id.ts';
import { seedRandom, streamOf } from '../../core/random.ts';
import { RECENT_BYTES } from '../../host/consensus/retention.ts';
import type { SendWindow } from '../../host/consensus/send-window.ts';
import type { LogMachineState } from '../../host/consensus/state.ts';
import type { Membership } from '../../host/log/membership.ts';
import type { MembershipChange } from '../../host/log/replicated-log.ts';
import { compareBallots, type Ballot } from '../ballot.ts';
import type { MultiPaxosRole, SnapshotHeader } from './commands.ts';
import type { MultiPaxosRecord, Vote, VoteRecord } from './entry.ts';
import { resolveOptions, type MultiPaxosOptions } from './options.ts';
import {
  compact,
  emptyVotes,
  entryAt,
  lastInBallot,
  lastIndex,
  evictBelow,
  evictIfOverLimit,
  addVote,
  type VoteLog,
} from './vote-log.ts';

/** Everything that a node of Multi-Paxos knows: plain data. @group Machine */
export interface MultiPaxosState extends LogMachineState {
  /** The highest ballot that this node promised as an acceptor. Persistent. */
  promised: Ballot | null;
  /** The votes of this node as an acceptor. Persistent. */
  log: VoteLog;
  /** The highest ballot that this node started as a proposer. Persistent, so that no ballot is used twice. */
  begun: Ballot | null;
  /** All entries up to this index are chosen, and this node's votes hold the chosen values. */
  chosenIndex: number;
  /** The chosen index from the last replayed ballots record. It takes effect once all votes are replayed. */
  recordedIndex: number;
  /** Whether a command is known to be chosen, or a snapshot covers some. */
  hasCommands?: boolean;
  /** The memberships known to be chosen: that of the snapshot, and each later change. Never empty. */
  memberships: KnownMembership[];

  role: MultiPaxosRole;
  /** The ballot of the leader, or this node's own ballot while it is a candidate; otherwise `null`. */
  ballot: Ballot | null;
  /** Each entry up to this index is accepted in `ballot`, or known to be chosen. */
  acceptedIndex: number;
  /** The highest ballot that this node has seen. Its next ballot will be higher. */
  heardOf: Ballot | null;

  /** The pending answer to a phase 1 request, while its votes are read from the journal. */
  telling: { readonly to: NodeId; readonly ballot: Ballot; readonly from: number } | null;
  /**
   * This acceptor's progress in sending its votes to a candidate, page by page. Cleared when a leader appears or the
   * election timer fires.
   *
   * @internal
   */
  promisePaging?: {
    /** The first log index that the candidate asked for. */
    readonly start: number;
    /** The bytes of chosen entries that were sent to the candidate. */
    chosenBytes: number;
    /** The log index at which the latest page of votes begins. */
    from: number;
    /** The size of that page's entries. */
    bytes: number;
    /** If that page is large: how often the candidate has asked for it again. Otherwise `null`. */
    repeats: number | null;
  } | null;
  /**
   * @internal The chosen entries from `index` on have at least this many bytes, as measured for the candidate of
   * `ballot`.
   */
  measuredLag?: { readonly ballot: Ballot; readonly index: number; readonly bytes: number } | null;
  /** @internal On candidates, until a quorum has granted the pre-vote: the acceptors that have granted it. */
  preVotes?: NodeId[] | null;
  /** On candidates: the promises received so far. */
  promises: PromiseState[];
  /** On candidates: the reported vote with the highest ballot, for each index from `chosenIndex + 1` on. */
  reported: (Vote | null)[];
  /**
   * On leaders: the last index of the log when this node became leader. Entries up to this index that are not known to
   * be chosen are proposed again.
   */
  startIndex: number;
  /** On leaders: the other members, by id. */
  peers: PeerState[];
  /** On leaders: proposals that wait until a membership change is chosen and the new members have promised. */
  waiting: { readonly id: number; readonly payloads: readonly Uint8Array[] }[];
  /** On leaders: the membership change that is in progress. */
  change: PendingChange | null;
  /** On leaders: the log index of the membership that elected this leader. */
  electedIn: number;
  /** On leaders: `chosenIndex` at the last heartbeat. */
  chosenBefore: number;
  /** On leaders: bytes of entries that still wait to be chosen, stored or applied here. */
  openBytes: number;
  /** The id of the last proposal that did not fit into `maxOpenBytes`; 0 if there was none. */
  overflowedId: number;

  /** The maximum bytes of entries in one message, by receiving member, where the host has set a limit. */
  limits?: Record<NodeId, number>;
  /** Lower limits for batches, where the host has set one. A single entry may exceed them. */
  batchLimits?: Record<NodeId, number>;
  /** The last chosen index that was written to the journal. */
  savedIndex?: number;
  /** Whether this node is receiving another member's checkpoint. Nothing is applied meanwhile. */
  installing: boolean;

  timers: Timers;
  /** The number of the pending write that stores the ballots; 0 for none. */
  ballotsWrite: number;
  /** The pending writes of votes, oldest first. */
  unstored: UnstoredVotes[];
}

/** Deadlines by name; `Infinity` for a timer that is not set. */
export interface Timers {
  /** When to start an election. */
  election: number;
  /** When the leader sends its next heartbeat, or a candidate repeats its request. */
  heartbeat: number;
  /** When the leader checks that a quorum still answers. */
  quorum: number;
  /** When an initial member announces the identity of its journal again. */
  introduction: number;
}

/** The members that were chosen at a log index. They apply to all later indexes. */
export interface KnownMembership {
  /** The log index at which these members were chosen; 0 for the initial members. */
  readonly index: number;
  readonly data: Membership;
}

/** A requested membership change. */
export interface PendingChange extends Membership {
  readonly id: number;
  /** @internal The request. Until the first step, the target members are computed from it again. */
  readonly request?: MembershipChange;
  /** Whether a step of the change was proposed. */
  begun: boolean;
}

/** What an acceptor promised to a candidate. */
export interface PromiseState {
  readonly id: NodeId;
  /** The log index at which the acceptor's remaining votes begin; `null` once all have arrived. */
  next: number | null;
}

/** What a leader knows about another member. Invariant: `acceptedIndex < nextIndex`. */
export interface PeerState {
  readonly id: NodeId;
  /** The next entry to send. */
  nextIndex: number;
  /** The index up to which the member last reported its entries as accepted in this ballot, or chosen. */
  acceptedIndex: number;
  /** Whether the member has reported its position in the log. Until then it gets one message at a time. */
  known: boolean;
  /** The last chosen index that was sent to the member. */
  toldChosen: number;
  /** The last index of each unanswered message that carries entries that are already chosen, in ascending order. */
  catchingUp?: number[];
  /** @internal The send window of the entries. */
  window: SendWindow;
  /** @internal The last heartbeat round before `acceptedIndex` advanced. */
  advancedInRound?: number;
  /** The index of an entry that the member lacks and that is too large to send; 0 for none. */
  tooLarge?: number;
  /** Whether entries for the member are being read from the journal. */
  readingLog: boolean;
  /** The latest heartbeat round that the member answered. */
  round: number;
  /** `acceptedIndex` at the last heartbeat. If it has not advanced since, the entries in flight are taken as lost. */
  acceptedBefore: number;
  /** When the member was last heard from in this ballot. */
  heardAt: number;
}

/** A pending write of votes. When it completes, the votes are durable. */
export interface UnstoredVotes {
  write: number;
  /** The first log index of these votes. */
  index: number;
  /** The size of the entries in these votes, in bytes. */
  bytes: number;
  /**
   * When the write was issued. For the oldest pending write: when the disk last completed a write, if that is later.
   */
  at: number;
}

/**
 * The state of a node that has never run, and knows no members.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @group Machine
 */
export function initialState(options: MultiPaxosOptions): MultiPaxosState {
  const { id, seed, logMemoryBytes } = resolveOptions(options);
  return {
    promised: null,
    log: emptyVotes(logMemoryBytes),
    begun: null,
    chosenIndex: 0,
    recordedIndex: 0,
    hasCommands: false,
    firstCommand: null,
    memberships: [{ index: 0, data: { voters: [], learners: [] } }],
    identity: null,
    admitted: true,
    introduced: true,
    acquaintances: {},
    introductions: {},
    role: 'follower',
    leader: null,
    ballot: null,
    acceptedIndex: 0,
    heardOf: null,
    telling: null,
    promisePaging: null,
    measuredLag: null,
    preVotes: null,
    promises: [],
    reported: [],
    startIndex: 0,
    peers: [],
    round: 0,
    reads: [],
    rounds: [],
    leaseUntil: -Infinity,
    waiting: [],
    change: null,
    electedIn: 0,
    chosenBefore: 0,
    openBytes: 0,
    overflowedId: 0,
    settledIndex: 0,
    lastApplied: 0,
    applying: 0,
    readingForApply: false,
    limits: {},
    snapshotAsked: false,
    savedIndex: 0,
    snapshotTaken: 0,
    installing: false,
    asked: [],
    askCount: 0,
    askedAt: -Infinity,
    leaderContact: -Infinity,
    timers: { election: -Infinity, heartbeat: Infinity, quorum: Infinity, introduction: -Infinity },
    random: seedRandom(seed, streamOf(id)),
    writeCount: 0,
    ballotsWrite: 0,
    unstored: [],
  };
}
/** Replays one journal record into the state. Call it in the order in which the records were written. @group Machine */
export function replay(state: MultiPaxosState, record: MultiPaxosRecord): void {
  switch (record.type) {
    case 'vote':
      return replayVote(state, record);
    case 'ballots':
      state.promised = record.promised;
      state.begun = record.begun;
      state.recordedIndex = record.chosenIndex;
      return;
    case 'founding':
      if (state.chosenIndex === 0) state.memberships = [{ index: 0, data: record.membership }];
      state.identity = record.identity;
      state.admitted = record.admitted;
      state.introduced = false;
      return;
    case 'introduced':
      state.admitted = true;
      state.introduced = true;
      return;
    case 'acquaintance':
      state.acquaintances[record.member] = record.identity;
  }
}

function replayVote(state: MultiPaxosState, { ballot, entry, number, chosenIndex }: VoteRecord): void {
  if (compareBallots(ballot, state.promised) > 0) state.promised = ballot; // accepting implies a promise
  addVote(state.log, ballot, entry, number);
  learnChosen(state, chosenIndex);
  state.acceptedIndex = state.chosenIndex;
  evictIfOverLimit(state.log, state.chosenIndex);
}

/** Completes the state after the last record was replayed. */
export function finishReplay(state: MultiPaxosState): void {
  const { snapshotIndex, firstIndex, runs } = state.log;
  // An earlier checkpoint may have dropped votes that the last checkpoint meant to keep.
  const first = Math.min(runs[0]?.index ?? Infinity, snapshotIndex + 1);
  if (first > firstIndex) compact(state.log, snapshotIndex, first);
  learnChosen(state, state.recordedIndex);
  state.acceptedIndex = Math.max(state.acceptedIndex, state.chosenIndex);
}

/**
 * Replays a checkpoint into the state. Call it before replaying the records that were kept with the checkpoint.
 *
 * @group Machine
 */
export function replaySnapshot(
  state: MultiPaxosState,
  { index, firstIndex, voteCount, membership }: SnapshotHeader,
): void {
  state.log.voteCount = voteCount;
  resetToSnapshot(state, index, firstIndex, membership);
}

/** Moves the state to a restored snapshot that covers up to `index`. The log then begins at `firstIndex`. */
export function resetToSnapshot(state: MultiPaxosState, index: number, firstIndex: number, data: Membership): void {
  state.memberships = [{ index, data }, ...state.memberships.filter((membership) => membership.index > index)];
  state.chosenIndex = Math.max(state.chosenIndex, index);
  state.hasCommands = true;
  state.lastApplied = index;
  state.applying = index;
  compact(state.log, index, firstIndex);
  state.acceptedIndex = Math.max(state.acceptedIndex, state.chosenIndex);
}

/**
 * Marks all entries up to `index` as chosen. This node's votes must hold the chosen values. Returns whether the
 * membership changed.
 */
export function learnChosen(state: MultiPaxosState, index: number): boolean {
  const { memberships } = state;
  const before = memberships.length;
  for (; state.chosenIndex < index; state.chosenIndex++) {
    const entry = entryAt(state.log, state.chosenIndex + 1);
    if (entry?.type === 'command') state.hasCommands = true;
    if (entry?.type === 'membership') memberships.push({ index: entry.index, data: entry.data });
  }
  return memberships.length > before;
}

/** The latest membership that is known to be chosen. */
export function currentMembership({ memberships }: MultiPaxosState): KnownMembership {
  return memberships[memberships.length - 1]!;
}

/** The membership that is in effect right after `index`. */
export function membershipAt({ memberships }: MultiPaxosState, index: number): Membership {
  return memberships.findLast((membership) => membership.index <= index)!.data;
}

/** Switches to another ballot, as follower or candidate. The acceptor may already have votes in that ballot. */
export function enterBallot(state: MultiPaxosState, ballot: Ballot): void {
  if (compareBallots(state.ballot, ballot) === 0) return;
  state.ballot = ballot;
  state.acceptedIndex = state.chosenIndex;
  extendAccepted(state);
}

/** Advances `acceptedIndex` over the consecutive votes in the current ballot. */
export function extendAccepted(state: MultiPaxosState): void {
  state.acceptedIndex = lastInBallot(state.log, state.acceptedIndex + 1, state.ballot);
}

/**
 * The durable part of `acceptedIndex`. An index with a pending write does not count, even if an older vote for that
 * index is durable.
 */
export function storedIndex({ unstored, acceptedIndex }: MultiPaxosState): number {
  let stored = acceptedIndex;
  for (let i = 0; i < unstored.length; i++) stored = Math.min(stored, unstored[i]!.index - 1);
  return stored;
}

/**
 * Evicts entries from memory that can be read back from the journal. Entries that all members have are evicted as soon
 * as they are more than half of the entries in memory, because the cost of garbage collection grows with the live data.
 * Other entries stay until `memoryBytes` is exceeded. A leader keeps its unapplied entries, which count in `openBytes`.
 */
export function evictSettled(state: MultiPaxosState): void {
  const { role, log, peers, chosenIndex, lastApplied, installing } = state;
  if (log.bytes <= Math.min(log.memoryBytes, RECENT_BYTES)) return;
  const upTo = Math.min(role === 'leader' || installing ? lastApplied : chosenIndex, storedIndex(state));
  const unneededUpTo = Math.min(upTo, lastApplied, ...peers.map(({ acceptedIndex }) => acceptedIndex));
  if (lastIndex(log) - unneededUpTo < log.entries.length / 2) evictBelow(log, unneededUpTo + 1);
  evictIfOverLimit(log, upTo);
}
