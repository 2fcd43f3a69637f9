import { ClosedError, isQuorateError } from '../../../core/errors.ts';
import { inMicrotask } from '../../../core/microtask.ts';
import type { NodeId } from '../../../core/node-id.ts';
import type { DropReason } from '../../../core/transport.ts';
import { checkSignal, holdProcessUntil, Lifetime } from '../../../core/waiting/index.ts';
import { snapshotConflicts, extendHistory, type TermHistory } from '../../../host/consensus/history.ts';
import type { Position } from '../../../host/consensus/joining.ts';
import { Emitter, type NodeEmitter } from '../../../host/driver/emitter.ts';
import { callListeners } from '../../../host/driver/node-events.ts';
import { Forwarder } from '../../../host/forwarding/forwarder.ts';
import { finishAndClose } from '../../../host/log/graceful-stop.ts';
import { IdentityAnnouncer } from '../../../host/log/identity-announcer.ts';
import { silentSuccessorError, divergedError } from '../../../host/log/log-errors.ts';
import { LogHost } from '../../../host/log/log-host.ts';
import type { ProtocolMembers } from '../../../host/log/member-changes.ts';
import type { LogEndpointsOptions } from '../../../host/log/member-sources.ts';
import type { MembershipManager } from '../../../host/log/membership-manager.ts';
import type { ProtocolDiagnostics } from '../../../host/log/problems.ts';
import type { ReadyOptions } from '../../../host/log/ready.ts';
import type {
  ChangeMembersOptions,
  LogNodeEvents,
  MembershipRequest,
  ReplicatedLog,
} from '../../../host/log/replicated-log.ts';
import type { EndpointSource } from '../../../host/members/member-source.ts';
import { checkCallOptions, type CallOptions } from '../../../host/requests/call-options.ts';
import { CheckpointReader, IncomingSnapshot } from '../checkpoints.ts';
import type { LeaderLogOutput } from '../commands.ts';
import { highestKnownCommit } from '../commit-marker.ts';
import { memberIdsIn, membersIn } from '../configuration.ts';
import type { Configuration, Entry, Member } from '../entry.ts';
import { termAt } from '../log.ts';
import type { LeaderLogMachine } from '../machine.ts';
import type { LeaderLogMessage } from '../messages.ts';
import { snapshotHeader } from '../record-codec.ts';
import { currentConfiguration, type ConfigurationAt, type LeaderLogState, type SnapshotHeader } from '../state.ts';
import { startFailback } from './failback.ts';
import { createHostOptions, type Host, type HostOptions } from './host.ts';
import { LeadershipManager, type Leadership } from './leadership.ts';
import type { ResolvedNodeOptions } from './options.ts';
import { RemovalWatch } from './removal-watch.ts';
import { machineStatus, diagnosticsOf, type LeaderLogStatus } from './status.ts';

/** The events of a node, with the arguments of their listeners. */
export interface LeaderLogEvents<Role extends string = string> extends LogNodeEvents {
  /** The role or the term of this server changed. */
  role: [change: { readonly role: Role; readonly term: number; readonly leader: NodeId | null }];
  /** The leader changed, or no leader is known any more. */
  leader: [leader: NodeId | null, term: number];
  /** A membership change, or a step of one, was committed and applied here. */
  members: [members: Configuration];
  /** This server was removed, and can be closed. A server that was down at the time gets the event when it returns. */
  removed: [];
  /** The node accepts calls again, after it refused a proposal or a read as `overloaded`. */
  drained: [];
}

/** The protocol-specific parts of a node. The node does not inspect the protocol's own messages and outputs. */
export interface NodeProtocol {
  readonly machine: LeaderLogMachine<unknown, unknown, unknown, LeaderLogState>;
  readonly parse: (value: unknown) => unknown;
  /** Overrides the data that explains why the node makes no progress. For protocols without majority quorums. */
  readonly diagnostics?: () => Partial<ProtocolDiagnostics>;
  readonly canReach?: ProtocolMembers['canReach'];
  /** Overrides the divergence checks, for a protocol that can detect more cases of diverged logs. */
  readonly divergenceChecks?: HostOptions<unknown>['divergenceChecks'];
  readonly ignores?: HostOptions<unknown>['ignores'];
  /** Called when the node has closed or failed, possibly before its constructor has returned. */
  readonly ended?: () => void;
}

/** The base class of the Raft, Zab and primary-backup nodes: runs a {@link LeaderLogMachine} with real I/O. */
export abstract class LeaderLogNode<Result, Role extends string, Events extends LeaderLogEvents<Role>>
  extends Emitter<Events>
  implements ReplicatedLog<Result>
{
  /** `this`, cast so that the events common to all protocols can be emitted despite the generic `Events` type. */
  readonly #events = this as unknown as InstanceType<typeof Emitter<LeaderLogEvents>> & ReplicatedLog;
  readonly #options: ResolvedNodeOptions<Result>;
  readonly #state: LeaderLogState;
  readonly #host: Host<Result>;
  readonly #snapshotReader: CheckpointReader;
  /** The leader's snapshot, while it arrives chunk by chunk, and the term history in its header. */
  #incoming: IncomingSnapshot | null = null;
  #incomingHistory: TermHistory | undefined;
  /** The messages that the transport has dropped in this tick, at most one per member. */
  readonly #drops = new Map<NodeId, 'unreachable' | 'snapshotFailed'>();
  readonly #forwarder: Forwarder<Result>;
  readonly #announcer: IdentityAnnouncer;
  readonly #leaderships: LeadershipManager<Result>;
  readonly #diagnostics: ProtocolMembers['diagnostics'];
  readonly #removalWatch: RemovalWatch;
  /** Tracks a graceful stop. Once the node has closed, `driver.over` holds the reason. */
  readonly #lifetime = new Lifetime('the node');

  /** @internal */
  protected constructor(options: ResolvedNodeOptions<Result>, protocol: NodeProtocol) {
    super();
    const state = protocol.machine.state();
    this.#options = options;
    this.#state = state;
    this.#diagnostics = (silentMs) => ({
      ...diagnosticsOf(options.tuning.id, state, options.clock.now() - silentMs),
      ...protocol.diagnostics?.(),
    });
    this.#leaderships = this.#openLeaderships();
    this.#removalWatch = new RemovalWatch(options.tuning.id, state, () => {
      this.#forwarder.removed();
      callListeners(() => this.#events.emit('removed'));
    });
    const { voters } = currentConfiguration(state);
    this.#announcer = new IdentityAnnouncer({ id: options.tuning.id, channel: options.channel, state, voters });
    this.#snapshotReader = new CheckpointReader(options.journal, options.group);
    this.#forwarder = new Forwarder(options, {
      state,
      removal: this.#removalWatch,
      log: () => this.#host.requireOpen(),
      requireAccepting: () => {
        this.#requireAccepting();
        this.#leaderships.requireNoTenure();
      },
      isFull: () => state.refusedBytes > 0,
      drained: () => callListeners(() => this.#events.emit('drained')),
    });
    try {
      this.#host = this.#openHost(protocol);
      this.#forwarder.bindTo(this);
    } catch (error) {
      this.#forwarder.close(error);
      throw error;
    }
    this.#host.attachToCluster();
    startFailback(this, this.#host, options, state);
  }

  #openHost({ machine, parse, canReach, divergenceChecks, ignores, ended }: NodeProtocol): Host<Result> {
    return new LogHost({
      ...createHostOptions(this.#options, machine),
      parse: parse as HostOptions<Result>['parse'],
      ...(canReach && { canReach }),
      ...(divergenceChecks && { divergenceChecks }),
      ignores,
      diagnostics: this.#diagnostics,
      events: this.#events,
      prepare: (command) => this.#leaderships.prepare(command),
      deliver: (output) => this.#deliver(output),
      dropped: (to, message, reason) => this.#handleDropped(to, message, reason),
      overloaded: () => {
        this.#forwarder.blockedCallers.refused();
        this.#leaderships.overloaded();
      },
      applied: (entries) => this.#handleApplied(entries),
      ended: (reason) => {
        this.#handleClosed(reason);
        ended?.();
      },
    });
  }

  #openLeaderships(): LeadershipManager<Result> {
    return new LeadershipManager({
      state: this.#state,
      clock: this.#options.clock,
      requireAccepting: () => this.#requireAccepting(),
      propose: (update) => this.#host.log.propose(update),
      backOff: () => this.#host.heartbeat(),
      settle: async (signal) => {
        await Promise.resolve(); // lets the proposals of this tick reach the machine before the read
        await this.#host.log.reads.read({ signal });
        await this.#host.log.reached(this.#state.log.lastIndex, { signal });
      },
    });
  }

  /** @internal */
  protected get host(): Host<Result> {
    return this.#host;
  }

  /** The membership manager, which changes the members automatically, if any. @internal */
  get steward(): MembershipManager | null {
    return this.#host.membershipManager;
  }

  /** Sets the membership manager. @internal */
  set steward(manager: MembershipManager | null) {
    this.#host.membershipManager = manager;
  }

  /** Bootstraps a cluster with these voters, on a node that was opened without members and has no log. @internal */
  found(voters: readonly Member[]): void {
    this.#host.driver.command({ type: 'found', voters });
  }

  /** Handles a protocol-specific output. Returns false for any other output. @internal */
  protected deliverOwn?(output: { readonly type: string }): boolean;
  /** Called when the state machine has applied the log up to `position`. @internal */
  protected advanced?(position: Position): void;
  /** Called during a graceful stop, before the node closes. @internal */
  protected leaving?(signal: AbortSignal): Promise<void>;

  async ready(options?: ReadyOptions): Promise<void> {
    await this.#host.ready(options);
  }

  /** Returns the voters and learners as a source for other parts. It is known once it includes this node. */
  endpoints(options?: LogEndpointsOptions): EndpointSource {
    return this.#host.endpoints(options);
  }

  /**
   * Replicates a command, and resolves with the result from this node's state machine. Later changes to the bytes have
   * no effect. Call it on the leader, or on any member with `forwardProposals`, which also waits through an election.
   *
   * @throws With outcome `failed` (not applied): `overloaded` (see {@link drained}), `timeout` while the proposal waited
   * for a leader, `too-large`, `invalid-option`, `closed`; and any error from the state machine's `checkCommand`
   * @throws With outcome `failed`, without `forwardProposals`: `not-leader` (its `leader` names the leader, or is `null`),
   * `transferring` (leadership is being transferred), `replaced` (a new leader put another command in its place).
   * A removed member always refuses with `not-leader`
   * @throws With outcome `unknown` (may be applied): `timeout` (no decision within `callTimeoutMs`), `proposal-lost`
   * (this node has lost track of it), `connection-lost` (to the leader), `closed` and `node-failed` while the call waited
   * @throws The signal's reason: the command may still be applied
   */
  propose(command: Uint8Array, options?: CallOptions): Promise<Result> {
    return this.#forwarder.propose(command, options, false);
  }

  /**
   * Like {@link propose}, for sessions: a follower forwards the command even without `forwardProposals`. Only the leader
   * checks it, because the leader would wait for a command that was rejected here.
   *
   * @internal
   */
  proposeAnywhere(command: Uint8Array, options?: CallOptions): Promise<Result> {
    return this.#forwarder.propose(command, options, true);
  }

  /** Whether this node knows that it was removed. @internal */
  get isRemoved(): boolean {
    return this.#removalWatch.isRemoved;
  }

  /**
   * Resolves once this node's state machine reflects every command acknowledged before the call. Works on every member.
   * With `forwardProposals`, it waits through an election.
   *
   * @throws Safe to retry: `not-leader` (no leader is known, or this member was removed), `overloaded` (`maxPendingReads`
   * is reached), `timeout`, `closed`, `node-failed`
   * @throws The signal's reason
   */
  async read(options?: CallOptions): Promise<void> {
    checkCallOptions('read', options, 'signal', this.#options.reporter);
    await this.#forwarder.read(options);
  }

  /**
   * Waits until this node is the leader and has applied all earlier entries, then starts a turn as the primary. A
   * primary may run non-deterministic commands ahead of the log and replicate their effects. During the turn, `propose`
   * is refused with `leadership-open`, and other calls of `lead` wait.
   *
   * @throws `closed`, `node-failed`, and the signal's reason, which applies only until this resolves
   */
  async lead(options?: CallOptions): Promise<Leadership<Result>> {
    checkCallOptions('lead', options, 'signal', this.#options.reporter);
    return this.#leaderships.lead(options);
  }

  #requireAccepting(): void {
    this.#host.driver.requireOpen();
    if (this.#lifetime.isStopping) throw new ClosedError('the node');
  }

  /**
   * Resolves when a retry makes sense after the error `overloaded` from `propose` or `read`: the node has capacity, or
   * the leader has changed. Waiting callers are released a few at a time, in order. Other callers may use that capacity
   * first, so retry in a loop. After a refused read, it waits a millisecond, whether or not other reads have finished.
   */
  async drained(options: CallOptions = {}): Promise<void> {
    checkCallOptions('drained', options, 'signal', this.#options.reporter);
    this.#host.driver.requireOpen();
    await this.#forwarder.blockedCallers.wait(options);
  }

  /**
   * Changes the members, one change at a time. Call it on the leader, or on any member with `forwardProposals`. A new
   * server can also add itself, with the option `join`. A new voter gets the log as a learner, and votes once a round of
   * replication takes less than an election timeout. Changing one voter takes one step; more need joint consensus.
   *
   * @throws With outcome `failed` (not started): `not-leader`, `change-in-progress`, `transferring`, `invalid-change`
   * (the resulting members are invalid), `invalid-option`, `closed`
   * @throws `no-live-majority`, outcome `failed`: the voters that answer within an election timeout would not form a
   * majority during or after the change. `force` skips this check
   * @throws With outcome `unknown` (may still complete): `proposal-lost` when leadership was lost during the change,
   * `timeout` when a new voter did not answer for `callTimeoutMs`, `closed` and `node-failed` while the call waited
   * @throws The signal's reason, which cancels the change if it has not begun
   */
  async changeMembers(change: MembershipRequest, options?: ChangeMembersOptions): Promise<void> {
    await this.#host.changeMembers(change, options);
  }

  /**
   * Transfers leadership; call it on the leader. Proposals are refused meanwhile, for at most an election timeout.
   *
   * @param to - a voter; by default, the responding voter with the longest log
   * @returns the id of the new leader
   * @throws With outcome `failed`: `not-leader` (this server does not lead, or a server other than `to` was elected),
   * `no-successor` (`to` is not a voter or does not answer, or nobody answers), `transferring`, `closed`
   * @throws With outcome `unknown`: `transfer-timeout`, and `closed` and `node-failed` while the call waited
   * @throws The signal's reason
   */
  async transferLeadership(to: NodeId | null = null, options?: CallOptions): Promise<NodeId> {
    checkCallOptions('transferLeadership', options, 'signal', this.#options.reporter);
    this.#host.driver.requireOpen();
    const { role, transfer } = this.#state;
    const { clock, tuning } = this.#options;
    const isOtherVoter = to !== tuning.id && currentConfiguration(this.#state).voters.some(({ id }) => id === to);
    if (to !== null && isOtherVoter && role === 'leader' && transfer === null) {
      // Probe the successor before starting the transfer. A transfer blocks proposals, but the probe does not. It also
      // avoids sending TimeoutNow to a paused process, which would start a disruptive election when it resumes.
      const call = this.#host.probeLiveness((alive) => alive.includes(to), checkSignal(options?.signal));
      const alive = await holdProcessUntil(clock, call);
      if (!alive.includes(to) && this.#state.role === 'leader') throw silentSuccessorError(to);
    }
    return this.#transfer(to, options);
  }

  #transfer(to: NodeId | null, options?: CallOptions): Promise<NodeId> {
    const transfer = this.#host.requireOpen().requests.ask<NodeId>((id) => ({ type: 'transfer', id, to }), options);
    return holdProcessUntil(this.#options.clock, transfer);
  }

  /**
   * Forgets the current leader, so that this node grants votes at once. Call it when you know that the leader is gone,
   * to avoid waiting for an election timeout. Does nothing on the leader or with `leaseReads`.
   */
  forgetLeader(): void {
    this.#host.driver.command({ type: 'forgetLeader' });
  }

  status(): LeaderLogStatus<Role> {
    const state = this.#state;
    const { tuning, clock } = this.#options;
    return this.#host.status(
      { ...machineStatus(tuning.id, state, clock.now()), role: state.role as Role },
      {
        uncommittedBytes: state.backlogBytes,
        unstoredEntries: state.log.lastIndex - state.storedIndex,
        unappliedEntries: Math.max(0, state.commitIndex - this.#host.log.index),
        logBytes: state.log.bytes,
      },
    );
  }

  /**
   * Takes a snapshot of the state machine so that the log can be compacted, or waits for the snapshot in
   * progress. Resolves with the last index that the snapshot covers, once it is durable.
   *
   * @throws `closed`, `node-failed`
   */
  async snapshot(): Promise<number> {
    return this.#host.snapshot();
  }

  /**
   * Stops the node gracefully. A leader refuses new proposals, finishes pending ones and transfers leadership, so that
   * the others need not wait for an election timeout. Their reads and forwarded proposals wait for the new leader.
   * A follower finishes its forwarded proposals. Calls still pending
   * after two election timeouts reject with outcome `unknown`. A second call waits for the same stop; `close` cuts it
   * short.
   */
  async stop(): Promise<void> {
    return this.#lifetime.stop(() => this.#stop());
  }

  async #stop(): Promise<void> {
    if (this.#host.driver.over !== null) return;
    const { clock, tuning } = this.#options;
    await finishAndClose(this, { clock, electionTimeoutMs: tuning.electionTimeoutMs }, async (signal) => {
      const forwarded = this.#forwarder.finish(signal);
      // A follower waits for its forwarded proposals now. A leader transfers leadership first, because its proposals
      // were forwarded to the previous leader, which may never reply, and all writes would be blocked during that wait.
      if (forwarded !== undefined && this.#state.role !== 'leader') await forwarded;
      if (this.#state.role === 'leader') {
        await this.#handOver(signal);
        // Proposals that are still on their way here must be refused, so that their senders try the new leader.
        if (this.#forwarder.isForwardedTo && this.#state.leader !== tuning.id) await this.#host.heartbeat();
      }
      await this.leaving?.(signal);
      // The former leader's own proposals may have been refused during the transfer, and gone to its successor.
      const remaining = this.#forwarder.finish(signal);
      if (remaining !== undefined) await remaining;
    });
  }

  /**
   * Transfers leadership, if there is a successor, and waits until this node's proposals have been applied. Returns
   * early if the node closes.
   */
  async #handOver(signal: AbortSignal): Promise<void> {
    const host = this.#host;
    const rethrowUnexpected = (error: unknown): unknown => {
      if (!isQuorateError(error) && error !== signal.reason) throw error;
      return error;
    };
    await this.#awaitHeartbeatRound(signal);
    while (this.#state.role === 'leader' && host.driver.over === null && !signal.aborted) {
      const error = await this.transferLeadership(null, { signal }).then(() => null, rethrowUnexpected);
      if (isQuorateError(error, 'no-successor')) {
        // Without a responsive follower nothing more can commit, unless this node is a quorum by itself.
        if (!this.#diagnostics(0).isQuorum([this.#options.tuning.id])) return;
        break;
      }
      if (isQuorateError(error, 'transferring')) await host.heartbeat(); // another transfer is in progress
    }
    if (host.driver.over !== null) return; // a closed node applies nothing
    // Wait until the whole log is applied. `lastIndex` is read only after the transfer request, because by then the
    // machine has appended all proposals that were queued before it.
    await host.log.reached(this.#state.log.lastIndex, { signal }).catch(rethrowUnexpected);
  }

  /**
   * Waits for a heartbeat round, so that a member that has just stopped is not chosen as the successor. A read starts a
   * round at once. A lease read does not, so with `leaseReads` this waits one interval for the next heartbeat, and a
   * second interval for the replies.
   */
  async #awaitHeartbeatRound(signal: AbortSignal): Promise<void> {
    if (this.#options.tuning.leaseReads) {
      await this.#host.heartbeat();
      return this.#host.heartbeat();
    }
    const roundDone = new AbortController();
    const stopWaiting = (): void => roundDone.abort();
    this.read({ signal }).then(stopWaiting, stopWaiting);
    await this.#host.heartbeat(roundDone.signal);
  }

  /** Handles the error of a `failed` or `snapshotFailed` event that has no listener. @internal */
  unheard(error: unknown): void {
    this.#host.reportUnhandled(error);
  }

  async close(): Promise<void> {
    this.#host.driver.close();
  }

  /** Closes the node, for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#lifetime.dispose(this);
  }

  #handleClosed(reason: Error): void {
    this.#abandonSnapshot();
    this.#forwarder.close(reason);
    this.#leaderships.close(reason);
  }

  #deliver(output: LeaderLogOutput): void {
    switch (output.type) {
      case 'accepted':
        return this.#host.log.proposals.accepted(output.id, output.index, output.term);
      case 'configuration':
        this.#host.addresses.add(membersIn(output.configuration));
        this.#host.divergenceDetector.keep(memberIdsIn(output.configuration));
        return this.#pruneAddresses(this.#state.configurations); // Log truncation may have rolled back a configuration, so forget its members.
      case 'drained':
        return this.#forwarder.blockedCallers.drained();
      case 'transferred':
        return this.#host.log.requests.resolve(output.id, output.leader);
      case 'readable':
        this.#host.deliver(output);
        return this.#forwarder.blockedCallers.drained();
      case 'role':
        return this.#emitRole(output);
      case 'checkpoint':
        return this.#storeSnapshot(output);
      case 'readSnapshot':
        return this.#readSnapshot(output);
      case 'receiveSnapshot':
        return this.#receiveSnapshot(output);
      case 'abandonSnapshot':
        return this.#abandonSnapshot();
      case 'removed':
        return this.#removalWatch.emitOnce();
      default:
        if (this.deliverOwn?.(output) !== true) this.#host.deliver(output);
    }
  }

  #storeSnapshot(output: LeaderLogOutput & { type: 'checkpoint' }): void {
    const { index, term, configuration, firstIndex: first, carry } = output;
    const firstIndex = this.#host.snapshots.firstToKeep(index, first);
    // The header records where each term began, because compaction is about to remove that from the log.
    const history = (this.#state.history = this.#state.log.terms
      .filter((start) => start.index <= index)
      .map((start) => ({ index: start.index, term: String(start.term) }))
      .reduce(extendHistory, this.#state.history ?? []));
    const header = snapshotHeader.encode({ index, term, configuration, history });
    this.#host.storeSnapshot({ index, header, keepFrom: firstIndex }, firstIndex, carry);
  }

  /** Reads a chunk of the stored snapshot for a follower. */
  #readSnapshot({ to, index, offset, maxBytes }: LeaderLogOutput & { type: 'readSnapshot' }): void {
    this.#snapshotReader.read(index, offset, maxBytes).then(
      (chunk) => {
        const { data = null, done = false } = chunk ?? {};
        this.#host.driver.command({ type: 'snapshotRead', to, index, offset, data, done });
      },
      (error: unknown) => this.#host.driver.fail(error),
    );
  }

  /** Stores a chunk of the leader's snapshot. */
  #receiveSnapshot(output: LeaderLogOutput & { type: 'receiveSnapshot' }): void {
    const { journal, group, protocol } = this.#options;
    const { index, offset, data, done, configuration } = output;
    if (offset === 0) {
      this.#abandonSnapshot();
      this.#incoming = new IncomingSnapshot(journal, group, output, protocol, (header) => this.#checkHeader(header));
    }
    const incoming = this.#incoming!;
    incoming.add(data, done, () => {
      this.#host.driver.command({ type: 'snapshotReceived', index, offset: offset + data.length });
    });
    if (offset === 0) this.#installWhenStored(incoming, configuration);
  }

  /** Stops the node if the snapshot would replace a committed entry with another. */
  #checkHeader(header: SnapshotHeader): void {
    const state = this.#state;
    const index = highestKnownCommit(state);
    this.#incomingHistory = header.history;
    if (state.install === null || !snapshotConflicts(header, index, termAt(state.log, index)?.toString())) return;
    const error = divergedError(this.#options.tuning.id, state.install.from, index);
    this.#host.driver.fail(error);
    throw error;
  }

  #installWhenStored(incoming: IncomingSnapshot, configuration: Configuration): void {
    const { index } = incoming;
    incoming.stored.then(
      () => {
        this.#incoming = null;
        this.#state.history = this.#incomingHistory;
        this.#host.install(index, () => this.#handleInstalled(index, configuration));
      },
      (error: unknown) => {
        if (this.#incoming !== incoming) return; // the snapshot was abandoned, so the machine needs no report
        this.#incoming = null;
        this.#host.driver.command({ type: 'installFailed', index });
        this.#host.installFailed(error);
      },
    );
  }

  #abandonSnapshot(): void {
    this.#incoming?.abandon();
    this.#incoming = null;
  }

  /**
   * Tells the leader's machine that the transport has dropped entries or a snapshot chunk, so that it resends them
   * without waiting for a reply. Later heartbeats and replies repeat the content of dropped ones.
   */
  #handleDropped(to: NodeId, message: LeaderLogMessage, reason?: DropReason): void {
    const isAppend = message.type === 'appendEntries';
    if (isAppend && reason === 'too-large') this.#host.messageLimits.refused(to, message.entries);
    if (isAppend ? message.entries.length === 0 : message.type !== 'installSnapshot') return;
    if (this.#drops.size === 0) inMicrotask(() => this.#reportDrops());
    this.#drops.set(to, isAppend ? 'unreachable' : 'snapshotFailed');
  }

  #reportDrops(): void {
    for (const [peer, type] of this.#drops) {
      this.#host.messageLimits.submitLimits(peer); // the message may have been too large
      this.#host.driver.command({ type, peer });
    }
    this.#drops.clear();
  }

  #emitRole({ role, term, leader }: LeaderLogOutput & { type: 'role' }): void {
    this.#leaderships.roleChanged();
    this.#forwarder.roleChanged(role === 'leader' ? term : undefined);
    callListeners(() => this.#events.emit('role', { role, term, leader }));
    if (this.#host.updateLeader(leader)) callListeners(() => this.#events.emit('leader', leader, term));
  }

  #handleApplied(entries: readonly Entry[]): void {
    for (const { type, index, data } of entries) if (type === 'configuration') this.#membersApplied(index, data);
    this.advanced?.(entries.at(-1)!);
    this.#forwarder.blockedCallers.drained();
  }

  #membersApplied(index: number, configuration: Configuration): void {
    const later = this.#state.configurations.filter((item) => item.index > index);
    this.#pruneAddresses([{ configuration }, ...later]);
    callListeners(() => this.#events.emit('members', configuration));
    this.#removalWatch.applied(index, configuration, later);
    this.#announcer.votersChanged(configuration.voters);
  }

  /** Forgets the addresses of servers that are in none of these configurations, and so can no longer be members. */
  #pruneAddresses(configurations: readonly Pick<ConfigurationAt, 'configuration'>[]): void {
    this.#host.membersChanged(configurations.flatMap(({ configuration }) => memberIdsIn(configuration)));
  }

  #handleInstalled(index: number, configuration: Configuration): void {
    this.#forwarder.installed(index);
    this.advanced?.({ term: this.#state.install!.term, index });
    this.#host.driver.command({ type: 'installed', index });
    this.#host.addresses.add(membersIn(configuration));
    this.#membersApplied(index, configuration);
  }
}

/** Further methods inherited from `Emitter`. */
// eslint-disable-next-line @typescript-eslint/no-unused-vars -- as the class that it belongs to
export interface LeaderLogNode<Result, Role extends string, Events extends LeaderLogEvents<Role>> extends NodeEmitter {}
