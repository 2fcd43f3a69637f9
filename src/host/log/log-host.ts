import {
  checkBytes,
  copyBytes,
  QuorateError,
  reporter,
  trySend,
  type HistogramStatus,
  type JournalRecord,
  type NodeId,
  type Report,
} from '../../core/index.js';
import { pauseInBackground, whileHeld } from '../../waiting/index.js';
import { appendRecords } from '../driver/append-records.js';
import { AppliedLog, type AnyEntry, type AppliedLogOptions } from './applied-log.js';
import { checkCallOptions, type CallOptions } from '../requests/call-options.js';
import { ChannelDriver, type ChannelDriverOptions, type NodeStatus } from '../driver/channel-driver.js';
import { checkpointChunks } from '../driver/checkpoint.js';
import { CommitNotices, type CommitRole } from './commit-notices.js';
import { maxPayloadBytes, smallestMessage } from '../driver/group.js';
import { journalLostError, lostChangeError, refusedError } from './log-errors.js';
import type { LogMachineCommand, LogMachineOutput } from './log-machine.js';
import type { ResolvedLogNodeOptions } from './log-options.js';
import { MemberAddresses } from '../driver/member-addresses.js';
import { changeMembers } from './member-change.js';
import { idsOf, type Member } from '../driver/members.js';
import { checkChange } from './membership.js';
import { isRoutine, tell } from '../driver/node-events.js';
import {
  failureProblem,
  findProblems,
  type Acquaintance,
  type MemberProblem,
  type ProtocolStanding,
} from './problems.js';
import { untilReady, type ReadyOptions } from './ready.js';
import type { MembershipRequest, ReplicatedLogStatus } from './replicated-log.js';
import { RoundTrips, type RoundsOf } from './round-trips.js';
import { openSnapshot } from './snapshot-header.js';
import {
  SnapshotTaking,
  type LastSnapshot,
  type SnapshotFailure,
  type SnapshotTakingOptions,
  type StoredSnapshot,
} from './snapshot-taking.js';
import { restoreFrom } from './state-machine.js';

/** What the node of any replicated log tells, with the arguments of its listeners. */
export interface LogNodeEvents {
  /**
   * Leaders: an entry is too large for a message to a member that lacks it, since that takes smaller ones than others did. The
   * member lags until it gets a snapshot that covers the entry, which is taken at once. Without a listener it is
   * reported: see `onError`.
   */
  tooLarge: [entry: { readonly member: NodeId; readonly index: number }];
  /** A snapshot of this node is durable; the log before it may be gone. */
  snapshot: [index: number];
  /**
   * A snapshot of this node failed: its state machine threw, or the journal had no room for it. The log before it stays, and the
   * next one is taken when it would have been due in any case. Without a listener or a caller it is reported.
   */
  snapshotFailed: [error: unknown];
  /** A snapshot of another member replaced the state machine's state. */
  installed: [index: number];
  /**
   * The node has stopped: its journal or its state machine failed. Open it again. Without a listener `onError` gets the
   * error, and without that it is uncaught.
   */
  failed: [error: unknown];
}

/** Where the node of any replicated log stands. */
export interface LogNodeStatus extends NodeStatus, ReplicatedLogStatus {
  /** What keeps this node or another member from its work; empty when all is well, and when the node was closed. */
  readonly problems: readonly MemberProblem[];
  /** On leaders: whether a change of members waits or is under way. */
  readonly changing: boolean;
  /** The last snapshot that this run took or got. */
  readonly lastSnapshot: LastSnapshot | null;
  /** Why the last attempt at a snapshot failed, so that the log goes on growing; `null` when it did not. */
  readonly snapshotFailure: SnapshotFailure | null;
  /** How much may wait here, before calls are refused as `overloaded`. */
  readonly limits: LogLimits;
  /** What this node counted and timed since it was opened. */
  readonly metrics: LogNodeMetrics;
}

/** What the node of a replicated log counted and timed since it was opened. */
export interface LogNodeMetrics {
  /** How often a member began to lead, as far as this node noticed. */
  readonly leaderChanges: number;
  /** Proposals of callers here that were rejected, for whatever reason. */
  readonly failedProposals: number;
  /** How long the others took, from the call to the answer, in seconds. */
  readonly proposalSeconds: HistogramStatus;
  /** How long heartbeats of this node and their answers took, in seconds, by member. */
  readonly roundTripSeconds: Readonly<Record<NodeId, HistogramStatus>>;
}

/** Limits of the queues of a {@link LogNodeStatus}. */
export interface LogLimits {
  /** Reads that are not answered: the option `maxPendingReads`. */
  readonly reads: number;
  /** On leaders: bytes of proposals that are not done: the option `maxUncommittedBytes`, of Multi-Paxos `maxOpenBytes`. */
  readonly proposedBytes: number;
}

/** What of its status the host of a log knows, and not the machine. */
export type HostStatus = Pick<
  LogNodeStatus,
  | 'failed'
  | 'problems'
  | 'malformed'
  | 'droppedMessages'
  | 'appliedIndex'
  | 'lastSnapshot'
  | 'snapshotFailure'
  | 'metrics'
  | 'limits'
>;

type CallQueues = Readonly<Record<'proposals' | 'reads', number>>;

interface Emitter {
  emit(event: 'tooLarge', entry: { readonly member: NodeId; readonly index: number }): boolean;
  emit(event: 'snapshot' | 'installed', index: number): boolean;
  emit(event: 'snapshotFailed' | 'failed', error: unknown): boolean;
}

/** What every machine of a replicated log has in its state. */
interface LogState extends Acquaintance {
  readonly lastApplied: number;
  readonly log: { readonly snapshotIndex: number };
}

/** What a {@link LogHost} is made with: the options of a node, what its protocol does in its own way, and what the node adds. */
export interface LogHostOptions<Message, Command, Output, Write, State, Entry, Result>
  extends
    ResolvedLogNodeOptions<Result>,
    Pick<
      ChannelDriverOptions<Message, NoInfer<Command> | LogMachineCommand<Entry>, Output, Write, State>,
      'channel' | 'machine' | 'parse' | 'dropped' | 'deliver'
    >,
    Pick<
      AppliedLogOptions<Command, Entry, Result>,
      'maxPendingReads' | 'maxProposedBytes' | 'bytesOf' | 'termOf' | 'overloaded'
    >,
    Pick<SnapshotTakingOptions, 'maxTrailingEntries' | 'isSending'> {
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly stalledWriteMs: number;
  /** What the protocol knows of the reasons why nothing happens. Leaders: who was silent for so long. */
  readonly standing: (silentMs: number) => ProtocolStanding;
  readonly encode: (group: string, writes: readonly Write[]) => readonly JournalRecord[];
  readonly decodeEntry: (record: JournalRecord) => Entry;
  /** Tells heartbeats and their answers from other messages. */
  readonly roundsOf: RoundsOf<Message>;
  /** Tells notices of the commit index, and the messages that make them needless. */
  readonly commitRoleOf: (message: Message) => CommitRole;
  /** Who the members are now. */
  readonly currentMembers: () => readonly Member[];
  /** Whether no command was ever in the log. */
  readonly isNew: () => boolean;
  /** Entries were applied. Default: nobody wants to know. */
  readonly applied?: (entries: readonly Entry[]) => void;
  /** The node, whose events those of {@link LogNodeEvents} are. */
  readonly events: Emitter;
  /** The node is over. Default: nobody wants to know. */
  readonly ended?: (reason: Error) => void;
}

/**
 * Runs the machine of a replicated log for its node, whatever protocol agrees on it: applies what is committed, answers calls,
 * takes snapshots, reads the log from the journal, and has the transport reach the members.
 */
export class LogHost<Message, Command, Output, Write, State extends LogState, Entry extends AnyEntry, Result> {
  readonly driver: ChannelDriver<Message, Command | LogMachineCommand<Entry>, Output, Write, State>;
  readonly log: AppliedLog<Command, Entry, Result>;
  readonly snapshots: SnapshotTaking;
  readonly addresses: MemberAddresses;
  /** See {@link LogNodeMetrics}. */
  leaderChanges = 0;
  readonly #roundTrips: RoundTrips<Message>;
  readonly #notices: CommitNotices<Message>;
  readonly #options: LogHostOptions<Message, Command, Output, Write, State, Entry, Result>;
  readonly #firstCommand: Uint8Array | null;
  readonly #over = new AbortController();
  readonly #limits: LogLimits;
  readonly #report: Report;
  /** Callers of `snapshot`, who learn of a failure themselves. */
  #snapshotCalls = 0;

  /** @throws what the transport throws: then the node does not take part */
  constructor(options: LogHostOptions<Message, Command, Output, Write, State, Entry, Result>) {
    const { machine, journal, group, channel, transport, stateMachine, encode, events } = options;
    const state = machine.state();
    this.#options = options;
    this.#report = reporter(options, `a task of the log ${group} failed`);
    this.#limits = { reads: options.maxPendingReads, proposedBytes: options.maxProposedBytes };
    const memberIds = (): NodeId[] => options.currentMembers().map(({ id }) => id);
    this.log = new AppliedLog<Command, Entry, Result>({
      ...options,
      appliedIndex: state.lastApplied,
      maxCommandBytes: maxPayloadBytes(channel),
      takenByAll: () => maxPayloadBytes(channel, memberIds()),
      smallestMessage: () => smallestMessage(channel, memberIds()),
      submit: (command) => this.driver.command(command),
      applied: (entries, bytes) => {
        options.applied?.(entries);
        this.snapshots.applied(bytes);
      },
      failed: (error) => this.driver.fail(error),
    });
    const first = stateMachine.firstCommand?.();
    if (first !== undefined) this.log.checkCommand(checkBytes('what firstCommand returned', first));
    this.#firstCommand = first === undefined ? null : copyBytes(first);
    this.snapshots = new SnapshotTaking({
      ...options,
      appliedIndex: () => this.log.snapshotIndex,
      snapshotIndex: () => state.log.snapshotIndex,
      isOver: () => this.driver.over !== null,
      run: (job) => this.log.run(job),
      submit: (index) => this.driver.command({ type: 'snapshot', index }),
      failed: (error) => tell(() => events.emit('snapshotFailed', error) || this.unheard(error)),
      fail: (error) => this.driver.fail(error),
    });
    const { clock, commitRoleOf: roleOf } = options;
    const roundTrips = (this.#roundTrips = new RoundTrips(clock, options.roundsOf));
    this.#notices = new CommitNotices({ clock, roleOf, send: (to, notice) => void trySend(channel, to, notice) });
    this.driver = new ChannelDriver({
      ...options,
      holds: (to, message) => this.#notices.holds(to, message),
      sent: (to, message) => roundTrips.sent(to, message),
      received: (from, message) => roundTrips.received(from, message),
      store: (writes, stored) => appendRecords(journal, encode(group, writes), stored),
      peerChanged: () => this.#offerFirstCommand(),
      ended: (reason) => this.#ended(reason),
      failed: (error) => tell(() => events.emit('failed', error) || this.unheard(error)),
    });
    this.addresses = new MemberAddresses(transport);
    try {
      this.addresses.add(options.currentMembers());
      this.#offerFirstCommand();
    } catch (error) {
      this.driver.close(); // nobody would have the node that takes part
      throw error;
    }
  }

  /**
   * Tells the machine what a new log begins with: when the node starts, and when somebody came or went. With nothing, while a
   * member is connected whose version does not know such commands.
   */
  #offerFirstCommand(): void {
    const { isNew, currentMembers, transport } = this.#options;
    if (this.#firstCommand === null || !isNew()) return;
    const members = idsOf(currentMembers());
    const isOld = transport.status().peers.some(({ id, connected, features }) => {
      return connected && members.includes(id) && features?.includes('first-command') === false;
    });
    this.driver.command({ type: 'firstCommand', data: isOld ? null : this.#firstCommand });
  }

  /** The log, for a call. @throws ClosedError once the node is over */
  requireOpen(): AppliedLog<Command, Entry, Result> {
    this.driver.requireOpen();
    return this.log;
  }

  /** Does what machines of all protocols ask for. */
  deliver(output: LogMachineOutput<Entry>): void {
    switch (output.type) {
      case 'apply':
        return this.log.apply(output.entries);
      case 'readable':
        return this.log.readable(output.id, output.index);
      case 'membersChanged':
        return this.log.requests.resolve(output.id, output.index);
      case 'lost':
        return this.log.requests.reject(output.id, lostChangeError);
      case 'refused':
        return this.#refused(output);
      case 'readLog':
        return this.#readLog(output);
      case 'tooLarge':
        return this.#tooLarge(output);
      case 'snapshotNeeded':
        return void this.snapshots.take().catch(() => this.#snapshotNotTaken());
      case 'denied':
        return this.driver.fail(journalLostError(this.#options.transport.id, output.by));
    }
  }

  #tooLarge({ peer: member, index }: LogMachineOutput<Entry> & { type: 'tooLarge' }): void {
    const remedy = 'it gets a snapshot instead; give all members the same maxFrameBytes';
    const error = new QuorateError(
      'too-large',
      `entry ${index} does not fit into a message to ${member}, so ${remedy}`,
    );
    tell(() => this.#options.events.emit('tooLarge', { member, index }) || this.#report(error));
  }

  /** Takes the error of `failed` or `snapshotFailed`, to which the program does not listen. */
  unheard(error: unknown): void {
    if (this.driver.failed !== null && this.#options.onError === undefined) throw error;
    if (this.driver.failed !== null || this.#snapshotCalls === 0) this.#report(error);
  }

  /** Takes a snapshot for a caller. */
  async snapshot(): Promise<number> {
    this.driver.requireOpen();
    this.#snapshotCalls++;
    return whileHeld(this.#options.clock, this.snapshots.take()).finally(() => this.#snapshotCalls--);
  }

  /** The snapshot of another member did not arrive, or was not stored. The machine asks for it again. */
  installFailed(error: unknown): void {
    if (this.driver.over === null && !isRoutine(error)) this.#report(error);
    this.snapshots.checkJournal();
  }

  /** An event has said why. The machine will ask for another one, but not without a pause. */
  async #snapshotNotTaken(): Promise<void> {
    await this.heartbeat();
    this.driver.command({ type: 'snapshotNotTaken' });
  }

  #refused({ id, reason, leader }: LogMachineOutput<Entry> & { type: 'refused' }): void {
    if (reason === 'overloaded') this.log.overloaded(id);
    else this.log.refused(id, () => refusedError(reason, leader));
  }

  #readLog({ reader, from, to, maxBytes }: LogMachineOutput<Entry> & { type: 'readLog' }): void {
    const { journal, group, decodeEntry } = this.#options;
    journal
      .read(group, from, to, { maxBytes })
      .then(async (records) => {
        // A checkpoint has just cut these off, and the machine hears of it in a moment: until then it would ask without end.
        if (records[0]?.index !== from) await this.heartbeat();
        this.driver.command({ type: 'logRead', reader, entries: records.map(decodeEntry) });
      })
      .catch((error: unknown) => this.driver.fail(error));
  }

  /** Resolves after the time from one heartbeat to the next, or as soon as the signal aborts; default when the node ends. */
  heartbeat(signal = this.#over.signal): Promise<void> {
    return pauseInBackground(this.#options.clock, this.#options.heartbeatIntervalMs, signal);
  }

  /** Stores the snapshot that was taken, with the log from `firstIndex` on behind it. */
  storeSnapshot(snapshot: Omit<StoredSnapshot, 'carry'>, firstIndex: number, carry: readonly Write[]): void {
    const { encode, group, events } = this.#options;
    this.snapshots.store({ ...snapshot, carry: encode(group, carry) }, ({ index }) => {
      this.driver.command({ type: 'compacted', index, firstIndex });
      tell(() => events.emit('snapshot', index));
    });
  }

  /** The checkpoint of another member is durable here: restores the state machine from it, then calls `installed`. */
  install(index: number, installed: () => void): void {
    const { journal, group, stateMachine, events } = this.#options;
    this.log.run(async () => {
      const { rest } = await openSnapshot(checkpointChunks(journal, group));
      await restoreFrom(stateMachine, rest);
      if (this.driver.over !== null) return;
      this.snapshots.installed(index);
      this.log.installed(index);
      tell(() => events.emit('installed', index));
      installed();
    });
  }

  /** Resolves when a linearizable read succeeded here. */
  ready(options?: ReadyOptions): Promise<void> {
    const { transport, clock, standing, electionTimeoutMs } = this.#options;
    const isMember = (): boolean => standing(electionTimeoutMs).isMember; // those that were removed can read for a while
    return untilReady(
      {
        id: transport.id,
        clock,
        takesPart: (call) => this.log.reads.read(call).then(isMember, () => false),
        pause: (signal) => this.heartbeat(signal),
        failed: () => this.driver.failed,
        requireOpen: () => this.driver.requireOpen(),
        problems: () => this.#problems(),
      },
      options,
    );
  }

  /** Changes the members. @throws what {@link checkChange} throws, and what {@link changeMembers} does */
  async changeMembers(change: MembershipRequest, options?: CallOptions): Promise<void> {
    checkCallOptions('changeMembers', options);
    const { requests } = this.requireOpen();
    const { clock, transport, callTimeoutMs: timeoutMs, standing } = this.#options;
    const node = {
      clock,
      timeoutMs,
      requests,
      voters: () => standing(timeoutMs).voters,
      silent: () => standing(timeoutMs).silent,
      problems: () => this.#problems(),
    };
    await changeMembers(node, checkChange(change, transport), options);
  }

  #problems(): MemberProblem[] {
    const { transport, machine, currentMembers, standing, stalledWriteMs, electionTimeoutMs } = this.#options;
    const { id } = transport;
    if (this.driver.failed !== null) return [failureProblem(id, this.driver.failed)];
    if (this.driver.over !== null) return [];
    const { diskSilentMs } = this.driver;
    return findProblems({
      ...standing(electionTimeoutMs),
      id,
      state: machine.state(),
      members: currentMembers(),
      diskSilentMs: diskSilentMs >= stalledWriteMs ? diskSilentMs : 0,
      transport: transport.status(),
    });
  }

  /** The status of the node, of what its machine does and how much waits there. A node that is over leads nobody. */
  status<Machine, Queues>(
    machine: Machine,
    queues: Queues,
  ): Machine & HostStatus & { readonly queues: Queues & CallQueues } {
    const findNow = (): MemberProblem[] => this.#problems();
    const readMetrics = (): LogNodeMetrics => this.#metrics();
    return {
      ...machine,
      ...(this.driver.over !== null && { role: 'follower' as const, leader: null, peers: [] }),
      ...this.driver.status,
      // Looked for when somebody asks: that takes longer than all the rest, and programs ask for who leads at each call.
      get problems() {
        return findNow();
      },
      get metrics() {
        return readMetrics();
      },
      appliedIndex: this.log.index,
      lastSnapshot: this.snapshots.last,
      snapshotFailure: this.snapshots.failure,
      limits: this.#limits,
      queues: { proposals: this.log.proposals.size, reads: this.log.reads.size, ...queues },
    };
  }

  #metrics(): LogNodeMetrics {
    const { proposals } = this.log;
    return {
      leaderChanges: this.leaderChanges,
      failedProposals: proposals.failed,
      proposalSeconds: proposals.seconds.status(),
      roundTripSeconds: this.#roundTrips.status(idsOf(this.#options.currentMembers())),
    };
  }

  #ended(reason: Error): void {
    this.#notices.flush();
    this.#over.abort();
    this.log.close(reason);
    this.snapshots.close(reason);
    this.addresses.close();
    this.#options.ended?.(reason);
  }
}
