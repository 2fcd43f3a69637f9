import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { seedRandom, streamOf } from '../../core/random.ts';
import type { TermHistory } from '../../host/consensus/history.ts';
import type { SendWindow } from '../../host/consensus/send-window.ts';
import type { LogMachineState } from '../../host/consensus/state.ts';
import { configurationOf } from './configuration.ts';
import { isEntry, type Configuration, type Entry, type Member, type LeaderLogRecord } from './entry.ts';
import {
  appendEntry,
  emptyLog,
  logAfterSnapshot,
  evictIfOverLimit,
  termAt,
  truncateFrom,
  type LogState,
} from './log.ts';
import type { ResolvedLeaderLogOptions } from './options.ts';
import type { EarlyMessage } from './reorder-buffer.ts';

/**
 * A server's state of the replicated log. Plain data. The first fields are those of figure 2 of the Raft paper, with
 * the same names.
 *
 * @group Machine
 */
export interface LeaderLogState extends LogMachineState {
  /** The preferred member of a node's option `failback`, which reports its applied index to the leader. @internal */
  failbackTo?: NodeId;
  /** Latest term the server has seen. Persistent. */
  currentTerm: number;
  /** The candidate that this server voted for in the current term. Persistent. */
  votedFor: NodeId | null;
  /** The log entries. Persistent. */
  log: LogState;
  /** Highest index known to be committed. */
  commitIndex: number;
  /** The commit index that the node last recorded in its journal. After a restart it is above `commitIndex`. */
  notedCommit?: number;
  /** On leaders: the replication progress of each other member, including `nextIndex[]` and `matchIndex[]`. */
  peers: PeerState[];

  /** `leader`, `follower`, or a role that the protocol uses during an election. */
  role: string;
  /** The configurations in the log, ascending; the last one is in force as soon as it is appended. */
  configurations: ConfigurationAt[];
  /** The servers that answered in the current phase of the election, and whether each granted its vote. */
  votes: Record<NodeId, boolean>;

  /** The current randomized election timeout, in milliseconds. */
  electionTimeout: number;
  timers: Timers;

  /** The number of the pending write that stores the term and vote; 0 for none. */
  hardStateWrite: number;
  /** Highest index up to which the log is durable here. */
  storedIndex: number;
  /** The pending writes of entries, each with the last index of its batch, in ascending order. */
  unstored: UnstoredEntries[];

  /** On leaders: the index of the entry that began the term. */
  termStartIndex: number;
  /**
   * On leaders: whether a successor was told to start an election. If so, no lease is valid for the rest of this term.
   */
  leaseRevoked: boolean;
  /** On leaders: the requested membership change. */
  change: PendingChange | null;
  /** The requested leadership transfer. */
  transfer: PendingTransfer | null;
  /** On leaders: bytes of this term's entries that still wait to be committed, stored or applied here. */
  backlogBytes: number;
  /** On leaders: the size of the largest proposal refused since the backlog became full; 0 for none. */
  refusedBytes: number;
  /** The id of the last proposal that did not fit into the backlog; 0 if there was none. */
  overflowedId: number;
  /** On leaders: the id of the last accepted `proposeInOrder`. */
  lastInOrder?: number;
  /** A snapshot that is being received. */
  install: InstallState | null;
  /**
   * @internal On followers: the reorder buffer, sorted by position. It holds chunks while a snapshot is being received,
   * otherwise appends.
   */
  earlyMessages?: EarlyMessage[];
}

/** A configuration and the log index from which it applies. */
export interface ConfigurationAt {
  readonly index: number;
  readonly configuration: Configuration;
}

/** Deadlines by name; `Infinity` for a timer that is not set. */
export interface Timers {
  /** When to start an election. */
  election: number;
  /** When the leader sends its next heartbeat. */
  heartbeat: number;
  /** When the leader checks that it still has a majority. */
  quorum: number;
  /** When an initial member next announces its journal identity to the other members. */
  introduction: number;
  /** The deadline for the successor to take over in a leadership transfer. */
  transfer: number;
}

/** What a leader knows about one follower. Invariant: `matchIndex < nextIndex`. */
export interface PeerState {
  readonly id: NodeId;
  /** The next entry to send (figure 2, `nextIndex[]`). */
  nextIndex: number;
  /** The highest index known to be replicated on the follower (figure 2, `matchIndex[]`). */
  matchIndex: number;
  /** The last index that the follower has applied, if it reports that: see `failbackTo`. @internal */
  appliedIndex?: number | undefined;
  /**
   * How the leader sends entries. `probe`: one append at a time, until it finds where the logs match. `replicate`:
   * without waiting for answers. `snapshot`: as a snapshot, because the follower needs entries that are gone.
   */
  flow: 'probe' | 'replicate' | 'snapshot';
  /** The last index of each append that is unanswered, ascending. */
  inflight: number[];
  /** The size of the entries in each unanswered append. */
  inflightBytes: number[];
  /** @internal The send window of the appends. */
  window: SendWindow;
  /** The maximum size of the entries in one message to this follower; `Infinity` until the host sets a limit. */
  maxBytes?: number;
  /** A lower limit for batches and snapshot chunks, if the host has set one. A single entry may exceed it. */
  batchBytes?: number;
  /**
   * The index of the last entry larger than `maxBytes` that the leader skipped, because the follower may already have
   * it; 0 for none.
   */
  skipped?: number;
  /**
   * The index of an entry that the follower lacks and that is larger than `maxBytes`; 0 for none. The follower then
   * needs a snapshot.
   */
  lacks?: number;
  /**
   * Set while the member asks to rejoin. `identity` names its new journal. `round` is the last heartbeat round before
   * its request.
   */
  returning?: { readonly identity: string; readonly round: number };
  /** The last commit index that was sent to the follower. */
  toldCommit: number;
  /** Whether entries for the follower are being read from the journal. */
  readingLog: boolean;
  /** The latest heartbeat round that the follower answered. */
  round: number;
  /** When the follower was last heard from in this term. */
  heardAt: number;
  /** The snapshot that is being sent. */
  snapshot: SendingSnapshot | null;
}

/** The progress of a snapshot on its way to a follower. */
export interface SendingSnapshot {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
  /** How many bytes of the snapshot the follower has. */
  offset: number;
  /** The state of the current chunk: `reading` from the journal, `sent` and unanswered, or neither. */
  step: 'idle' | 'reading' | 'sent';
  /** The size of the snapshot in bytes, once its last chunk was read. */
  size?: number;
  /**
   * @internal The offset of the chunk that is being read, or is read next. Set once the follower has
   * answered, and allows pipelining.
   */
  next?: number | undefined;
  /** @internal The send window of the chunks. */
  window: SendWindow;
}

/** The progress of a snapshot that is being received. */
export interface InstallState {
  readonly from: NodeId;
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
  /** How many bytes of the snapshot were received. */
  offset: number;
  /** Whether the host is still processing a chunk of the snapshot. */
  busy: boolean;
  /** Whether the last chunk has arrived. The log must then not change until the snapshot is installed. */
  finishing: boolean;
}

/** A pending write. When it completes, the entries up to `index` are durable. */
export interface UnstoredEntries {
  write: number;
  index: number;
  /**
   * When the write was issued. For the oldest pending write: when the disk last completed a write, if that is later.
   */
  at: number;
}

/** A membership change in progress. */
export interface PendingChange {
  readonly id: number;
  /** The target set of voters. */
  readonly voters: readonly Member[];
  readonly learners: readonly Member[];
  /** Whether a configuration was appended for this change. */
  begun: boolean;
  /** The catch-up progress of the future voters. */
  catchUp: CatchUp[];
}

/**
 * The progress of a new server that catches up in rounds. Each round sends the entries that the log had when the round
 * began (thesis, section 4.2.1).
 *
 * @group Machine
 */
export interface CatchUp {
  readonly id: NodeId;
  /** The last index of the log when the round began. */
  end: number;
  /** When the round began. */
  startedAt: number;
  /** Whether the server has caught up: a round took no longer than an election timeout. */
  done: boolean;
}

/** A leadership transfer in progress. */
export interface PendingTransfer {
  readonly id: number;
  readonly to: NodeId;
}

const EMPTY_CONFIGURATION: Configuration = /* @__PURE__ */ configurationOf([]);

/** The current configuration; empty until the first configuration is known. */
export function currentConfiguration(state: LeaderLogState): Configuration {
  return state.configurations.at(-1)?.configuration ?? EMPTY_CONFIGURATION;
}

/** The index at which the current configuration took effect. */
export function configurationIndex(state: LeaderLogState): number {
  return state.configurations.at(-1)?.index ?? 0;
}

/** The previous configuration while the current configuration is uncommitted; otherwise an empty configuration. */
export function configurationBefore(state: LeaderLogState): Configuration {
  const isUncommitted = configurationIndex(state) > state.commitIndex;
  return (isUncommitted ? state.configurations.at(-2)?.configuration : undefined) ?? EMPTY_CONFIGURATION;
}

/** The state of a server that has never run. It knows no members until a leader sends the configuration. */
export function blankState(options: ResolvedLeaderLogOptions): LeaderLogState & { role: 'follower' } {
  const { id, seed, electionTimeoutMs, logMemoryBytes } = options;
  return {
    currentTerm: 0,
    votedFor: null,
    log: emptyLog(logMemoryBytes),
    commitIndex: 0,
    lastApplied: 0,
    peers: [],
    identity: null,
    admitted: true,
    introduced: true,
    introductions: {},
    acquaintances: {},
    role: 'follower',
    leader: null,
    configurations: [],
    firstCommand: null,
    votes: {},
    applying: 0,
    readingForApply: false,
    leaderContact: -Infinity,
    electionTimeout: electionTimeoutMs,
    timers: {
      election: -Infinity,
      heartbeat: Infinity,
      quorum: Infinity,
      introduction: Infinity,
      transfer: Infinity,
    },
    random: seedRandom(seed, streamOf(id)),
    writeCount: 0,
    hardStateWrite: 0,
    storedIndex: 0,
    unstored: [],
    termStartIndex: 0,
    round: 0,
    reads: [],
    rounds: [],
    leaseUntil: -Infinity,
    leaseRevoked: false,
    asked: [],
    askCount: 0,
    askedAt: -Infinity,
    change: null,
    transfer: null,
    backlogBytes: 0,
    settledIndex: 0,
    refusedBytes: 0,
    overflowedId: 0,
    lastInOrder: 0,
    snapshotTaken: 0,
    snapshotAsked: false,
    install: null,
  };
}

/** The metadata that a checkpoint stores before the data of the state machine. @group Machine */
export interface SnapshotHeader {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
  /** The latest terms that the snapshot covers. @internal */
  readonly history?: TermHistory;
}

/**
 * Replays the header of a checkpoint into the state: everything up to its index is committed and in the state machine.
 *
 * @group Machine
 */
export function replaySnapshot(state: LeaderLogState, snapshot: SnapshotHeader): void {
  state.log = logAfterSnapshot(state.log, snapshot.index, snapshot.term);
  state.configurations = [{ index: snapshot.index, configuration: snapshot.configuration }];
  raiseTerm(state, snapshot.term);
  state.commitIndex = snapshot.index;
  state.lastApplied = snapshot.index;
  state.applying = snapshot.index;
  state.storedIndex = snapshot.index;
}

/** The error for a journal that lacks entries. Restoring an older copy is not a remedy: votes would be lost. */
export function inconsistentJournalError(problem: string): QuorateError {
  const remedy = 'do not restart on it; replace the member';
  return new QuorateError('journal-inconsistent', `the journal ${problem}; ${remedy}`);
}

/**
 * Replays one journal record into the state. Call it in the order in which the records were written, and after
 * {@link replaySnapshot} if there is a checkpoint.
 *
 * @throws QuorateError with code `journal-inconsistent` when an entry leaves a gap
 * @group Machine
 */
export function replay(state: LeaderLogState, record: LeaderLogRecord): void {
  if (!isEntry(record)) return replayMetadata(state, record);
  const { log } = state;
  if (record.index > log.lastIndex + 1) {
    throw inconsistentJournalError(`lacks entries: ${record.index} follows ${log.lastIndex}`);
  }
  if (record.index <= log.lastIndex) truncateLog(state, record.index);
  // The journal may keep entries that the snapshot covers, for followers that lag slightly.
  log.firstIndex = Math.min(log.firstIndex, record.index);
  appendEntry(log, record);
  evictIfOverLimit(log, log.lastIndex);
  raiseTerm(state, record.term);
  state.storedIndex = log.lastIndex;
  trackConfiguration(state, record);
}

/** Replays a record that is not a log entry. `acquaintances` holds the identities of the other members' journals. */
function replayMetadata(state: LeaderLogState, record: Exclude<LeaderLogRecord, Entry>): void {
  switch (record.type) {
    case 'hardState':
      state.currentTerm = record.term;
      state.votedFor = record.votedFor;
      return;
    case 'identity':
      state.identity = record.identity;
      state.admitted = record.admitted;
      state.introduced = record.introduced;
      return;
    case 'introduced':
      state.acquaintances[record.member] = record.identity;
  }
}

/** The configuration in effect at `index`. A snapshot at that index must carry it. */
export function configurationAt(state: LeaderLogState, index: number): Configuration {
  return state.configurations.findLast((item) => item.index <= index)?.configuration ?? EMPTY_CONFIGURATION;
}

/** If an appended entry is a configuration, makes it the current configuration. */
export function trackConfiguration(state: LeaderLogState, entry: Entry): void {
  if (entry.type !== 'configuration' || entry.index <= state.log.snapshotIndex) return;
  state.configurations.push({ index: entry.index, configuration: entry.data });
}

/**
 * Whether the log contains the leader's entry with this index and term, and therefore all earlier entries. Committed
 * entries are in every later leader's log, so an entry that was compacted into a snapshot always matches.
 */
export function containsEntry({ log, commitIndex }: LeaderLogState, index: number, term: number): boolean {
  return index <= commitIndex || termAt(log, index) === term;
}

/** Removes the entries from `index` on, and their configurations. The snapshot's configuration stays. */
export function truncateLog(state: LeaderLogState, index: number): void {
  truncateFrom(state.log, index);
  const firstRemoved = Math.max(index, state.log.snapshotIndex + 1);
  while (state.configurations.length > 0 && state.configurations.at(-1)!.index >= firstRemoved)
    state.configurations.pop();
}

/** Adopts `term` and clears the vote, if `term` is higher than the current term. Returns whether the term changed. */
export function raiseTerm(state: LeaderLogState, term: number): boolean {
  if (term <= state.currentTerm) return false;
  state.currentTerm = term;
  state.votedFor = null;
  return true;
}
