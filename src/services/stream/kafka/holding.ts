import { isTemporary } from '../../../base/core/error-meaning.js';
import { ClosedError, QuorateError } from '../../../base/core/errors.js';
import { KeyTurns, linkAbort, retryForever, retryTemporary, WakeablePause } from '../../../base/waiting/index.js';
import type { RetryOptions } from '../../../base/waiting/index.js';
import { unavailableError, whenLasting } from '../../../io/client/errors.js';
import type { Assignment, GroupMember } from '../engine.js';
import type { PartitionReader } from './direct-reader.js';
import { findKafkaError } from './errors.js';
import type { Mark } from './marks.js';

/** The part of a group member that a {@link Holding} uses. */
export interface Holder {
  /** A name that identifies the group and the stream. */
  readonly name: string;
  readonly member: GroupMember;
  readonly reader: PartitionReader;
  readonly retrying: RetryOptions;
  /** How many times the member has joined the group. */
  readonly joins: number;
  readonly isRebalancing: boolean;
  /** Whether partitions may be worked on now. */
  readonly isWorking: boolean;
  /** Gives up all of the member's partitions if its Kafka session may have expired. */
  checkSession(): void;
  /** Reports and counts a failure of the work on a partition. */
  failed(partition: number, error: unknown): void;
  marks(): Promise<readonly Mark[]>;
  commit(partition: number, mark: Mark): Promise<void>;
}

/** A partition while it is assigned to this member. A new run starts after each rebalance, pause, seek and failure. */
export class Holding {
  readonly #holder: Holder;
  readonly #partition: number;
  readonly #over = new AbortController();
  readonly #changed: WakeablePause;
  readonly #writes = new KeyTurns<null>('writes of a group');
  #releasing = new AbortController();
  #running: Promise<unknown> = Promise.resolve();
  #mark: Mark | undefined;
  /** The value of `joins` when the stored fencing token was last verified not to exceed ours. */
  #checkedJoin = -1;

  constructor(holder: Holder, partition: number) {
    this.#holder = holder;
    this.#partition = partition;
    this.#changed = new WakeablePause(holder.retrying.clock);
    void this.#hold();
  }

  get isOver(): boolean {
    return this.#over.signal.aborted;
  }

  /** Asks the current run to drain, and resolves when it has ended. */
  release(): Promise<unknown> {
    this.#releasing.abort(new ClosedError(`partition ${this.#partition} of this consumer`));
    return this.#running;
  }

  /** Signals that work may resume. */
  wake(): void {
    this.#changed.wake();
  }

  /** Gives up ownership, because another member may now own the partition. */
  lose(why: string): void {
    if (this.isOver) return;
    const what = `partition ${this.#partition} of ${this.#holder.name} is no longer held`;
    this.#over.abort(new QuorateError('not-held', `${what}: ${why}`));
    this.#holder.reader.forget(this.#partition);
  }

  async seek(seek: NonNullable<Assignment['seek']>): Promise<void> {
    await this.#write((mark) => ({ ...mark, seek, offset: seek.offset }));
    void this.release();
  }

  async #hold(): Promise<void> {
    const { signal } = this.#over;
    const { retrying, member } = this.#holder;
    const work = (): Promise<void> => (this.#holder.isWorking ? this.#run() : this.#changed.wait(Infinity, signal));
    const failed = (error: unknown): void => this.#holder.failed(this.#partition, error);
    try {
      while (!signal.aborted) await retryForever({ ...retrying, signal }, work, failed);
    } catch (error) {
      // A dependency of the run was closed. The next heartbeat creates a new `OwnedPartition`.
      if (!signal.aborted) member.report(error);
      this.lose('processing it failed');
    }
  }

  async #run(): Promise<void> {
    const { signal } = this.#over;
    const [partition, { member, reader }] = [this.#partition, this.#holder];
    const releasing = (this.#releasing = new AbortController());
    const unlink = linkAbort(releasing, [signal]);
    try {
      const { offset, isCopy = false, note, seek, token } = await this.#write((mark) => mark);
      if (releasing.signal.aborted) return;
      const running = member.run({
        ...{ partition, offset, isCopy, note, seek, signal, token: BigInt(token), releasing: releasing.signal },
        requireValid: () => this.#requireValid(),
        commit: async (offset, isCopy = false, _passed, note) =>
          void (await this.#write((mark) => (mark.seek === seek ? { ...mark, offset, isCopy, note } : mark))),
        read: (from, given) => this.#persist(given, () => reader.read(partition, from, given)),
      });
      this.#running = Promise.allSettled([running]);
      await running;
    } finally {
      unlink();
    }
  }

  #requireValid(): void {
    this.#holder.checkSession();
    this.#over.signal.throwIfAborted();
  }

  /** Updates and commits the partition's state. A state without an offset stays local, since Kafka cannot store it. */
  #write(change: (mark: Mark) => Mark): Promise<Mark> {
    const { signal } = this.#over;
    const attempt = async (): Promise<Mark> => {
      this.#requireValid();
      while (this.#checkedJoin !== this.#holder.joins) await this.#claim();
      const mark = change(this.#mark!);
      if (mark.offset !== null) await this.#commit(mark);
      return (this.#mark = mark);
    };
    return this.#writes.run(null, signal, () => this.#persist(signal, attempt));
  }

  /**
   * Acquires or rechecks the fencing token. The wall clock keeps tokens increasing when the stored token is lost:
   * offsets expire, and Kafka's tools overwrite their metadata.
   */
  async #claim(): Promise<void> {
    const { joins, retrying, member } = this.#holder;
    const marks = await this.#holder.marks();
    const stored = marks[this.#partition]!;
    const isNewGroup = marks.every(({ offset }) => offset === null);
    const starts = isNewGroup && member.starts !== undefined ? [...member.starts.values()] : stored.starts;
    this.#mark ??= { ...stored, starts, token: Math.max(stored.token + 1, Math.floor(retrying.clock.wall() * 1000)) };
    if (stored.token > this.#mark.token) this.lose('another consumer has owned it in the meantime');
    this.#requireValid();
    this.#checkedJoin = joins;
  }

  async #commit(mark: Mark): Promise<void> {
    const holder = this.#holder;
    const { joins } = holder;
    try {
      await holder.commit(this.#partition, mark);
    } catch (error) {
      if (findKafkaError(error, /^(ILLEGAL_GENERATION|UNKNOWN_MEMBER_ID)/) === undefined) throw error;
      if (!holder.isRebalancing && holder.joins === joins) this.lose('the group has a new generation');
      this.#requireValid();
      throw unavailableError('Kafka', 'the group is rebalancing', { cause: error });
    }
  }

  /** Retries through an outage, and reports it if it persists. A rebalance does not count as an outage. */
  #persist<Result>(signal: AbortSignal, attempt: () => Promise<Result>): Promise<Result> {
    const { retrying, member } = this.#holder;
    const report = whenLasting(retrying.clock, member.report);
    return retryTemporary({ ...retrying, signal }, attempt, (error) => {
      if (isTemporary(error) && !this.#holder.isRebalancing) report(error);
      return isTemporary(error);
    });
  }
}
