import { addEffect, NOTHING } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { PendingEffects } from '../../host/consensus/turn.ts';
import type { LeaderLogOutput } from './commands.ts';
import type { Entry, HardState, LeaderLogRecord } from './entry.ts';
import { appendEntry } from './log.ts';
import type { InstallSnapshot, LeaderLogMessage } from './messages.ts';
import type { ResolvedLeaderLogOptions } from './options.ts';
import type { Protocol } from './protocol.ts';
import { currentConfiguration, trackConfiguration, type LeaderLogState } from './state.ts';

/**
 * The context passed to every function of the consensus protocol: one server's protocol hooks, options and state, and
 * the current time.
 */
export interface Server<State extends LeaderLogState = LeaderLogState, Options = ResolvedLeaderLogOptions> {
  readonly protocol: Protocol;
  readonly options: Options;
  readonly state: State;
  /** The effects and pending work recorded since the last `take`. */
  readonly turn: TurnState;
  /** The time of the current step. */
  now: number;
}

/**
 * The effects and deferred work that accumulate during a turn. A turn is the batch of inputs that the machine processes
 * between two calls of its `take` method. `take` resets them.
 */
export interface TurnState extends PendingEffects<unknown, unknown, LeaderLogRecord> {
  /** The term or the vote changed and is not in `writes` yet. */
  hardStateChanged: boolean;
  /** Whether replication or a local write progressed, so that the leader must recompute its commit index. */
  matchChanged: boolean;
  /** Whether pending reads must be rechecked, because a heartbeat was answered or a new read arrived. */
  readsChanged: boolean;
  /** On followers: the pending acknowledgement. One reply covers all appends of the turn. */
  ack: Acknowledgement | null;
  /** On leaders, during `replicate`: the last batch of entries sent, for reuse with the next follower. */
  sending: readonly Entry[] | null;
  /** On leaders: whether a follower lacks an entry that is too large to send to it. */
  blockedBySize: boolean;
  /** Whether a member reported this server's removal. Ignored if a leader contacts this server later in the turn. */
  removed: boolean;
  /** The snapshot chunk to pass to the host. */
  snapshotChunk: InstallSnapshot | null;
}

/** A follower's confirmation that its log matches the log of the leader of `term` up to `matchIndex`. */
export interface Acknowledgement {
  readonly to: NodeId;
  readonly term: number;
  readonly matchIndex: number;
}

/** Creates the initial {@link TurnState}, with no effects and no pending work. */
export function newTurn(): TurnState {
  return {
    ...NOTHING,
    hardStateChanged: false,
    matchChanged: false,
    readsChanged: false,
    ack: null,
    sending: null,
    blockedBySize: false,
    removed: false,
    snapshotChunk: null,
  };
}

/**
 * Sends a message once the write numbered `after` is durable. All of the machine's messages pass through here, so the
 * term and vote are always durable before a message that could depend on them is sent.
 *
 * @typeParam Message - specify it to send a protocol-specific message
 */
export function send<Message = LeaderLogMessage>(
  server: Server,
  to: NodeId,
  message: NoInfer<Message>,
  after = 0,
): void {
  saveHardState(server);
  const { turn } = server;
  turn.messages = addEffect(turn.messages, { to, message, after: Math.max(after, server.state.hardStateWrite) });
}

/** Emits an output to the host once the write numbered `after` is durable. */
export function output<Output = LeaderLogOutput>(server: Server, value: NoInfer<Output>, after = 0): void {
  server.turn.outputs = addEffect(server.turn.outputs, { output: value, after });
}

/** Writes term and vote, in one record, if they changed. */
export function saveHardState(server: Server): void {
  const { state, turn } = server;
  if (!turn.hardStateChanged) return;
  turn.hardStateChanged = false;
  server.protocol.beforeHardState?.(server);
  state.hardStateWrite = write(server, hardState(server));
}

/** Queues a record for the journal. Returns the write's sequence number, which messages and outputs can wait for. */
export function write({ state, turn }: Server, record: LeaderLogRecord): number {
  turn.writes = addEffect(turn.writes, record);
  return ++state.writeCount;
}

/** The current term and vote, as a journal record. */
export function hardState({ state }: Server): HardState {
  return { type: 'hardState', term: state.currentTerm, votedFor: state.votedFor };
}

/** Appends an entry to the log and issues its write. */
export function appendToLog(server: Server, entry: Entry): void {
  saveHardState(server); // the term must be durable before any entry of that term
  const { state } = server;
  appendEntry(state.log, entry);
  trackConfiguration(state, entry);
  if (entry.type === 'configuration') emitConfiguration(server);
  write(server, entry);
}

/** Reports the current configuration to the host, after a configuration entry was appended or truncated. */
export function emitConfiguration(server: Server): void {
  output(server, { type: 'configuration', configuration: currentConfiguration(server.state) });
}

/**
 * Adds the newly appended entries to `state.unstored`, the queue of batches that are not durable yet. The batch is
 * durable once the latest write completes.
 */
export function trackUnstored({ state, now }: Server): void {
  const { lastIndex } = state.log;
  if (lastIndex <= (state.unstored.at(-1)?.index ?? state.storedIndex)) return;
  state.unstored.push({ write: state.writeCount, index: lastIndex, at: now });
}
