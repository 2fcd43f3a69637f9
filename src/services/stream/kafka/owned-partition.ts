/**
 * Runs a consumer's work on one partition that Kafka has assigned to it, and commits its offsets under a fencing token.
 */
import { isTemporary } from '../../../core/error-meaning.ts';
import { ClosedError, QuorateError } from '../../../core/errors.ts';
import { asInterruption } from '../../../core/interruption.ts';
import { KeyedMutex, linkAbort, retryForever, retryTemporary, WakeablePause } from '../../../core/waiting/index.ts';
import type { RetryOptions } from '../../../core/waiting/index.ts';
import { unavailableError, throttleReports } from '../../../engines/client/errors.ts';
import type { Assignment, GroupMember } from '../engine.ts';
import type { KafkaCommit } from './commits.ts';
import { findKafkaError } from './errors.ts';
import type { PartitionReader } from './reader.ts';

/** The part of a group member that a {@link OwnedPartition} uses. */
export interface PartitionOwner {
  /** A name that identifies the group and the stream. */
  readonly name: string;
  readonly member: GroupMember;
  readonly reader: PartitionReader;
  readonly retryOptions: RetryOptions;
  /** How many times the member has joined the group. */
  readonly joins: number;
  readonly isRebalancing: boolean;
  /** Whether partitions may be worked on now. */
  readonly isWorking: boolean;
  /** Gives up all of the member's partitions if its Kafka session may have expired. */
  checkSession(): void;
  /** Reports and counts a failure of the work on a partition. */
  reportFailure(partition: number, error: unknown): void;
  readCommits(): Promise<readonly KafkaCommit[]>;
  commit(partition: number, state: KafkaCommit): Promise<void>;
}

/**
 * A partition while it is assigned to this member. The member's `run` callback restarts after each rebalance, pause,
 * seek and failure. Each commit also stores `isCopy` (the offset mirrors a position in the consumer's database) and
 * `note` (metadata for the next owner).
 */
export class OwnedPartition {
  readonly #owner: PartitionOwner;
  readonly #partition: number;
  readonly #lossController = new AbortController();
  readonly #wakeUp: WakeablePause;
  readonly #writes = new KeyedMutex<null>('writes of a group');
  #releasing = new AbortController();
  #running: Promise<unknown> = Promise.resolve();
  #state: KafkaCommit | undefined;
  /** The value of `joins` when the stored fencing token was last verified not to exceed ours. */
  #checkedJoin = -1;

  constructor(owner: PartitionOwner, partition: number) {
    this.#owner = owner;
    this.#partition = partition;
    this.#wakeUp = new WakeablePause(owner.retryOptions.clock);
    void this.#runLoop();
  }

  get isLost(): boolean {
    return this.#lossController.signal.aborted;
  }

  /** Asks the current run to drain, and resolves when it has ended. */
  release(): Promise<unknown> {
    this.#releasing.abort(asInterruption(new ClosedError(`partition ${this.#partition} of this consumer`)));
    return this.#running;
  }

  /** Signals that work may resume. */
  wake(): void {
    this.#wakeUp.wake();
  }

  /** Gives up ownership, because another member may now own the partition. */
  lose(reason: string): void {
    if (this.isLost) return;
    const problem = `partition ${this.#partition} of ${this.#owner.name} is no longer held`;
    this.#lossController.abort(asInterruption(new QuorateError('not-held', `${problem}: ${reason}`)));
    this.#owner.reader.forget(this.#partition);
  }

  async seek(seek: NonNullable<Assignment['seek']>): Promise<void> {
    await this.#write((state) => ({ ...state, seek, offset: seek.offset }));
    void this.release();
  }

  async #runLoop(): Promise<void> {
    const { signal } = this.#lossController;
    const { retryOptions, member } = this.#owner;
    const work = (): Promise<void> => (this.#owner.isWorking ? this.#run() : this.#wakeUp.wait(Infinity, signal));
    const onFailure = (error: unknown): void => this.#owner.reportFailure(this.#partition, error);
    try {
      while (!signal.aborted) await retryForever({ ...retryOptions, signal }, work, onFailure);
    } catch (error) {
      // A dependency of the run was closed. The next heartbeat creates a new `OwnedPartition`.
      if (!signal.aborted) member.report(error);
      this.lose('processing it failed');
    }
  }

  async #run(): Promise<void> {
    const { signal } = this.#lossController;
    const [partition, { member, reader }] = [this.#partition, this.#owner];
    const releasing = (this.#releasing = new AbortController());
    const unlink = linkAbort(releasing, [signal]);
    try {
      const { offset, isCopy = false, note, seek, token } = await this.#write((state) => state);
      if (releasing.signal.aborted) return;
      const running = member.run({
        ...{ partition, offset, isCopy, note, seek, signal, token: BigInt(token), releasing: releasing.signal },
        requireValid: () => this.#requireValid(),
        commit: async (offset, isCopy = false, _finishedAhead, note) =>
          void (await this.#write((state) => (state.seek === seek ? { ...state, offset, isCopy, note } : state))),
        read: (from, readSignal) => this.#withRetries(readSignal, () => reader.read(partition, from, readSignal)),
      });
      this.#running = Promise.allSettled([running]);
      await running;
    } finally {
      unlink();
    }
  }

  #requireValid(): void {
    this.#owner.checkSession();
    this.#lossController.signal.throwIfAborted();
  }

  /** Updates and commits the partition's state. A state without an offset stays local, since Kafka cannot store it. */
  #write(change: (state: KafkaCommit) => KafkaCommit): Promise<KafkaCommit> {
    const { signal } = this.#lossController;
    const attempt = async (): Promise<KafkaCommit> => {
      this.#requireValid();
      while (this.#checkedJoin !== this.#owner.joins) await this.#claim();
      const state = change(this.#state!);
      if (state.offset !== null) await this.#commit(state);
      return (this.#state = state);
    };
    return this.#writes.run(null, signal, () => this.#withRetries(signal, attempt));
  }

  /**
   * Acquires or rechecks the fencing token. The wall clock keeps tokens increasing when the stored token is lost:
   * offsets expire, and Kafka's tools overwrite their metadata.
   */
  async #claim(): Promise<void> {
    const { joins, retryOptions, member } = this.#owner;
    const commits = await this.#owner.readCommits();
    const stored = commits[this.#partition]!;
    const isNewGroup = commits.every(({ offset }) => offset === null);
    const starts = isNewGroup && member.starts !== undefined ? [...member.starts.values()] : stored.starts;
    this.#state ??= {
      ...stored,
      starts,
      token: Math.max(stored.token + 1, Math.floor(retryOptions.clock.wall() * 1000)),
    };
    if (stored.token > this.#state.token) this.lose('another consumer has owned it in the meantime');
    this.#requireValid();
    this.#checkedJoin = joins;
  }

  async #commit(state: KafkaCommit): Promise<void> {
    const owner = this.#owner;
    const { joins } = owner;
    try {
      await owner.commit(this.#partition, state);
    } catch (error) {
      if (findKafkaError(error, /^(ILLEGAL_GENERATION|UNKNOWN_MEMBER_ID)/) === undefined) throw error;
      if (!owner.isRebalancing && owner.joins === joins) this.lose('the group has a new generation');
      this.#requireValid();
      throw unavailableError('Kafka', 'the group is rebalancing', { cause: error });
    }
  }

  /** Retries through an outage, and reports it if it persists. A rebalance does not count as an outage. */
  #withRetries<Result>(signal: AbortSignal, attempt: () => Promise<Result>): Promise<Result> {
    const { retryOptions, member } = this.#owner;
    const report = throttleReports(retryOptions.clock, member.report);
    return retryTemporary({ ...retryOptions, signal }, attempt, (error) => {
      if (isTemporary(error) && !this.#owner.isRebalancing) report(error);
      return isTemporary(error);
    });
  }
}
