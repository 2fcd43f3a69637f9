import { ClosedError, QuorateError } from '../../../core/errors.ts';
import {
  linkAbort,
  sleepInBackground,
  retryForever,
  waitAtMost,
  WakeablePause,
  Lifetime,
} from '../../../core/waiting/index.ts';
import type { RetryOptions } from '../../../core/waiting/index.ts';
import { ShardFailures } from '../../shards/failures.ts';
import type { GroupMember, StreamInfo } from '../engine.ts';
import { isLossOfRecords } from '../errors.ts';
import { withoutCrashes } from '../groups/crash-detector.ts';
import { parseCommits, toMetadata, type KafkaCommit } from './commits.ts';
import { ignoreKafkaError, layoutChanged } from './errors.ts';
import { GroupLoop } from './group-loop.ts';
import { OwnedPartition, type PartitionOwner } from './owned-partition.ts';
import { PartitionReader } from './reader.ts';
import type { Topics } from './topics.ts';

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
 * One consumer in a Kafka group. It works on the partitions that its session is assigned, while the session's lease
 * lasts.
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
  readonly #left = new AbortController();
  readonly #leaseWakeUp: WakeablePause;
  readonly #failures: ShardFailures;
  readonly #sessionLoop: Promise<unknown>;
  readonly #lifetime = new Lifetime('the consumer');
  #session: GroupLoop | undefined;
  /** The id that the member had when its last session failed. */
  #formerMemberId: string | undefined;
  #assignedPartitions: readonly number[] = [];
  #validUntil = -Infinity;
  #pendingRead: Promise<readonly KafkaCommit[]> | undefined;

  constructor(context: MembershipContext, member: GroupMember) {
    const { signal } = this.#left;
    this.name = `the group ${context.group} of the stream ${context.stream.name}`;
    this.member = member;
    this.reader = new PartitionReader(context.topics, context.stream);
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
    return !this.isRebalancing && !this.#context.isPaused() && !this.#lifetime.isClosed;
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
    return (this.#pendingRead ??= this.#readCommits(this.#session!).finally(() => (this.#pendingRead = undefined)));
  }

  commit(partition: number, commit: KafkaCommit): Promise<void> {
    const metadata = toMetadata({ ...commit, owner: this.member.id, member: this.memberId });
    return this.#session!.commit({ partition, offset: String(commit.offset), metadata });
  }

  /** Waits up to `drainMs` for the work on its partitions to end, and leaves the group. */
  close(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    await this.#drain();
    this.#left.abort(new ClosedError('the consumer'));
    await this.#sessionLoop;
  }

  /** Ends the work on all partitions, and gives up those on which it outlasts `drainMs`. */
  async #drain(): Promise<void> {
    const { joins } = this;
    const busy = new Set(this.ownedPartitions.values());
    const released = Promise.all(Array.from(busy, (owned) => owned.release().then(() => busy.delete(owned))));
    await waitAtMost({ clock: this.retryOptions.clock, timeoutMs: this.member.drainMs }, released);
    if (this.joins === joins) for (const owned of busy) owned.lose('its handlers did not finish within drainMs');
  }

  /**
   * Reads the commits. An owner that loses a partition to a rebalance or an outage cannot clear the crash that it has
   * counted in advance. If that owner is still in the group, it has not crashed, so the count is dropped here.
   */
  async #readCommits(session: GroupLoop): Promise<readonly KafkaCommit[]> {
    const commits = parseCommits(this.#context.stream, await session.fetchOffsets());
    const alive = new Set([this.memberId, this.#formerMemberId ?? this.memberId]);
    const isInDoubt = ({ note, member }: KafkaCommit, partition: number): boolean =>
      this.ownedPartitions.has(partition) && !alive.has(member ?? '') && withoutCrashes(note) !== note;
    if (commits.some(isInDoubt))
      for (const id of (await ignoreKafkaError(/DoesNotSupportApiKey/, session.fetchMemberIds())) ?? []) alive.add(id);
    return commits.map((commit) =>
      alive.has(commit.member ?? '') ? { ...commit, note: withoutCrashes(commit.note) } : commit,
    );
  }

  /** Whether all assigned partitions keep failing here, and another process could take them. */
  async #shouldYieldPartitions(): Promise<boolean> {
    const declined = this.#failures.declined();
    const isFailing =
      this.#assignedPartitions.length > 0 && this.#assignedPartitions.every((partition) => partition in declined);
    return isFailing && this.#context.hasOthers(this.#left.signal);
  }

  /** Runs one Kafka session. @throws the error that ended it */
  async #runSession(): Promise<void> {
    const { clock } = this.retryOptions;
    while (this.joins > 0 && (await this.#shouldYieldPartitions()))
      await sleepInBackground(clock, this.member.ttlMs, this.#left.signal);
    this.#left.signal.throwIfAborted();
    const session = (this.#session = this.#startSession());
    const sessionEnd = new AbortController();
    const unlink = linkAbort(sessionEnd, [session.signal, this.#left.signal]);
    for (; !sessionEnd.signal.aborted; this.checkSession())
      await this.#leaseWakeUp.wait(
        this.ownedPartitions.size === 0 ? Infinity : this.#validUntil - clock.now(),
        sessionEnd.signal,
      );
    unlink();
    this.#loseAll('the consumer has left the group');
    if (this.memberId !== '') this.#formerMemberId = this.memberId;
    await session.close();
    throw sessionEnd.signal.reason;
  }

  #startSession(): GroupLoop {
    const { topics, stream, group, retryOptions } = this.#context;
    return new GroupLoop({
      ...{ topics, stream, retryOptions, member: this.member, groupId: topics.groupIds.idOf(stream, group) },
      onIdentified: (memberId) => (this.memberId = memberId),
      onAssigned: (partitions, validUntil) => this.#assign(partitions, validUntil),
      onConfirmed: (validUntil) => this.#renew(validUntil),
      onExpelled: (reason) => this.#loseAll(reason),
      drain: () => {
        this.isRebalancing = true;
        return this.#drain();
      },
    });
  }

  #assign(partitions: readonly number[], validUntil: number): void {
    const { stream } = this.#context;
    this.#assignedPartitions = partitions.filter((partition) => partition < stream.partitions);
    if (this.#assignedPartitions.length < partitions.length && !stream.ignoresOtherPartitions)
      this.member.report(layoutChanged(stream, 'more'));
    this.#pendingRead = undefined;
    this.joins++;
    this.isRebalancing = false;
    this.#renew(validUntil);
    this.updateWork();
  }

  /** Extends the lease, and takes up the assigned partitions that the member does not hold. */
  #renew(validUntil: number): void {
    this.checkSession();
    this.#validUntil = validUntil;
    if (this.retryOptions.clock.now() < validUntil)
      this.#setOwned(this.#assignedPartitions, 'Kafka has given it to another consumer');
    this.#leaseWakeUp.wake();
  }

  #loseAll(reason: string): void {
    this.isRebalancing = true;
    this.#setOwned([], reason);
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
