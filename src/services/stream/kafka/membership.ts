import { ClosedError, QuorateError } from '../../../base/core/errors.js';
import { linkAbort, sleepInBackground, retryForever, waitAtMost, WakeablePause } from '../../../base/waiting/index.js';
import type { RetryOptions } from '../../../base/waiting/index.js';
import { unavailableError } from '../../../io/client/errors.js';
import { ShardFailures } from '../../shards/failures.js';
import type { GroupMember, StreamInfo } from '../engine.js';
import { isLossOfRecords } from '../errors.js';
import { createReader, type PartitionReader } from './direct-reader.js';
import { fromKafka, layoutChanged } from './errors.js';
import { OwnedPartition, type PartitionOwner } from './owned-partition.js';
import { readCommits, toMetadata, type KafkaCommit } from './commits.js';
import { ConsumerSession } from './session.js';
import { usesAllPartitions, type Topics } from './topics.js';

/** The group that a {@link KafkaMembership} joins, and its dependencies. */
interface MembershipContext {
  readonly topics: Topics;
  readonly stream: StreamInfo;
  readonly group: string;
  readonly retryOptions: RetryOptions;
  readonly isPaused: () => boolean;
  /** Whether other processes are known to be in the group. */
  readonly hasOthers: (signal: AbortSignal) => Promise<boolean>;
}

/**
 * One consumer in a Kafka group. It fetches nothing, so that neither a slow handler nor a moved leader disturbs its
 * heartbeats.
 */
export class KafkaMembership implements PartitionOwner {
  readonly name: string;
  readonly member: GroupMember;
  readonly reader: PartitionReader;
  readonly retryOptions: RetryOptions;
  readonly ownedPartitions = new Map<number, OwnedPartition>();
  /** How many times this member has joined the group, including rebalances. */
  joins = 0;
  isRebalancing = true;
  /** The member's id in Kafka. */
  memberId = '';
  readonly #context: MembershipContext;
  readonly #closed = new AbortController();
  readonly #leaseWakeUp: WakeablePause;
  readonly #failures: ShardFailures;
  readonly #sessionLoop: Promise<unknown>;
  /** The partitions whose last commit the broker has acknowledged. */
  readonly #acknowledgedPartitions = new Set<number>();
  #session: ConsumerSession | undefined;
  #assignedPartitions: readonly number[] = [];
  #validUntil = -Infinity;
  #pendingRead: Promise<readonly KafkaCommit[]> | undefined;
  #closing: Promise<void> | undefined;

  constructor(context: MembershipContext, member: GroupMember) {
    const { signal } = this.#closed;
    this.name = `the group ${context.group} of the stream ${context.stream.name}`;
    this.member = member;
    this.reader = createReader(context.topics, context.stream);
    this.retryOptions = context.retryOptions;
    this.#context = context;
    this.#failures = new ShardFailures(context.retryOptions.clock);
    this.#leaseWakeUp = new WakeablePause(context.retryOptions.clock);
    // This rejects only when the membership or the engine is closed.
    this.#sessionLoop = retryForever(
      { ...context.retryOptions, signal },
      () => this.#runSession(),
      member.report,
    ).catch(() => null);
  }

  get isWorking(): boolean {
    return !this.isRebalancing && !this.#context.isPaused() && this.#closing === undefined;
  }

  /** Whether the member holds all partitions that Kafka has assigned to it. */
  get isSettled(): boolean {
    return (
      !this.isRebalancing &&
      this.#assignedPartitions.every((partition) => this.ownedPartitions.get(partition)?.isLost === false)
    );
  }

  /** Starts or stops the work on the member's partitions after `isWorking` has changed. */
  updateWork(): void {
    for (const owned of this.ownedPartitions.values()) void (this.isWorking ? owned.wake() : owned.release());
  }

  /**
   * Reports and counts a failure on a partition. Kafka cannot hand over a single partition, so only if all of this
   * member's partitions keep failing does it leave the group for a while, to let other consumers take them.
   */
  reportFailure(partition: number, error: unknown): void {
    this.member.report(error);
    if (!isLossOfRecords(error)) this.#failures.add(partition);
    const session = this.#session;
    const reason = `all partitions of ${this.name} keep failing in this process; it leaves them to the others for a while`;
    void this.#shouldYieldPartitions().then((should) => should && session?.fail(new QuorateError('not-held', reason)));
  }

  checkSession(): void {
    if (this.retryOptions.clock.now() >= this.#validUntil)
      this.#setOwned([], 'Kafka has not confirmed the session in time');
  }

  /**
   * Reads the group's committed offsets and their metadata. Partitions whose work starts at the same time share one
   * request.
   */
  readCommits(): Promise<readonly KafkaCommit[]> {
    const { topics, stream, group } = this.#context;
    return (this.#pendingRead ??= readCommits(topics, stream, group).finally(() => (this.#pendingRead = undefined)));
  }

  async commit(partition: number, commit: KafkaCommit): Promise<void> {
    const metadata = toMetadata({ ...commit, owner: this.member.id, member: this.memberId });
    const offsets = [{ topic: this.#context.stream.name, partition, offset: String(commit.offset), metadata }];
    this.#acknowledgedPartitions.delete(partition);
    await this.#session?.consumer.commitOffsets(offsets).catch((error: unknown) => Promise.reject(fromKafka(error)));
    // A crashing kafkajs consumer resolves without sending the request.
    if (!this.#acknowledgedPartitions.has(partition)) throw unavailableError('Kafka', 'the consumer has stopped');
  }

  /** Waits up to `drainMs` for the work on its partitions to end, and leaves the group. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const released = Promise.all(Array.from(this.ownedPartitions.values(), (owned) => owned.release()));
    await waitAtMost({ clock: this.retryOptions.clock, timeoutMs: this.member.drainMs }, released);
    this.#closed.abort(new ClosedError('the consumer'));
    await Promise.all([this.#sessionLoop, this.reader.close?.()]);
  }

  /** Whether all assigned partitions keep failing here, and another process could take them. */
  async #shouldYieldPartitions(): Promise<boolean> {
    const declined = this.#failures.declined();
    const isFailing =
      this.#assignedPartitions.length > 0 && this.#assignedPartitions.every((partition) => partition in declined);
    return isFailing && this.#context.hasOthers(this.#closed.signal);
  }

  /** Runs one Kafka session. @throws the error that ended it */
  async #runSession(): Promise<void> {
    const { topics, stream, group } = this.#context;
    const { clock } = this.retryOptions;
    while (this.joins > 0 && (await this.#shouldYieldPartitions()))
      await sleepInBackground(clock, this.member.ttlMs, this.#closed.signal);
    this.#closed.signal.throwIfAborted();
    const session = (this.#session = new ConsumerSession(
      topics,
      topics.groupIds.idOf(stream, group),
      this.member.ttlMs,
    ));
    const sessionEnd = new AbortController();
    const unlink = linkAbort(sessionEnd, [session.signal, this.#closed.signal]);
    this.#listen(session);
    session.start(stream.name);
    for (; !sessionEnd.signal.aborted; this.checkSession())
      await this.#leaseWakeUp.wait(
        this.ownedPartitions.size === 0 ? Infinity : this.#validUntil - clock.now(),
        sessionEnd.signal,
      );
    unlink();
    this.isRebalancing = true;
    this.#setOwned([], 'the consumer has left the group');
    await session.close();
    throw sessionEnd.signal.reason;
  }

  #listen(session: ConsumerSession): void {
    const { stream } = this.#context;
    const { clock } = this.retryOptions;
    let answeredAt = -Infinity;
    /** Extends the lease. @param since - a time before the acknowledged request was sent */
    const renew = (since: number): void => {
      this.checkSession();
      answeredAt = clock.now();
      this.#validUntil = since + this.member.ttlMs;
      if (answeredAt < this.#validUntil)
        this.#setOwned(this.#assignedPartitions, 'Kafka has given it to another consumer');
      this.#leaseWakeUp.wake();
    };
    session.on('group_join', ({ memberId, memberAssignment }) => {
      const partitions = memberAssignment[stream.name] ?? [];
      session.consumer.pause([{ topic: stream.name, partitions }]);
      this.#assignedPartitions = partitions.filter((partition) => partition < stream.partitions);
      if (this.#assignedPartitions.length < partitions.length && usesAllPartitions(stream.name))
        this.member.report(layoutChanged(stream, 'more'));
      this.#pendingRead = undefined;
      this.memberId = memberId;
      this.joins++;
      this.isRebalancing = false;
      renew(clock.now());
      this.updateWork();
    });
    // A heartbeat's send time is unknown, but it was sent after the previous response.
    session.on('heartbeat', () => renew(answeredAt));
    // kafkajs rejoins the group without waiting for handlers. If a partition stays assigned here, its handlers can
    // still finish and commit under the group's new generation.
    session.on('rebalancing', () => {
      this.isRebalancing = true;
      this.updateWork();
    });
    session.on('commit_offsets', ({ topics }) => {
      for (const { partition } of topics.flatMap(({ partitions }) => partitions))
        this.#acknowledgedPartitions.add(partition);
    });
  }

  /** Makes `partitions` the exact set of partitions that this member owns. */
  #setOwned(partitions: readonly number[], reason: string): void {
    for (const [partition, owned] of this.ownedPartitions) {
      if (!partitions.includes(partition)) owned.lose(reason);
      if (owned.isLost) this.ownedPartitions.delete(partition);
    }
    for (const partition of partitions)
      if (!this.ownedPartitions.has(partition))
        this.ownedPartitions.set(partition, new OwnedPartition(this, partition));
  }
}
