import { ClosedError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { trySend, type DropReason } from '../../core/transport.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import { openInCluster } from '../../host/cluster/open.ts';
import { payloadBytes } from '../../host/consensus/entry-size.ts';
import { Emitter, type NodeEmitter } from '../../host/driver/emitter.ts';
import { requireJournalOwner } from '../../host/driver/group.ts';
import { idsOf, type Member } from '../../host/driver/members.ts';
import { callListeners } from '../../host/driver/node-events.ts';
import { Forwarder } from '../../host/forwarding/forwarder.ts';
import { commitRoleOf } from '../../host/log/commit-notices.ts';
import { finishAndClose } from '../../host/log/graceful-stop.ts';
import { IdentityAnnouncer } from '../../host/log/identity-announcer.ts';
import { divergedError } from '../../host/log/log-errors.ts';
import { LogHost } from '../../host/log/log-host.ts';
import type { LogEndpointsOptions } from '../../host/log/member-sources.ts';
import type { Membership } from '../../host/log/membership.ts';
import type { ReadyOptions } from '../../host/log/ready.ts';
import type {
  ChangeMembersOptions,
  LogNodeEvents,
  MembershipRequest,
  ReplicatedLog,
} from '../../host/log/replicated-log.ts';
import { roundNumber } from '../../host/log/round-trips.ts';
import type { AnyStateMachine } from '../../host/log/state-machine.ts';
import type { EndpointSource } from '../../host/members/member-source.ts';
import { checkCallOptions, type CallOptions } from '../../host/requests/call-options.ts';
import type { Ballot } from '../ballot.ts';
import { CheckpointTransfers } from './checkpoints.ts';
import type { MultiPaxosCommand, MultiPaxosOutput, MultiPaxosRole, SnapshotHeader } from './commands.ts';
import {
  createDivergenceChecks,
  recordApplied,
  findSnapshotConflict,
  LogSampler,
  createSenderChecks,
  takeCommitMarker,
} from './divergence-checks.ts';
import { entriesBytes, type LogEntry, type MultiPaxosRecord } from './entry.ts';
import { hasAppliedRemoval, leaderViewOf } from './forwarding-view.ts';
import { bootstrap, recover } from './journal.ts';
import { MultiPaxosMachine } from './machine.ts';
import { canReach } from './membership.ts';
import type { MultiPaxosMessage } from './messages.ts';
import { resolveNodeOptions, type MultiPaxosNodeOptions, type ResolvedNodeOptions } from './node-options.ts';
import { machineStatus, quorumsStatus, diagnosticsOf, type MultiPaxosNodeStatus } from './node-status.ts';
import { parseMultiPaxosMessage } from './parse.ts';
import { QuorumsGuard } from './quorums-guard.ts';
import { decodeEntry, encodeRecords, snapshotHeader } from './record-codec.ts';
import { currentMembership, type MultiPaxosState } from './state.ts';
import { lowestVoteNumberFrom } from './vote-log.ts';

/** The events of a {@link MultiPaxosNode}, with the arguments of their listeners. */
export interface MultiPaxosNodeEvents extends LogNodeEvents {
  /** The role of this node changed. */
  role: [change: { readonly role: MultiPaxosRole; readonly ballot: Ballot | null; readonly leader: NodeId | null }];
  /** The leader changed, or no leader is known any more. */
  leader: [leader: NodeId | null];
  /** The members have changed. */
  members: [members: Membership];
}

type Host<Result> = LogHost<
  MultiPaxosMessage,
  MultiPaxosCommand,
  MultiPaxosOutput,
  MultiPaxosRecord,
  MultiPaxosState,
  LogEntry,
  Result
>;

/**
 * One node of a replicated log on Multi-Paxos: runs a {@link MultiPaxosMachine} on a transport, a journal and a clock,
 * and drives a state machine. Made by {@link MultiPaxosNode.open}. With `forwardProposals`, any member takes any call,
 * and waits through an election. Without it, a follower serves reads, and refuses proposals with a
 * {@link NotLeaderError} that names the leader.
 *
 * A member that has lost an election starts its next one with a pre-vote, so it cannot hold up the others. Voters
 * ignore a candidate that is far behind.
 */
export class MultiPaxosNode<Result = unknown> extends Emitter<MultiPaxosNodeEvents> implements ReplicatedLog<Result> {
  readonly #options: ResolvedNodeOptions<Result>;
  readonly #state: MultiPaxosState;
  readonly #host: Host<Result>;
  readonly #transfers: CheckpointTransfers;
  readonly #announcer: IdentityAnnouncer;
  readonly #forwarder: Forwarder<Result>;
  /** Tracks a graceful stop. Once the node has closed, `driver.over` holds the reason. */
  readonly #lifetime = new Lifetime('the node');
  #isRemoved: boolean;
  /** After a refusal as `overloaded`: the index at which half of the leader's backlog is applied. */
  #drainedAtIndex = 0;

  /**
   * Recovers from the journal, restores the state machine, and starts the node. With an empty journal, a node listed in
   * `members` becomes an initial member, and takes part once the other members have recorded its journal's identity. A
   * node that returns without that journal stops with the event `failed` and the code `journal-lost`, unless
   * `rejoin` is set.
   *
   * @throws InvalidOptionError naming the option, the value and what is allowed
   * @throws DisjointQuorumsError when `quorums` returns quorums that do not intersect
   * @throws MalformedError when the journal holds records that Multi-Paxos did not write
   * @throws QuorateError with code `journal-mismatch` when another member or protocol wrote the journal, or it was
   * written with other `quorums`
   */
  static async open<Result>(
    options: MultiPaxosNodeOptions<Result, AnyStateMachine<Result>>,
  ): Promise<MultiPaxosNode<Result>> {
    return openInCluster(resolveNodeOptions(options), options, async (resolved) => {
      const { journal, group, paxos, stateMachine } = resolved;
      const guard = new QuorumsGuard(resolved);
      const state = await recover(journal, group, paxos, stateMachine, (record) => guard.replay(record));
      requireJournalOwner(state.identity, paxos.id);
      guard.start(state);
      await bootstrap(journal, group, state, resolved);
      return new MultiPaxosNode(resolved, state, guard);
    });
  }

  private constructor(options: ResolvedNodeOptions<Result>, state: MultiPaxosState, guard: QuorumsGuard) {
    super();
    this.#options = options;
    this.#state = state;
    const { voters } = currentMembership(state).data;
    this.#announcer = new IdentityAnnouncer({ id: options.paxos.id, channel: options.channel, state, voters });
    this.#transfers = new CheckpointTransfers(options, () => state.leader, {
      snapshotIndex: () => state.log.snapshotIndex,
      chunkSent: (to, data) => this.#host.problemWatch.links.dataSent(to, data),
    });
    this.#isRemoved = hasAppliedRemoval(state, options.paxos.id, state.lastApplied);
    let forwarder: Forwarder<Result> | undefined;
    try {
      this.#forwarder = forwarder = this.#openForwarder();
      this.#host = this.#openHost(guard);
      forwarder.bindTo(this);
    } catch (error) {
      this.#transfers.close();
      forwarder?.close(error);
      throw error;
    }
    this.#host.attachToCluster();
  }

  #openForwarder(): Forwarder<Result> {
    const { paxos } = this.#options;
    const tuning = { ...paxos, maxInflightBytes: 0, maxUncommittedBytes: paxos.maxOpenBytes };
    return new Forwarder(
      { ...this.#options, tuning },
      {
        state: leaderViewOf(this.#state, paxos.id),
        removal: this,
        ballotOf: (entry: LogEntry) => entry.ballot,
        log: () => this.#host.requireOpen(),
        requireAccepting: () => {
          this.#host.driver.requireOpen();
          if (this.#lifetime.isStopping) throw new ClosedError('the node');
        },
        isFull: () => this.#isFull(),
      },
    );
  }

  #isFull(): boolean {
    return this.#drainedAtIndex > 0 && this.#host.log.index < this.#drainedAtIndex;
  }

  /**
   * Creates the protocol-independent host, which performs the machine's I/O. Most options are callbacks through which
   * the host inspects Multi-Paxos messages and state.
   */
  #openHost(guard: QuorumsGuard): Host<Result> {
    const [options, state] = [this.#options, this.#state];
    const { paxos } = options;
    const sampler = new LogSampler({
      state,
      send: (to, message) => void trySend(options.channel, to, message),
      read: (number, onEntry) => this.#readVote(number, onEntry),
    });
    return new LogHost({
      ...options,
      ...paxos,
      machine: new MultiPaxosMachine(paxos, state),
      parse: parseMultiPaxosMessage,
      encode: (group, records) => encodeRecords(group, guard.markRecords(records)),
      decodeEntry,
      maxProposedBytes: paxos.maxOpenBytes,
      bytesOf: payloadBytes,
      termOf: ({ ballot }) => (ballot.proposer === paxos.id ? ballot.round : null),
      roundsOf: {
        asked: (message) => (message.type === 'accept' ? roundNumber(message.ballot.round, message.round) : 0),
        answered: (message) => (message.type === 'accepted' ? roundNumber(message.ballot.round, message.round) : 0),
      },
      commitRoleOf: (message) => (message.type === 'accept' ? commitRoleOf(message) : null),
      dataOf: (message) => (message.type === 'accept' ? { bytes: entriesBytes(message.entries) } : null),
      startsTransfer: (message) => message.type === 'truncated',
      takeCommitMarker: () => takeCommitMarker(state),
      applied: (entries) => {
        recordApplied(state, entries);
        this.#handleAdvanced();
      },
      overloaded: () => this.#handleOverloaded(),
      divergenceChecks: createDivergenceChecks(state),
      senders: createSenderChecks(state, guard),
      received: (from, message) => sampler.received(from, message),
      peerChanged: () => sampler.sendAgain(),
      currentMembers: () => membersOf(currentMembership(state).data),
      membership: () => currentMembership(state).data,
      canReach: (target, alive) => canReach(paxos, currentMembership(state).data, target, alive),
      diagnostics: (silentMs) =>
        diagnosticsOf(paxos, state, options.clock.now() - silentMs, (id) => this.#transfers.fetchOf(id)),
      isNew: () => state.hasCommands === false,
      isSending: () => this.#transfers.isSending(),
      events: this,
      deliver: (output) => this.#deliver(output),
      dropped: (to, message, reason) => this.#handleDropped(to, message, reason),
      ended: (reason) => {
        this.#transfers.close();
        this.#forwarder.close(reason);
      },
    });
  }

  async ready(options?: ReadyOptions): Promise<void> {
    await this.#host.ready(options);
  }

  /** Returns the voters and learners as a source for other parts. It is known once it includes this node. */
  endpoints(options?: LogEndpointsOptions): EndpointSource {
    return this.#host.endpoints(options);
  }

  /**
   * Replicates a command, and resolves with the result from this node's state machine. You may change the command's
   * bytes after the call. Call it on the leader, or on any member with `forwardProposals`, which also waits through an
   * election.
   *
   * @throws With outcome `failed` (not applied): `overloaded` (see {@link drained}), `timeout` while the proposal waited
   * for a leader, `too-large`, `invalid-option`, `closed`; and any error from the state machine's `checkCommand`
   * @throws With outcome `failed`, without `forwardProposals`: `not-leader` (its `leader` names the leader, or is `null`),
   * `replaced` (a new leader put another command in its place).
   * A removed member always refuses with `not-leader`
   * @throws With outcome `unknown` (may be applied): `timeout` (no decision within `callTimeoutMs`), `proposal-lost`
   * (this node has lost track of it), `connection-lost` (to the leader), `closed` and `node-failed` while the call waited
   * @throws The signal's reason when the signal aborts; the command may still be applied
   */
  propose(command: Uint8Array, options?: CallOptions): Promise<Result> {
    return this.#forwarder.propose(command, options, false);
  }

  /** Like {@link propose}, for sessions: a follower forwards the command even without `forwardProposals`. @internal */
  proposeAnywhere(command: Uint8Array, options?: CallOptions): Promise<Result> {
    return this.#forwarder.propose(command, options, true);
  }

  /** Whether this node knows that it was removed. @internal */
  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /**
   * Resolves once this node's state machine reflects every command acknowledged before the call. Works on every member.
   * With `forwardProposals`, it waits through an election.
   *
   * @throws Safe to retry: `not-leader` (no leader is known, or this member was removed), `overloaded` (`maxPendingReads`
   * is reached), `timeout`, `closed`, `node-failed`
   * @throws The signal's reason when the signal aborts
   */
  async read(options?: CallOptions): Promise<void> {
    checkCallOptions('read', options, 'signal', this.#options.reporter);
    await this.#forwarder.read(options);
  }

  /**
   * Resolves when a retry makes sense after the error `overloaded` from `propose` or `read`: the leader has applied half
   * of its backlog, or has changed. Waiting callers are released a few at a time, in order. Other callers may use that
   * capacity first, so retry in a loop.
   */
  async drained(options: CallOptions = {}): Promise<void> {
    checkCallOptions('drained', options, 'signal', this.#options.reporter);
    this.#host.driver.requireOpen();
    await this.#forwarder.blockedCallers.wait(options);
  }

  /**
   * Changes the members from any set to any other, one change at a time. Call it on the leader, or on any member with
   * `forwardProposals`. A new server can also add itself, with the option `join`. A new voter gets the log as a learner,
   * and votes once it has caught up. Proposals made during the change wait for a round trip or two.
   *
   * @throws With outcome `failed` (not started): `not-leader`, `change-in-progress`, `invalid-change` (the resulting
   * members are invalid), `invalid-option`, `closed`
   * @throws `no-live-majority`, outcome `failed`: the voters that answer within an election timeout would not form a
   * majority during or after the change. `force` skips this check
   * @throws With outcome `unknown` (may still complete): `proposal-lost` when leadership was lost during the change,
   * `timeout` when a new voter did not answer for `callTimeoutMs`, `closed` and `node-failed` while the call waited
   * @throws The signal's reason when the signal aborts. Aborting cancels the change if it has not begun
   */
  async changeMembers(change: MembershipRequest, options?: ChangeMembersOptions): Promise<void> {
    await this.#host.changeMembers(change, options);
  }

  status(): MultiPaxosNodeStatus {
    const state = this.#state;
    const { paxos, clock } = this.#options;
    const status = { ...machineStatus(paxos.id, state, clock.now()), ...quorumsStatus(paxos, state) };
    return this.#host.status(status, {
      openBytes: state.openBytes,
      unappliedEntries: state.chosenIndex - this.#host.log.index,
      logBytes: state.log.bytes,
    });
  }

  /**
   * Takes a snapshot of the state machine so that the log can be compacted, or waits for the snapshot in
   * progress. Resolves with the last index that the snapshot covers, once it is durable.
   *
   * @throws `closed` when the node is closed, `node-failed` when it has failed
   */
  async snapshot(): Promise<number> {
    return this.#host.snapshot();
  }

  /**
   * Stops the node gracefully: refuses new proposals, finishes the pending and the forwarded ones, and closes. A leader
   * does not hand over, so the others elect a new one after an election timeout. Calls still pending after two election
   * timeouts reject. A second call waits for the same stop; `close` cuts it short.
   */
  async stop(): Promise<void> {
    return this.#lifetime.stop(() => this.#stop());
  }

  async #stop(): Promise<void> {
    const host = this.#host;
    if (host.driver.over !== null) return;
    const { clock, paxos } = this.#options;
    await finishAndClose(this, { clock, electionTimeoutMs: paxos.electionTimeoutMs }, async (signal) => {
      // Proposals that are still on their way here must be refused, so that their senders wait for the next leader.
      if (this.#state.leader === paxos.id && this.#state.peers.length > 0 && this.#forwarder.isForwardedTo)
        await host.heartbeat();
      while (host.log.proposals.open > 0 && host.driver.over === null && !signal.aborted) await host.heartbeat();
    });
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

  #deliver(output: MultiPaxosOutput): void {
    switch (output.type) {
      case 'accepted':
        return this.#host.log.proposals.accepted(output.id, output.index, output.ballot.round);
      case 'membership':
        return this.#useMembership(output.membership);
      case 'checkpoint':
        return this.#storeSnapshot(output);
      case 'fetchCheckpoint':
        return this.#fetchCheckpoint(output);
      case 'role':
        return this.#emitRole(output);
      default:
        return this.#host.deliver(output);
    }
  }

  #handleOverloaded(): void {
    const { role, acceptedIndex } = this.#state;
    const { index } = this.#host.log;
    if (role === 'leader' && !this.#isFull()) this.#drainedAtIndex = Math.ceil((index + acceptedIndex) / 2);
    this.#forwarder.blockedCallers.refused();
  }

  /** Called when entries were applied, or a snapshot was installed. */
  #handleAdvanced(): void {
    const wasRemoved = this.#isRemoved;
    this.#isRemoved = hasAppliedRemoval(this.#state, this.#options.paxos.id, this.#host.log.index);
    if (this.#isRemoved && !wasRemoved) this.#forwarder.removed();
    this.#forwarder.blockedCallers.drained();
  }

  /** Reads a vote from the journal and passes its entry to `onEntry`, unless the node has closed (`driver.over`). */
  #readVote(number: number, onEntry: (entry: LogEntry) => void): void {
    const { journal, group } = this.#options;
    journal
      .read(group, number, number)
      .then(([record]) => record !== undefined && this.#host.driver.over === null && onEntry(decodeEntry(record)))
      .catch((error: unknown) => this.#host.driver.fail(error));
  }

  /**
   * Tells the machine of a dropped message, so that it resends without waiting for a timeout. The message may have been
   * too large, so the machine also gets the peer's size limit.
   */
  #handleDropped(peer: NodeId, message: MultiPaxosMessage, reason: DropReason): void {
    if (message.type !== 'promised' && (message.type !== 'accept' || message.entries.length === 0)) return;
    const entries = message.type === 'accept' ? message.entries : message.votes.map(({ entry }) => entry);
    if (reason === 'too-large') this.#host.messageLimits.refused(peer, entries);
    this.#host.messageLimits.submitLimits(peer);
    if (message.type === 'accept') this.#host.driver.command({ type: 'unreachable', peer });
  }

  /** Passes a new membership to the address list, the divergence detector and the listeners. */
  #useMembership(membership: Membership): void {
    const members = membersOf(membership);
    this.#host.addresses.add(members);
    this.#host.membersChanged(idsOf(members));
    this.#host.divergenceDetector.keep(idsOf(members));
    this.#announcer.votersChanged(membership.voters);
    callListeners(() => this.emit('members', membership));
  }

  /** Stores a snapshot as a checkpoint. If commands are large, keeps fewer of the entries that the snapshot covers. */
  #storeSnapshot(output: MultiPaxosOutput & { type: 'checkpoint' }): void {
    const { index, membership, firstIndex: first } = output.header;
    const firstIndex = this.#host.snapshots.firstToKeep(index, first);
    const keepFrom = lowestVoteNumberFrom(this.#state.log, firstIndex);
    const history = this.#state.history?.filter((start) => start.index <= index) ?? [];
    const header = snapshotHeader.encode({ index, firstIndex, voteCount: keepFrom - 1, membership, history });
    this.#host.storeSnapshot({ index, header, keepFrom }, firstIndex, output.carry);
  }

  #fetchCheckpoint(output: MultiPaxosOutput & { type: 'fetchCheckpoint' }): void {
    const { driver } = this.#host;
    const check = (header: SnapshotHeader): void => {
      const index = findSnapshotConflict(this.#state, header);
      if (index > 0) driver.fail(divergedError(this.#options.paxos.id, output.from, index));
      driver.requireOpen();
    };
    // A new leader may still have the entries, and send them during the download.
    const isNeeded = (): boolean => this.#state.chosenIndex < output.index;
    this.#transfers.fetch(output, check, isNeeded).then(
      ({ index, membership, history }) => {
        this.#host.install(index, () => {
          this.#state.history = history;
          this.#forwarder.installed(index);
          driver.command({ type: 'installed', index, membership });
          this.#handleAdvanced();
        });
      },
      (error: unknown) => {
        driver.command({ type: 'installFailed' });
        this.#host.installFailed(error);
      },
    );
  }

  #emitRole({ role, ballot, leader }: MultiPaxosOutput & { type: 'role' }): void {
    this.#drainedAtIndex = 0;
    this.#forwarder.roleChanged(role === 'leader' ? ballot?.round : undefined);
    callListeners(() => this.emit('role', { role, ballot, leader }));
    if (this.#host.updateLeader(leader)) callListeners(() => this.emit('leader', leader));
  }
}

function membersOf({ voters, learners }: Membership): Member[] {
  return [...voters, ...learners];
}

/** Further methods inherited from `Emitter`. */
// eslint-disable-next-line @typescript-eslint/no-unused-vars -- must match the type parameter of the class
export interface MultiPaxosNode<Result = unknown> extends NodeEmitter {}
