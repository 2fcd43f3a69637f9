import { ClosedError, QuorateError } from '../../../base/core/errors.js';
import { linkAbort, pauseInBackground, retryForever, waitAtMost, WakeablePause } from '../../../base/waiting/index.js';
import type { RetryOptions } from '../../../base/waiting/index.js';
import { unavailableError } from '../../../io/client/errors.js';
import { Failures } from '../../shards/failures.js';
import type { GroupMember, StreamInfo } from '../engine.js';
import { isLossOfRecords } from '../errors.js';
import { readerOf, type PartitionReader } from './direct-reader.js';
import { fromKafka, layoutChanged } from './errors.js';
import { Holding, type Holder } from './holding.js';
import { readMarks, toMetadata, type Mark } from './marks.js';
import { Session } from './session.js';
import { isUsedWhole, type Topics } from './topics.js';

/** The group that a {@link Membership} joins, and its dependencies. */
interface Place {
  readonly topics: Topics;
  readonly stream: StreamInfo;
  readonly group: string;
  readonly retrying: RetryOptions;
  readonly isPaused: () => boolean;
  /** Whether other processes are known to be in the group. */
  readonly hasOthers: (signal: AbortSignal) => Promise<boolean>;
}

/**
 * One consumer in a Kafka group. It fetches nothing, so that neither a slow handler nor a moved leader disturbs its
 * heartbeats.
 */
export class Membership implements Holder {
  readonly name: string;
  readonly member: GroupMember;
  readonly reader: PartitionReader;
  readonly retrying: RetryOptions;
  readonly holdings = new Map<number, Holding>();
  joins = 0;
  isRebalancing = true;
  /** The member's id in Kafka. */
  memberId = '';
  readonly #place: Place;
  readonly #closed = new AbortController();
  readonly #renewed: WakeablePause;
  readonly #failures: Failures;
  readonly #staying: Promise<unknown>;
  /** The partitions whose last commit the broker has acknowledged. */
  readonly #confirmed = new Set<number>();
  #session: Session | undefined;
  #assigned: readonly number[] = [];
  #validUntil = -Infinity;
  #marks: Promise<readonly Mark[]> | undefined;
  #closing: Promise<void> | undefined;

  constructor(place: Place, member: GroupMember) {
    const { signal } = this.#closed;
    this.name = `the group ${place.group} of the stream ${place.stream.name}`;
    this.member = member;
    this.reader = readerOf(place.topics, place.stream);
    this.retrying = place.retrying;
    this.#place = place;
    this.#failures = new Failures(place.retrying.clock);
    this.#renewed = new WakeablePause(place.retrying.clock);
    // This rejects only when the membership or the engine is closed.
    this.#staying = retryForever({ ...place.retrying, signal }, () => this.#stay(), member.report).catch(() => null);
  }

  get isWorking(): boolean {
    return !this.isRebalancing && !this.#place.isPaused() && this.#closing === undefined;
  }

  /** Whether the member holds all partitions that Kafka has assigned to it. */
  get isSettled(): boolean {
    return !this.isRebalancing && this.#assigned.every((partition) => this.holdings.get(partition)?.isOver === false);
  }

  /** Starts or stops the work on the member's partitions after `isWorking` has changed. */
  steer(): void {
    for (const holding of this.holdings.values()) void (this.isWorking ? holding.wake() : holding.release());
  }

  /** Kafka cannot move a single partition. So the member leaves for a while if all of its partitions keep failing. */
  failed(partition: number, error: unknown): void {
    this.member.report(error);
    if (!isLossOfRecords(error)) this.#failures.add(partition);
    const session = this.#session;
    const why = `all partitions of ${this.name} keep failing in this process; it leaves them to the others for a while`;
    void this.#shouldStayOut().then((should) => should && session?.fail(new QuorateError('not-held', why)));
  }

  checkSession(): void {
    if (this.retrying.clock.now() >= this.#validUntil) this.#keep([], 'Kafka has not confirmed the session in time');
  }

  /**
   * Reads the group's committed offsets and their metadata. Partitions whose work starts at the same time share one
   * request.
   */
  marks(): Promise<readonly Mark[]> {
    const { topics, stream, group } = this.#place;
    return (this.#marks ??= readMarks(topics, stream, group).finally(() => (this.#marks = undefined)));
  }

  async commit(partition: number, mark: Mark): Promise<void> {
    const metadata = toMetadata({ ...mark, owner: this.member.id, member: this.memberId });
    const offsets = [{ topic: this.#place.stream.name, partition, offset: String(mark.offset), metadata }];
    this.#confirmed.delete(partition);
    await this.#session?.consumer.commitOffsets(offsets).catch((error: unknown) => Promise.reject(fromKafka(error)));
    // A crashing kafkajs consumer resolves without sending the request.
    if (!this.#confirmed.has(partition)) throw unavailableError('Kafka', 'the consumer has stopped');
  }

  /** Waits up to `drainMs` for the work on its partitions to end, and leaves the group. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const released = Promise.all(Array.from(this.holdings.values(), (holding) => holding.release()));
    await waitAtMost({ clock: this.retrying.clock, timeoutMs: this.member.drainMs }, released);
    this.#closed.abort(new ClosedError('the consumer'));
    await Promise.all([this.#staying, this.reader.close?.()]);
  }

  async #shouldStayOut(): Promise<boolean> {
    const declined = this.#failures.declined();
    const isFailing = this.#assigned.length > 0 && this.#assigned.every((partition) => partition in declined);
    return isFailing && this.#place.hasOthers(this.#closed.signal);
  }

  /** Runs one Kafka session. @throws the error that ended it */
  async #stay(): Promise<void> {
    const { topics, stream, group } = this.#place;
    const { clock } = this.retrying;
    while (this.joins > 0 && (await this.#shouldStayOut()))
      await pauseInBackground(clock, this.member.ttlMs, this.#closed.signal);
    this.#closed.signal.throwIfAborted();
    const session = (this.#session = new Session(topics, topics.groupIds.idOf(stream, group), this.member.ttlMs));
    const over = new AbortController();
    const unlink = linkAbort(over, [session.signal, this.#closed.signal]);
    this.#listen(session);
    session.start(stream.name);
    for (; !over.signal.aborted; this.checkSession())
      await this.#renewed.wait(this.holdings.size === 0 ? Infinity : this.#validUntil - clock.now(), over.signal);
    unlink();
    this.isRebalancing = true;
    this.#keep([], 'the consumer has left the group');
    await session.close();
    throw over.signal.reason;
  }

  #listen(session: Session): void {
    const { stream } = this.#place;
    const { clock } = this.retrying;
    let answeredAt = -Infinity;
    /** Extends the lease. @param since - a time before the acknowledged request was sent */
    const renew = (since: number): void => {
      this.checkSession();
      answeredAt = clock.now();
      this.#validUntil = since + this.member.ttlMs;
      if (answeredAt < this.#validUntil) this.#keep(this.#assigned, 'Kafka has given it to another consumer');
      this.#renewed.wake();
    };
    session.on('group_join', ({ memberId, memberAssignment }) => {
      const partitions = memberAssignment[stream.name] ?? [];
      session.consumer.pause([{ topic: stream.name, partitions }]);
      this.#assigned = partitions.filter((partition) => partition < stream.partitions);
      if (this.#assigned.length < partitions.length && isUsedWhole(stream.name))
        this.member.report(layoutChanged(stream, 'more'));
      this.#marks = undefined;
      this.memberId = memberId;
      this.joins++;
      this.isRebalancing = false;
      renew(clock.now());
      this.steer();
    });
    session.on('heartbeat', () => renew(answeredAt));
    // The client joins again without waiting. A run whose partition stays can finish, and commits under the new generation.
    session.on('rebalancing', () => {
      this.isRebalancing = true;
      this.steer();
    });
    session.on('commit_offsets', ({ topics }) => {
      for (const { partition } of topics.flatMap(({ partitions }) => partitions)) this.#confirmed.add(partition);
    });
  }

  /** Makes `partitions` the exact set of partitions that this member owns. */
  #keep(partitions: readonly number[], why: string): void {
    for (const [partition, holding] of this.holdings) {
      if (!partitions.includes(partition)) holding.lose(why);
      if (holding.isOver) this.holdings.delete(partition);
    }
    for (const partition of partitions)
      if (!this.holdings.has(partition)) this.holdings.set(partition, new Holding(this, partition));
  }
}
