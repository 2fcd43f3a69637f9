import { checkBytes, copyBytes } from '../../core/bytes.ts';
import { InvalidOptionError, isQuorateError, QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { checkSignal, sleep, unlessAborted, waitAtMost } from '../../core/waiting/index.ts';
import { Lifetime } from '../../core/waiting/lifetime.ts';
import { pendingCheckpoint } from '../../host/driver/checkpoint.ts';
import { Emitter } from '../../host/driver/emitter.ts';
import { nodeFailedError, callListeners, emitFailure } from '../../host/driver/node-events.ts';
import { proposalLostError, tooLargeEntryError } from '../../host/log/log-errors.ts';
import { failureProblem } from '../../host/log/problems.ts';
import { NotReadyError, READY_TIMEOUT_MS, type ReadyOptions } from '../../host/log/ready.ts';
import type { ChangeMembersOptions, MembershipRequest } from '../../host/log/replicated-log.ts';
import { copiedChunks, hasSnapshots, restoreFrom, takeSnapshot } from '../../host/log/snapshot-contract.ts';
import type { AnyStateMachine, StateMachine } from '../../host/log/state-machine.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import type { LostRange } from './messages.ts';
import { KEYS, resolveNodeOptions, type PrimaryBackupNodeOptions, type Settings } from './node-options.ts';
import { AppliedPosition, type SessionPositions } from './node-positions.ts';
import { PrimaryBackupNode, type PrimaryBackupEvents, type PrimaryBackupStatus, type PromoteOptions } from './node.ts';

/** Options of an {@link AsyncPrimaryBackupNode}. */
export type AsyncPrimaryBackupNodeOptions<Result = unknown, Machine = StateMachine<Result>> = Omit<
  PrimaryBackupNodeOptions<Result, Machine>,
  'acks' | 'forwardProposals'
>;

/** The events of an {@link AsyncPrimaryBackupNode}, with the arguments of their listeners. */
export interface AsyncPrimaryBackupEvents extends PrimaryBackupEvents {
  /**
   * This member was the primary, and the new primary does not have the entries in the given range. Right after this
   * event, the state machine is rolled back to its state before those entries. Without a listener, the loss is reported
   * with the code `writes-lost`.
   */
  lost: [range: LostRange];
}

/** The inner node's events that are re-emitted unchanged. */
const FORWARDED_EVENTS = [
  'role',
  'leader',
  'members',
  'removed',
  'drained',
  'snapshot',
  'installed',
  'inSync',
  'promoted',
] as const;

/**
 * A member of a cluster with asynchronous primary-backup replication. The primary acknowledges a command as soon as the
 * command is on its own disk. **A failover loses the commands that the successor lacks**: usually those of the last
 * round trip, and never more than `maxUncommittedBytes`, since only a backup that is in sync takes over. So this is not
 * a `ReplicatedLog`, and has no linearizable reads. Made by {@link AsyncPrimaryBackupNode.open}.
 *
 * A primary that is partitioned from both its backups and the store keeps acknowledging commands for `maxLagMs` plus up
 * to three election timeouts.
 *
 * A former asynchronous primary emits `lost` no matter how often it crashes, and may emit it again after a restart. It
 * cannot do so if it has lost its disk, or if neither its log nor the record has the end of its epoch. After a restart,
 * `to` is the end of its log, so it can include entries that were never acknowledged.
 */
export class AsyncPrimaryBackupNode<Result = unknown>
  extends Emitter<AsyncPrimaryBackupEvents>
  implements AsyncDisposable
{
  readonly #options: PrimaryBackupNodeOptions<Result, AnyStateMachine<Result>>;
  readonly #settings: Settings<Result>;
  readonly #position = new AppliedPosition();
  /** A snapshot of the state machine before the first command. */
  readonly #initialSnapshot: readonly Uint8Array[];
  #node!: PrimaryBackupNode<Result>;
  /** Set while the inner node is being restarted for a rollback. */
  #rollback: Promise<void> | null = null;
  /** Counts rollbacks, so that a call can detect one that interrupted it. */
  #rollbackCount = 0;
  #failure: Error | null = null;
  readonly #lifetime = new Lifetime('the node');

  /**
   * Opens a member, as `PrimaryBackupNode.open` does. Keeps a snapshot of the initial state machine, for rollbacks.
   *
   * @throws whatever `PrimaryBackupNode.open` throws
   */
  static async open<Result>(
    options: AsyncPrimaryBackupNodeOptions<Result, AnyStateMachine<Result>>,
  ): Promise<AsyncPrimaryBackupNode<Result>> {
    checkOptionKeys('AsyncPrimaryBackupNode.open', options, KEYS);
    const nodeOptions = { ...options, acks: 0, forwardProposals: false };
    const settings = resolveNodeOptions(nodeOptions);
    const { stateMachine } = settings;
    if (!hasSnapshots(stateMachine))
      throw new InvalidOptionError(
        'stateMachine',
        stateMachine,
        'an object with snapshot and restore, which roll back lost commands',
      );
    const initialSnapshot: Uint8Array[] = [];
    for await (const chunk of copiedChunks(takeSnapshot(stateMachine))) initialSnapshot.push(chunk);
    const node = new AsyncPrimaryBackupNode(nodeOptions, settings, initialSnapshot);
    await node.#start(settings);
    return node;
  }

  private constructor(
    options: PrimaryBackupNodeOptions<Result, AnyStateMachine<Result>>,
    settings: Settings<Result>,
    initialSnapshot: readonly Uint8Array[],
  ) {
    super();
    this.#options = options;
    this.#settings = settings;
    this.#initialSnapshot = initialSnapshot;
  }

  /**
   * Opens the inner node and forwards its events. An error event without a listener goes to `node.unheard`, the default
   * handling.
   */
  async #start(settings: Settings<Result>): Promise<void> {
    const report = settings.reporter.failures(`a task of the log ${settings.group} failed`);
    const node = await PrimaryBackupNode.start(settings, {
      position: this.#position,
      lost: (range) => callListeners(() => this.emit('lost', range) || report(writesLostError(range))),
      rewind: () => void (this.#rollback = this.#rollBack(settings).finally(() => (this.#rollback = null))),
    });
    for (const event of FORWARDED_EVENTS) node.on(event, (...values: unknown[]) => this.emit(event, ...(values as [])));
    node.on('failed', (error) => this.emit('failed', error) || node.unheard(error));
    node.on('snapshotFailed', (error) => this.emit('snapshotFailed', error) || node.unheard(error));
    node.on('tooLarge', (entry) => this.emit('tooLarge', entry) || report(tooLargeEntryError(entry)));
    this.#node = node;
    if (this.#lifetime.isClosed) await node.close();
  }

  /**
   * Rolls back applied entries that a failover lost, by restarting the inner node. The restart rebuilds the state
   * machine from the snapshot and the journal, and neither contains the lost entries.
   */
  async #rollBack({ journal, group, stateMachine, onError }: Settings<Result>): Promise<void> {
    try {
      this.#rollbackCount++;
      this.#position.restored(null);
      await this.#node.close();
      await pendingCheckpoint(journal, group);
      await journal.append([]); // wait for the closed node's pending writes
      if ((await journal.readCheckpoint(group, 0, 1)) === null)
        await restoreFrom(stateMachine, copiedChunks(this.#initialSnapshot));
      if (!this.#lifetime.isClosed) await this.#start(resolveNodeOptions(this.#options));
    } catch (error) {
      if (this.#lifetime.isClosed) return;
      this.#failure = nodeFailedError(error);
      emitFailure(error, () => this.emit('failed', error), onError, this.#settings);
    }
  }

  /**
   * Runs a call on the inner node, after any rollback in progress.
   * @param onInterrupted - called if a rollback closes the node during the call; by default, retries the call
   */
  async #call<Value>(
    options: CallOptions | undefined,
    call: (node: PrimaryBackupNode<Result>) => Promise<Value>,
    onInterrupted = (): Promise<Value> => this.#call(options, call),
  ): Promise<Value> {
    if (this.#rollback !== null) await unlessAborted(this.#rollback, checkSignal(options?.signal));
    if (this.#failure !== null) throw this.#failure;
    const rollbacksBefore = this.#rollbackCount;
    try {
      return await call(this.#node);
    } catch (error) {
      if (this.#rollbackCount === rollbacksBefore || this.#lifetime.isClosed || !isQuorateError(error, 'closed'))
        throw error;
      return onInterrupted();
    }
  }

  /**
   * Resolves once this member knows a primary, has all entries that the primary committed, and holds no lost entries.
   *
   * @throws QuorateError with code `not-ready`, whose message says why the member is not ready, or `closed`
   */
  async ready(options: ReadyOptions = {}): Promise<void> {
    const { timeoutMs = READY_TIMEOUT_MS, signal } = options;
    const { clock, tuning } = this.#settings;
    const startedAt = clock.now();
    const isReady = async (node: PrimaryBackupNode<Result>, remainingMs: number): Promise<boolean> => {
      await node.ready({ ...options, timeoutMs: remainingMs });
      if (!node.isAhead) return true;
      await sleep(clock, tuning.heartbeatIntervalMs, signal);
      return false;
    };
    for (let remainingMs = timeoutMs; ; remainingMs = Math.max(0, startedAt + timeoutMs - clock.now())) {
      const rolledBack = this.#rollback?.then(() => true);
      if (rolledBack === undefined) {
        const attempt = (node: PrimaryBackupNode<Result>): Promise<boolean> => isReady(node, remainingMs);
        if (await this.#call(options, attempt, async () => false)) return;
      } else if (!(await waitAtMost({ clock, timeoutMs: remainingMs, signal }, rolledBack))) {
        throw rollingBackError(tuning.id, timeoutMs);
      }
    }
  }

  /**
   * Applies a command, and resolves with its result once it is on the local disk. Call it on the primary.
   *
   * @throws the same errors as `propose` of a `RaftNode`. The code is also `overloaded` if the backups would fall more
   * than `maxUncommittedBytes` behind.
   */
  async propose(command: Uint8Array, options?: CallOptions): Promise<Result> {
    // The inner node copies the command at once, but a call waits for a rollback first.
    const bytes = this.#rollback === null ? command : copyBytes(checkBytes('command', command));
    return await this.#call(
      options,
      (node) => node.propose(bytes, options),
      () => Promise.reject(proposalLostError()),
    );
  }

  /** Resolves when the node can accept proposals again, after an `overloaded` error. */
  async drained(options?: CallOptions): Promise<void> {
    return this.#call(options, (node) => node.drained(options));
  }

  /** Like {@link PrimaryBackupNode.promote}. Commands that this backup lacks are lost. */
  async promote(options?: PromoteOptions): Promise<number> {
    return this.#call(options, (node) => node.promote(options));
  }

  /**
   * Hands over to an in-sync backup once that backup has the whole log, so nothing is lost. Call it on the primary.
   * Resolves with the new leader.
   */
  async transferLeadership(to: NodeId | null = null, options?: CallOptions): Promise<NodeId> {
    return this.#call(options, (node) => node.transferLeadership(to, options));
  }

  /** Like {@link PrimaryBackupNode.changeMembers}. */
  async changeMembers(change: MembershipRequest, options?: ChangeMembersOptions): Promise<void> {
    return this.#call(options, (node) => node.changeMembers(change, options));
  }

  /**
   * Takes a snapshot. Resolves with its index once the in-sync members have the log up to that index, and the snapshot
   * is durable.
   */
  async snapshot(): Promise<number> {
    return this.#call(undefined, (node) => node.snapshot());
  }

  /**
   * This member's log positions, for session tokens: `new SessionReplica(node.positions())`. A session that saw writes
   * lost in a failover gets the error `session-lost`.
   *
   * @param shard - the name of this log in session tokens; needed if a session uses several logs
   */
  positions(shard = 'state'): SessionPositions {
    return this.#position.of(shard, () => this.#node.waitForRunningApply());
  }

  /** Returns this member's status. On the primary, a failover could lose the entries applied beyond `commitIndex`. */
  status(): PrimaryBackupStatus {
    const [status, failed] = [this.#node.status(), this.#failure];
    return failed === null ? status : { ...status, failed, problems: [failureProblem(status.id, failed)] };
  }

  /** Closes the node gracefully: a primary hands over first, so that nothing is lost. */
  stop(): Promise<void> {
    return this.#lifetime.stop(async () => {
      await this.#rollback;
      await this.#node.stop();
      await this.close();
    });
  }

  /** Closes the node at once. Closing twice is harmless. */
  async close(): Promise<void> {
    await this.#lifetime.close(() => this.#node.close().then(() => this.#rollback));
  }

  /** Closes the node, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#lifetime.dispose(this);
  }
}

function rollingBackError(member: NodeId, timeoutMs: number): NotReadyError {
  const message = 'it is restoring its state machine, to drop commands that a failover lost';
  const problem = { member, reason: 'no-leader', message, remedy: 'wait until that is done' } as const;
  return new NotReadyError(`${member} is not ready after ${timeoutMs} ms`, [problem]);
}

function writesLostError({ epoch, from, to }: LostRange): QuorateError {
  const detail = `a failover lost the entries ${from} to ${to} of epoch ${epoch}, which may have been acknowledged`;
  return new QuorateError('writes-lost', `${detail}; to prevent such losses, use PrimaryBackupNode`);
}
