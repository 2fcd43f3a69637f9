import type { Clock } from '../../../core/clock.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import { ClosedError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import { retryTemporary, waitAtMost, WakeablePause, type RetryOptions } from '../../../core/waiting/index.ts';
import { throttleReports } from '../../../engines/client/errors.ts';
import { ATTEMPT_MS } from '../../engine-client/link.ts';
import type { GroupMember, StreamInfo } from '../engine.ts';
import { streamDeleted } from '../errors.ts';
import { assign, decodeAssignment, protocolOf } from './assignment.ts';
import type { GroupBroker } from './broker-link.ts';
import { CommitQueue } from './commit-queue.ts';
import type { FetchedOffsets, OffsetCommit } from './commits.ts';
import { Coordinator } from './coordinator.ts';
import { findKafkaError, fromKafka, ignoreKafkaError } from './errors.ts';
import type { Topics } from './topics.ts';

/** The longest timeout that Kafka's protocol can express, in milliseconds. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/** The longest wait for the response to a join before it is sent again, in milliseconds. */
const MAX_JOIN_MS = 300_000;

const REBALANCING = /^REBALANCE_IN_PROGRESS/;
const EXPELLED = /^(UNKNOWN_MEMBER_ID|ILLEGAL_GENERATION)/;

/** The group that a session joins, and the member that it informs. */
interface SessionContext {
  readonly topics: Topics;
  readonly stream: StreamInfo;
  readonly groupId: string;
  readonly member: Pick<GroupMember, 'ttlMs' | 'drainMs' | 'report'>;
  readonly retryOptions: RetryOptions;
  /** Called with the member's id as soon as Kafka has given it one. */
  readonly onIdentified: (memberId: string) => void;
  /** Starts the work of a new generation. @param validUntil - the earliest time at which Kafka may expel the member */
  readonly onAssigned: (partitions: readonly number[], validUntil: number) => void;
  readonly onConfirmed: (validUntil: number) => void;
  /** Asks the work on all partitions to end. Resolves when it has ended and is committed, or after `drainMs`. */
  readonly drain: () => Promise<void>;
  /** Aborts the work on all partitions, since other members may have them. */
  readonly onExpelled: (reason: string) => void;
}

/** The time from one rebalance to the next. */
interface Generation {
  readonly member: { readonly groupId: string; readonly memberId: string; readonly groupGenerationId: number };
  readonly commits: CommitQueue;
  /** Wakes the wait for the next heartbeat. */
  readonly pause: WakeablePause;
  /** When the last request was sent that found the group stable. A rebalance began after that. */
  stableAt: number;
  validUntil: number;
  state: 'working' | 'draining' | 'ended';
}

/**
 * Keeps a member in its group: join, work, drain, commit, rejoin. Kafka moves no partition until every member has
 * rejoined, so a member that drains first hands over its partitions without a running handler. It begins to join
 * when it is created.
 */
export class GroupLoop {
  readonly #context: SessionContext;
  readonly #clock: Clock;
  readonly #coordinator: Coordinator;
  /** How long Kafka waits for this member to rejoin: up to `ttlMs` to notice the rebalance, and then the drain. */
  readonly #rebalanceMs: number;
  readonly #reportOutage: Report;
  readonly #ended = new AbortController();
  #memberId = '';
  #generation: Generation | undefined;
  #joining: Promise<unknown> = Promise.resolve();

  constructor(context: SessionContext) {
    const { ttlMs, drainMs, report } = context.member;
    this.#context = context;
    this.#clock = context.retryOptions.clock;
    this.#coordinator = new Coordinator(context.topics.factory, this.#clock, context.groupId);
    this.#rebalanceMs = Math.min(Math.ceil(ttlMs + drainMs), MAX_TIMEOUT_MS);
    this.#reportOutage = throttleReports(this.#clock, report);
    this.#run().catch((error: unknown) => this.fail(error));
  }

  /** A signal that aborts when the session ends, with the cause as its reason. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  fail(error: unknown): void {
    this.#ended.abort(fromKafka(error));
  }

  /** Commits under the generation that is current at the call. */
  commit(commit: OffsetCommit): Promise<void> {
    return this.#generation!.commits.add(commit);
  }

  async fetchOffsets(): Promise<FetchedOffsets> {
    const { topics, stream, groupId } = this.#context;
    const partitions = Array.from({ length: stream.partitions }, (_, partition) => ({ partition }));
    const request = { groupId, topics: [{ topic: stream.name, partitions }] };
    const fetch = (): Promise<{ responses: FetchedOffsets }> => this.#call((broker) => broker.offsetFetch(request));
    return (await topics.withLayoutCheck(stream, undefined, fetch)).responses;
  }

  async fetchMemberIds(): Promise<readonly string[]> {
    const { groups } = await this.#call((broker) => broker.describeGroups({ groupIds: [this.#context.groupId] }));
    return groups.flatMap(({ members }) => members.map(({ memberId }) => memberId));
  }

  /** Leaves the group. */
  async close(): Promise<void> {
    this.fail(new ClosedError('the consumer'));
    // If the request fails, Kafka removes the member after `ttlMs`.
    await waitAtMost({ clock: this.#clock, timeoutMs: ATTEMPT_MS }, Promise.allSettled([this.#leave()]));
    this.#coordinator.close();
  }

  async #run(): Promise<never> {
    const retryOptions = { ...this.#context.retryOptions, signal: this.signal };
    const heartbeatMs = Math.floor(Math.min(this.#context.member.ttlMs / 6, 1000));
    for (;;) {
      const generation = await retryTemporary(
        retryOptions,
        () => this.#join(),
        (error) => (this.#handleFailure(error), true),
      );
      while (generation.state !== 'ended') {
        await generation.pause.wait(heartbeatMs, this.signal);
        this.signal.throwIfAborted();
        await this.#heartbeat(generation);
      }
    }
  }

  /** Joins the group's next generation, and starts the work on the member's share. */
  async #join(): Promise<Generation> {
    const { stream, groupId, member } = this.#context;
    const joinMs = Math.min(this.#rebalanceMs + ATTEMPT_MS, MAX_JOIN_MS);
    const timeouts = { sessionTimeout: Math.ceil(member.ttlMs), rebalanceTimeout: this.#rebalanceMs };
    if (this.#coordinator.brokers.length === 0) await this.#fetchMetadata();
    const joining = this.#coordinator.call('membership', joinMs, async (broker) => {
      this.signal.throwIfAborted();
      const request = { groupId, memberId: this.#memberId, groupProtocols: [protocolOf(stream.name)], ...timeouts };
      const joined = await broker.joinGroup(request);
      this.#identify(joined.memberId);
      return joined;
    });
    this.#joining = joining;
    const { generationId, leaderId, memberId, members } = await joining;
    const memberIds = members.map(({ memberId }) => memberId);
    const groupAssignment = leaderId === memberId ? assign(stream.name, await this.#fetchMetadata(), memberIds) : [];
    this.signal.throwIfAborted();
    const sentAt = this.#clock.now();
    const { memberAssignment } = await this.#coordinator.call('membership', member.ttlMs + ATTEMPT_MS, (broker) =>
      broker.syncGroup({ groupId, memberId, generationId, groupAssignment }),
    );
    this.signal.throwIfAborted();
    const generation = this.#beginGeneration({ groupId, memberId, groupGenerationId: generationId }, sentAt);
    this.#context.onAssigned(decodeAssignment(stream.name, memberAssignment), generation.validUntil);
    return generation;
  }

  #beginGeneration(member: Generation['member'], sentAt: number): Generation {
    const generation: Generation = {
      member,
      commits: new CommitQueue(this.#clock, (commits) => this.#sendCommits(generation, commits)),
      pause: new WakeablePause(this.#clock),
      stableAt: sentAt,
      validUntil: sentAt + this.#context.member.ttlMs,
      state: 'working',
    };
    return (this.#generation = generation);
  }

  /** Learns the cluster's brokers, and returns the topic's partition count. */
  async #fetchMetadata(): Promise<number> {
    const { stream, member } = this.#context;
    // kafkajs returns no metadata while any partition lacks a leader.
    const metadata = await this.#coordinator.call('membership', member.ttlMs / 2, (broker) =>
      ignoreKafkaError(/_NOT_AVAILABLE$|^UNKNOWN_TOPIC/, broker.metadata([stream.name])),
    );
    if (metadata !== null) this.#coordinator.brokers = metadata.brokers;
    return Math.max(metadata?.topicMetadata[0]?.partitionMetadata.length ?? 0, stream.partitions);
  }

  /** Extends the member's lease, and begins to drain if the group is rebalancing. */
  async #heartbeat(generation: Generation): Promise<void> {
    if (!this.#isCurrent(generation)) return;
    const { ttlMs } = this.#context.member;
    const sentAt = this.#clock.now();
    try {
      const isStable = await this.#coordinator.call('membership', ttlMs / 3, (broker) =>
        ignoreKafkaError(REBALANCING, broker.heartbeat(generation.member)).then((answer) => answer !== null),
      );
      if (!this.#isCurrent(generation)) return;
      if (isStable) generation.stableAt = sentAt;
      generation.validUntil = Math.min(sentAt + ttlMs, generation.stableAt + this.#rebalanceMs);
      if (!isStable && generation.state === 'working') {
        generation.state = 'draining';
        void this.#context.drain().then(() => endGeneration(generation));
      }
      this.#context.onConfirmed(generation.validUntil);
    } catch (error) {
      if (findKafkaError(error, EXPELLED) !== undefined) this.#expel(generation, 'the group has a new generation');
      this.#handleFailure(error);
    }
  }

  /**
   * Ends a generation whose lease has expired, and returns whether it continues. Only a join may restore a lease: a
   * coordinator that is loading its groups confirms every heartbeat, even that of an expelled member.
   */
  #isCurrent(generation: Generation): boolean {
    if (this.#clock.now() >= generation.validUntil)
      this.#expel(generation, 'Kafka has not confirmed the session in time');
    return generation.state !== 'ended' && !this.signal.aborted;
  }

  #expel(generation: Generation, reason: string): void {
    endGeneration(generation);
    if (!this.signal.aborted) this.#context.onExpelled(reason);
  }

  /** Reports an outage if it persists. @throws an error that a retry cannot fix */
  #handleFailure(error: unknown): void {
    this.signal.throwIfAborted();
    if (findKafkaError(error, /^UNKNOWN_MEMBER_ID/) !== undefined) this.#identify('');
    if ((findKafkaError(error, EXPELLED) ?? findKafkaError(error, REBALANCING)) !== undefined) return;
    if (!isTemporary(fromKafka(error))) throw error;
    this.#reportOutage(fromKafka(error));
  }

  #identify(memberId: string): void {
    this.#memberId = memberId;
    this.#context.onIdentified(memberId);
  }

  async #sendCommits(generation: Generation, partitions: OffsetCommit[]): Promise<void> {
    const { topics, stream } = this.#context;
    const request = { ...generation.member, topics: [{ topic: stream.name, partitions }] };
    try {
      await this.#call((broker) => broker.offsetCommit(request));
    } catch (error) {
      // Unlike Kafka, some compatible brokers accept no commit during a rebalance, so the drain could never finish.
      if (generation.state === 'draining' && findKafkaError(error, REBALANCING) !== undefined)
        endGeneration(generation);
      const mayBeDeleted = findKafkaError(error, /^UNKNOWN_TOPIC/) !== undefined;
      throw mayBeDeleted && (await topics.find(stream.name)) === undefined ? streamDeleted(stream) : error;
    }
  }

  async #leave(): Promise<void> {
    if (this.#memberId === '') await this.#joining; // only its response reveals the id of a new member
    const request = { groupId: this.#context.groupId, memberId: this.#memberId };
    const leave = (): Promise<unknown> => this.#call((broker) => broker.leaveGroup(request));
    if (request.memberId !== '') await leave().catch(leave); // the coordinator may have moved
  }

  #call<Result>(request: (broker: GroupBroker) => Promise<Result>): Promise<Result> {
    return this.#coordinator.call('offsets', ATTEMPT_MS, request).catch((error: unknown) => {
      throw fromKafka(error);
    });
  }
}

function endGeneration(generation: Generation): void {
  generation.state = 'ended';
  generation.pause.wake();
}
