import { checkBytes, copyBytes } from '../../core/bytes.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Report } from '../../core/report.ts';
import { trySend } from '../../core/transport.ts';
import { linkAbort, sleepInBackground, holdProcessUntil, Lifetime } from '../../core/waiting/index.ts';
import { ChannelDriver } from '../driver/channel-driver.ts';
import { maxPayloadBytes } from '../driver/group.ts';
import { MemberAddresses } from '../driver/member-addresses.ts';
import { idsOf } from '../driver/members.ts';
import { isExpectedError, callListeners, throwFailure } from '../driver/node-events.ts';
import type { EndpointSource } from '../members/member-source.ts';
import { Sources } from '../members/sources.ts';
import { checkCallOptions } from '../requests/call-options.ts';
import { AppliedLog, type AnyEntry } from './applied-log.ts';
import { ClusterGate } from './cluster-gate.ts';
import { CommitNotices } from './commit-notices.ts';
import { DivergenceDetector } from './divergence-detector.ts';
import { watchIgnoredMembers } from './ignored-members.ts';
import { InstallBackoff } from './install-backoff.ts';
import { LivenessProbe } from './liveness-probe.ts';
import {
  divergedError,
  journalLostError,
  lostChangeError,
  NotLeaderError,
  refusedError,
  tooLargeEntryError,
} from './log-errors.ts';
import type { LogHostOptions } from './log-host-options.ts';
import type { LogMachineCommand, LogMachineOutput } from './log-machine.ts';
import { storeLastCommit, storeWrites } from './log-writes.ts';
import { MemberChanges } from './member-changes.ts';
import { openMemberSource, type LogEndpointsOptions } from './member-sources.ts';
import type { MembershipManager } from './membership-manager.ts';
import { checkChange } from './membership.ts';
import { MessageLimits } from './message-limits.ts';
import { notifyNodeFailure } from './node-failure.ts';
import { internalsOf } from './node-internals.ts';
import { isOnlyVoter, waitForOpenToReturn } from './only-voter.ts';
import { ProblemWatch } from './problem-watch.ts';
import { failureProblem, type AdmissionState, type MemberProblem } from './problems.ts';
import { waitUntilReady, type ReadyOptions } from './ready.ts';
import type {
  ChangeMembersOptions,
  LogLimits,
  LogNodeMetrics,
  LogNodeStatus,
  MembershipRequest,
} from './replicated-log.ts';
import { RoundTrips } from './round-trips.ts';
import { wrapperOf, type ProposingNode } from './snapshot-contract.ts';
import { SnapshotTaking, type StoredSnapshot } from './snapshot-taking.ts';

/** The fields of the status that come from the host, not from the machine. */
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

/** The state fields that the host reads from the machine of any protocol. */
interface LogState extends AdmissionState {
  readonly lastApplied: number;
  readonly round: number;
  readonly log: { readonly snapshotIndex: number };
}

/**
 * Runs the machine of a replicated log for its node, independently of the protocol. Applies committed entries, settles
 * calls, takes snapshots, reads the log from the journal, and gives the members' addresses to the transport.
 */
export class LogHost<Message, Command, Output, Write, State extends LogState, Entry extends AnyEntry, Result> {
  /** Feeds the machine and performs its effects. `driver.over` is the reason why it closed, or `null` while open. */
  readonly driver: ChannelDriver<Message, Command | LogMachineCommand<Entry>, Output, Write, State>;
  readonly log: AppliedLog<Command, Entry, Result>;
  readonly snapshots: SnapshotTaking;
  readonly addresses: MemberAddresses;
  /** Detects members whose logs have lost or contradict committed entries. */
  readonly divergenceDetector: DivergenceDetector<Message>;
  readonly messageLimits: MessageLimits;
  readonly problemWatch: ProblemWatch;
  /** The manager that changes the members automatically, if any. */
  membershipManager: MembershipManager | null = null;
  #leader: NodeId | null = null;
  #leaderChanges = 0;
  readonly #roundTrips: RoundTrips<Message>;
  readonly #livenessProbe: LivenessProbe<Message>;
  readonly #changes: MemberChanges;
  readonly #commitNotices: CommitNotices<Message>;
  readonly #options: LogHostOptions<Message, Command, Output, Write, State, Entry, Result>;
  readonly #firstCommand: Uint8Array | null;
  readonly #sources = new Sources();
  readonly #lifetime = new Lifetime('the node');
  readonly #limits: LogLimits;
  readonly #report: Report;
  readonly #installBackoff: InstallBackoff;
  readonly #checkMemberList: () => void;
  readonly #clusterGate: ClusterGate<Message>;
  /** The number of pending `snapshot` calls. Their callers receive any error, so it is not reported separately. */
  #snapshotCalls = 0;

  /** @throws any error of the transport; the node is then closed */
  constructor(options: LogHostOptions<Message, Command, Output, Write, State, Entry, Result>) {
    const { machine, group, channel, transport, stateMachine, events } = options;
    const state = machine.state();
    this.#options = options;
    this.#report = options.reporter.failures(`a task of the log ${group} failed`);
    this.problemWatch = new ProblemWatch(options, this.#report);
    this.#installBackoff = new InstallBackoff(options);
    this.#checkMemberList = watchIgnoredMembers(options);
    this.#clusterGate = new ClusterGate(options, this.#report, (encoded) =>
      this.driver.command({ type: 'noteCluster', note: encoded }),
    );
    Object.assign(internalsOf(events), { clusterId: this.#clusterGate.id, snapshotAtOnce: () => this.snapshot(true) });
    wrapperOf(stateMachine)?.attach(events as typeof events & ProposingNode, options.reporter);
    this.#limits = { reads: options.maxPendingReads, proposedBytes: options.maxProposedBytes };
    this.messageLimits = new MessageLimits(options, (limit) => this.driver.command(limit));
    this.log = new AppliedLog<Command, Entry, Result>({
      ...options,
      appliedIndex: state.lastApplied,
      maxCommandBytes: maxPayloadBytes(channel),
      takenByAll: () => this.messageLimits.largestCommand(),
      smallestMessage: () => this.messageLimits.describe(),
      replaced: (bytes) => this.messageLimits.replaced(bytes),
      submit: (command) => this.driver.command(options.prepare?.(command) ?? command),
      applied: (entries, bytes) => {
        options.applied?.(entries);
        this.#clusterGate.id.tryFinalize();
        this.snapshots.applied(bytes);
      },
      failed: (error) => this.driver.fail(error),
    });
    const firstCommand = stateMachine.firstCommand?.();
    if (firstCommand !== undefined) this.log.checkCommand(checkBytes('what firstCommand returned', firstCommand));
    this.#firstCommand = firstCommand === undefined ? null : copyBytes(firstCommand);
    this.snapshots = this.#openSnapshots();
    const { clock, commitRoleOf: roleOf } = options;
    this.#roundTrips = new RoundTrips(clock, options.roundsOf);
    const triggerHeartbeat = (signal: AbortSignal): void => void this.log.reads.read({ signal }).catch(() => undefined);
    this.#livenessProbe = new LivenessProbe({ ...options, triggerHeartbeat });
    this.#changes = this.#openChanges();
    this.divergenceDetector = this.#openDivergenceDetector();
    const send = (to: NodeId, notice: Message): void => void trySend(channel, to, this.#clusterGate.stamp(to, notice));
    this.#commitNotices = new CommitNotices({ clock, roleOf, send });
    this.driver = new ChannelDriver({
      ...options,
      startsAfter: isOnlyVoter(transport.id, options.diagnostics(0)) ? waitForOpenToReturn() : undefined,
      gate: this.#clusterGate,
      ignores: (from, message) =>
        options.ignores?.(from, message) === true ||
        (options.startsTransfer(message) && this.#installBackoff.isWaiting),
      holds: (to, message) => this.#commitNotices.tryDelay(to, message),
      sent: (to, message) => this.#onSent(to, message),
      received: (from, message) => this.#onReceived(from, message),
      store: (writes, stored) => this.#clusterGate.id.watch(storeWrites(options, writes, stored)),
      peerChanged: () => this.#onPeerChanged(),
      ended: (reason) => this.#onClosed(reason),
      failed: (error) => callListeners(() => events.emit('failed', error) || this.reportUnhandled(error)),
    });
    this.addresses = new MemberAddresses(transport);
    try {
      this.addresses.add(options.currentMembers());
      this.#offerFirstCommand();
      // Elect a sole voter now, so that the first call does not fail with `not-leader`.
      this.driver.command({ type: 'leadIfAlone' });
    } catch (error) {
      this.driver.close(); // The constructor throws, so the caller cannot close the node itself.
      throw error;
    }
  }

  /** Starts to answer other servers' membership requests, and to join. Call it once the node's `status` works. */
  attachToCluster(): void {
    const { clusterLink, events, machine } = this.#options;
    clusterLink?.attach({
      node: events,
      isBootstrapping: () => !machine.state().admitted,
      confirmLeadership: (signal) => this.requireOpen().reads.read({ signal }),
      change: (request, options) => this.#changes.change(request, options),
      ready: (options) => this.#waitUntilReady(options),
    });
  }

  #openSnapshots(): SnapshotTaking {
    const { machine, events, currentMembers, transport } = this.#options;
    return new SnapshotTaking({
      ...this.#options,
      appliedIndex: () => this.log.snapshotIndex,
      snapshotIndex: () => machine.state().log.snapshotIndex,
      isOver: () => this.driver.over !== null,
      run: (job) => this.log.run(job),
      isDiskLow: () => internalsOf(this.#options.events).diskGuard?.isLow() === true,
      hasBacklog: () => this.log.hasBacklog,
      oldestNeeded: (members) => this.problemWatch.oldestNeeded(members),
      memberRank() {
        const members = currentMembers();
        return members.filter(({ id }) => id < transport.id).length / Math.max(1, members.length);
      },
      submit: (index) => this.driver.command({ type: 'snapshot', index }),
      failed: (error) => callListeners(() => events.emit('snapshotFailed', error) || this.reportUnhandled(error)),
      fail: (error) => this.driver.fail(error),
    });
  }

  #openChanges(): MemberChanges {
    return new MemberChanges({
      ...this.#options,
      leader: () => this.#options.machine.state().leader,
      problems: () => this.#problems(),
      probeLiveness: (isEnough, signal) => this.probeLiveness(isEnough, signal),
      submit: (change, signal) => this.requireOpen().requests.change(change, { signal }),
    });
  }

  #openDivergenceDetector(): DivergenceDetector<Message> {
    const { divergenceChecks, machine, currentMembers, transport } = this.#options;
    return new DivergenceDetector({
      divergenceChecks,
      state: machine.state(),
      isMember: (id) => idsOf(currentMembers()).includes(id),
      reverted: ({ message, remedy }) => this.#report(new QuorateError('journal-reverted', `${message}; ${remedy}`)),
      diverged: (leader, index) => this.driver.fail(divergedError(transport.id, leader, index)),
    });
  }

  #onPeerChanged(): void {
    this.#checkMemberList();
    this.#options.peerChanged?.();
  }

  #onSent(to: NodeId, message: Message): void {
    this.#roundTrips.sent(to, message);
    this.#livenessProbe.sent(message);
    this.divergenceDetector.sent(message);
    const data = this.#options.dataOf(message);
    if (data !== null) this.problemWatch.links.dataSent(to, data);
    if (this.#options.roundsOf.asked(message) > 0) this.problemWatch.links.heartbeatSent(to);
  }

  #onReceived(from: NodeId, message: Message): void {
    this.#roundTrips.received(from, message);
    this.#livenessProbe.received(from, message);
    this.divergenceDetector.received(from, message);
    if (this.#options.roundsOf.answered(message) > 0) {
      this.problemWatch.links.heartbeatAnswered(from);
      this.problemWatch.heartbeatAnswered();
      this.messageLimits.forgetOldRefusals();
    }
    this.#options.received?.(from, message);
  }

  /**
   * Passes the state machine's `firstCommand` to the protocol, which proposes it as the first command of a new log.
   */
  #offerFirstCommand(): void {
    if (this.#firstCommand !== null && this.#options.isNew())
      this.driver.command({ type: 'firstCommand', data: this.#firstCommand });
  }

  /** Returns the applied log. @throws ClosedError once the node has closed or failed */
  requireOpen(): AppliedLog<Command, Entry, Result> {
    this.driver.requireOpen();
    return this.log;
  }

  /** Handles the machine outputs that all protocols share. */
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
      case 'refused': {
        const { id, reason, leader } = output;
        return reason === 'overloaded'
          ? this.log.overloaded(id)
          : this.log.refused(id, () => refusedError(reason, leader));
      }
      case 'readLog':
        return this.#readLog(output);
      case 'tooLarge':
        return this.#onTooLarge(output);
      case 'snapshotNeeded':
        return void this.snapshots.take().catch(() => this.#onSnapshotFailed());
      case 'denied':
        return this.#onDenied(output.by);
    }
  }

  /** Stops the node, because the member `by` remembers a different journal for it: the original journal is lost. */
  #onDenied(by: NodeId): void {
    const { transport, currentMembers, isNew } = this.#options;
    this.driver.fail(journalLostError(transport.id, by, currentMembers().length === 1 && !isNew()));
  }

  #onTooLarge({ peer: member, index }: LogMachineOutput<Entry> & { type: 'tooLarge' }): void {
    const error = tooLargeEntryError({ member, index });
    callListeners(() => this.#options.events.emit('tooLarge', { member, index }) || this.#report(error));
  }

  /**
   * Handles the error of a `failed` or `snapshotFailed` event that has no listener. A snapshot failure is reported only
   * if no caller of `snapshot` receives it.
   */
  reportUnhandled(error: unknown): void {
    const { failed } = this.driver;
    if (failed !== null && failed.cause === error) throwFailure(error, this.#options.onError, this.#options);
    else if (failed !== null || this.#snapshotCalls === 0) this.#report(error);
  }

  /** Records the leader. Returns whether it changed. */
  updateLeader(leader: NodeId | null): boolean {
    if (leader === this.#leader) return false;
    this.#leader = leader;
    if (leader !== null) this.#leaderChanges++;
    this.#options.clusterLink?.leaderChanged(leader);
    return true;
  }

  /** Takes a snapshot for a caller. An urgent one waits for no member that catches up. */
  async snapshot(isUrgent = false): Promise<number> {
    this.driver.requireOpen();
    this.#snapshotCalls++;
    const pause = (): Promise<void> => this.heartbeat().then(() => this.driver.requireOpen());
    const taken = isUrgent ? this.snapshots.take() : this.snapshots.takeForCaller(pause);
    return holdProcessUntil(this.#options.clock, taken).finally(() => this.#snapshotCalls--);
  }

  /** Handles a failure to receive or store another member's snapshot. The machine requests the snapshot again. */
  installFailed(error: unknown): void {
    if (this.driver.over === null && !isExpectedError(error)) {
      this.#report(error);
      this.#installBackoff.failed();
    }
    this.snapshots.installFailed();
  }

  /** Lets the machine request another snapshot after one heartbeat interval. The failure has already been reported. */
  async #onSnapshotFailed(): Promise<void> {
    await this.heartbeat();
    this.driver.command({ type: 'snapshotNotTaken' });
  }

  #readLog({ reader, from, to, maxBytes }: LogMachineOutput<Entry> & { type: 'readLog' }): void {
    const { journal, group, decodeEntry } = this.#options;
    journal
      .read(group, from, to, { maxBytes })
      .then(async (records) => {
        // The entries are missing because the log was just compacted. Wait before replying, or the machine would retry
        // the read in a busy loop until it is notified of the compaction.
        if (records[0]?.index !== from) await this.heartbeat();
        // Stop at a gap, which a custom journal may leave: the codecs would renumber the entries after it.
        const gap = records.findIndex(({ index }, i) => index !== records[0]!.index + i);
        const entries = (gap < 0 ? records : records.slice(0, gap)).map(decodeEntry);
        this.driver.command({ type: 'logRead', reader, entries });
      })
      .catch((error: unknown) => this.driver.fail(error));
  }

  /**
   * Resolves after one heartbeat interval, or as soon as the signal aborts. The default signal aborts when the node
   * closes.
   */
  heartbeat(signal = this.#lifetime.signal): Promise<void> {
    return sleepInBackground(this.#options.clock, this.#options.heartbeatIntervalMs, signal);
  }

  /** Stores the snapshot that was taken. The records in `carry` and the entries from `firstIndex` on are kept. */
  storeSnapshot(snapshot: Omit<StoredSnapshot, 'carry'>, firstIndex: number, carry: readonly Write[]): void {
    const { encode, group, events } = this.#options;
    this.snapshots.store({ ...snapshot, carry: encode(group, carry) }, ({ index }) => {
      this.driver.command({ type: 'compacted', index, firstIndex });
      callListeners(() => events.emit('snapshot', index));
    });
  }

  /** Restores the state machine from another member's snapshot, which is now durable, and then calls `installed`. */
  install(index: number, installed: () => void): void {
    this.snapshots.install(index, () => {
      // Reset the divergence detector: the snapshot may cover a member's removal and re-addition.
      this.divergenceDetector.keep([]);
      this.#installBackoff.installed();
      this.log.installed(index);
      callListeners(() => this.#options.events.emit('installed', index));
      installed();
    });
  }

  /**
   * Resolves when a linearizable read succeeded here.
   *
   * @throws NotReadyError, ClosedError, and the reason of the signal
   */
  ready(options?: ReadyOptions): Promise<void> {
    return this.#options.clusterLink?.ready(options) ?? this.#waitUntilReady(options);
  }

  #waitUntilReady(options?: ReadyOptions): Promise<void> {
    const { diagnostics, electionTimeoutMs } = this.#options;
    // A successful read is not enough, because a removed member can still read for a while.
    const isMember = (): boolean =>
      diagnostics(electionTimeoutMs).isMember && this.membershipManager?.hasRole() !== false;
    return waitUntilReady(this.#options, options, {
      driver: this.driver,
      probe: (signal) => this.log.reads.read({ signal }).then(isMember, () => false),
      pause: (signal) => this.heartbeat(signal),
      problems: () => this.#problems(),
    });
  }

  endpoints(options?: LogEndpointsOptions): EndpointSource {
    return openMemberSource(this.#sources, this.#options, options);
  }

  /** Called after each membership change, with the servers that are members or may become members again. */
  membersChanged(kept: readonly NodeId[]): void {
    this.addresses.keep(kept);
    this.#sources.changed();
  }

  async changeMembers(request: MembershipRequest, options?: ChangeMembersOptions): Promise<void> {
    const { clusterLink, forwardProposals, reporter, transport, clock } = this.#options;
    this.driver.requireOpen();
    checkCallOptions('changeMembers', options, 'signal force', reporter);
    if (forwardProposals !== true || clusterLink === undefined) return this.#changes.change(request, options);
    try {
      await holdProcessUntil(clock, clusterLink.changeMembers(checkChange(request, transport), options));
    } catch (error) {
      // Previous release: a leader on 1.1.0 does not answer, so its callers must still be able to go there themselves.
      const isUnanswered = isQuorateError(error, 'timeout') && error.outcome === 'failed';
      const leader = this.#leader === transport.id ? null : this.#leader;
      throw isUnanswered && leader !== null ? new NotLeaderError(leader, { cause: error }) : error;
    }
  }

  /**
   * Leaders: returns this node and the members that answer a new heartbeat. Waits until `isEnough` returns true, but at
   * most for an election timeout.
   *
   * @throws ClosedError, or the signal's reason
   */
  async probeLiveness(isEnough: (alive: readonly NodeId[]) => boolean, signal?: AbortSignal): Promise<NodeId[]> {
    const { id } = this.#options.transport;
    const controller = new AbortController();
    const unlink = linkAbort(controller, [signal, this.#lifetime.signal]);
    const others = await this.#livenessProbe
      .run((alive) => isEnough([id, ...alive]), controller.signal)
      .finally(unlink);
    signal?.throwIfAborted();
    this.driver.requireOpen();
    return [id, ...others];
  }

  #problems(): MemberProblem[] {
    const { id } = this.#options.transport;
    if (this.driver.failed !== null) return [failureProblem(id, this.driver.failed)];
    if (this.driver.over !== null) return [];
    const problems = this.problemWatch.find(this.driver.diskSilentMs);
    const explained = this.membershipManager?.explain(problems) ?? problems;
    const added = internalsOf(this.#options.events).findProblems?.() ?? [];
    return [...this.#clusterGate.problems, ...explained, ...this.divergenceDetector.problems, ...added];
  }

  /** Combines the status of machine, queues and host. A node that has stopped shows as a follower. */
  status<Machine, Queues>(
    machine: Machine,
    queues: Queues,
  ): Machine & HostStatus & { readonly queues: Queues & CallQueues } {
    const readProblems = (): MemberProblem[] => this.#problems();
    const readMetrics = (): LogNodeMetrics => this.#metrics();
    return {
      ...machine,
      ...(this.driver.over !== null && { role: 'follower' as const, leader: null, peers: [] }),
      ...this.driver.status,
      // A getter, since finding problems is slow, and programs read the status at each call to find the leader.
      get problems() {
        return readProblems();
      },
      get metrics() {
        return readMetrics();
      },
      appliedIndex: this.log.index,
      lastSnapshot: this.snapshots.last,
      snapshotFailure: this.snapshots.failure,
      limits: { ...this.#limits },
      queues: { proposals: this.log.proposals.size, reads: this.log.reads.size, ...queues },
    };
  }

  #metrics(): LogNodeMetrics {
    const { proposals } = this.log;
    return {
      leaderChanges: this.#leaderChanges,
      failedProposals: proposals.failed,
      proposalSeconds: proposals.seconds.status(),
      roundTripSeconds: this.#roundTrips.status(idsOf(this.#options.currentMembers())),
    };
  }

  #onClosed(reason: Error): void {
    void storeLastCommit(this.#options);
    this.#commitNotices.flush();
    void this.#lifetime.close();
    this.log.close(reason);
    this.snapshots.close(reason);
    this.addresses.close();
    this.#sources.close();
    void this.#options.clusterLink?.close();
    this.#options.ended?.(reason);
    if (this.driver.failed !== null) notifyNodeFailure(this.#options.events);
  }
}
