import { sleepInBackground } from '../../../../src/base/waiting/index.ts';
import type { KafkaConnection } from '../../../../src/entries/stream/kafka.ts';
import type { Address, BrokerFactory, GroupBroker } from '../../../../src/services/stream/kafka/broker-link.ts';
import type { FakeKafka } from './fake-kafka.ts';

interface Member {
  readonly sessionTimeout: number;
  readonly rebalanceTimeout: number;
  seenAt: number;
  /** Set while the member waits in a join. */
  joined?: PromiseWithResolvers<void> | undefined;
}

function refuse(type: string): never {
  throw Object.assign(new Error(type), { type });
}

/**
 * Brokers 1 to 3, which coordinate one group by the rules of Kafka 3.9. A connection answers in order, a join blocks
 * until all members have joined, and commits are accepted until then.
 */
export class FakeCoordinator {
  readonly kafka: FakeKafka;
  readonly members = new Map<string, Member>();
  /** The brokers that accept connections, but never answer. */
  readonly frozen = new Set<number>();
  /** The brokers that the client was configured with. */
  seeds = [1, 2, 3];
  /** A coordinator that is loading refuses all requests, but confirms every heartbeat. */
  isLoading = false;
  /** Some brokers that are compatible with Kafka do this. */
  refusesCommitsInRebalance = false;
  commitDelayMs = 0;
  generation = 0;
  #nodeId = 1;
  #rebalanceAt: number | undefined;
  #assignments = Promise.withResolvers<Map<string, Uint8Array>>();
  #ids = 0;

  constructor(kafka: FakeKafka) {
    this.kafka = kafka;
  }

  /** Moves the group to another broker, which restarts the sessions and has no pending joins. */
  moveTo(nodeId: number): void {
    this.#nodeId = nodeId;
    for (const member of this.members.values()) {
      member.seenAt = this.kafka.clock.now();
      member.joined = undefined;
    }
  }

  expel(memberId: string): void {
    this.members.get(memberId)?.joined?.resolve();
    this.members.delete(memberId);
    this.#rebalance();
  }

  /** The internals of a kafkajs `Cluster`. */
  factory(): BrokerFactory {
    let seedsUsed = 0;
    const build = async (address?: Address) => address?.port ?? this.seeds[seedsUsed++ % this.seeds.length];
    const createBroker = ({ connectionPool }: { connectionPool: unknown }) => this.#connect(connectionPool as number);
    return { rootLogger: null, connectionPoolBuilder: { build }, brokerPool: { createBroker } };
  }

  #connect(nodeId: number): GroupBroker {
    let previous: Promise<unknown> = Promise.resolve();
    const inOrder = Object.entries(this.#requests(nodeId)).map(([name, answer]) => {
      const send = (request: never): Promise<unknown> => {
        const response = previous.then(() =>
          this.frozen.has(nodeId) ? Promise.withResolvers<void>().promise : answer(request),
        );
        previous = response.catch(() => null);
        return response;
      };
      return [name, send] as const;
    });
    const broker = this.kafka.connection<GroupBroker & KafkaConnection>(Object.fromEntries(inOrder));
    const connection = { isConnected: () => true, rejectRequests() {}, disconnect: broker.disconnect };
    return { ...broker, connectionPool: { pool: [connection] } };
  }

  #requests(nodeId: number): Omit<GroupBroker, 'connect' | 'connectionPool'> {
    const { kafka } = this;
    const check = (memberId?: string, generation = this.generation): void => {
      if (nodeId !== this.#nodeId) refuse('NOT_COORDINATOR_FOR_GROUP');
      if (this.isLoading) refuse('GROUP_LOAD_IN_PROGRESS');
      this.#expire();
      if (memberId === undefined) return;
      (this.members.get(memberId) ?? refuse('UNKNOWN_MEMBER_ID')).seenAt = kafka.clock.now();
      if (generation !== this.generation) refuse('ILLEGAL_GENERATION');
    };
    const listMembers = () => Array.from(this.members.keys(), (memberId) => ({ memberId }));
    return {
      findGroupCoordinator: async () => ({ coordinator: { host: 'broker', port: this.#nodeId } }),
      ...kafka.brokers.requests(nodeId),
      joinGroup: async (request) => {
        check(request.memberId || undefined);
        const [memberId, joined] = [request.memberId || `member-${++this.#ids}`, Promise.withResolvers<void>()];
        this.members.set(memberId, { ...request, seenAt: kafka.clock.now(), joined });
        this.#rebalance();
        await joined.promise;
        check(memberId);
        const members = listMembers();
        return { generationId: this.generation, leaderId: members[0]!.memberId, memberId, members };
      },
      syncGroup: async ({ memberId, generationId, groupAssignment }) => {
        check(memberId, generationId);
        if (groupAssignment.length > 0)
          this.#assignments.resolve(new Map(groupAssignment.map((one) => [one.memberId, one.memberAssignment])));
        const assignments = await this.#assignments.promise;
        if (this.#rebalanceAt !== undefined) refuse('REBALANCE_IN_PROGRESS');
        return { memberAssignment: assignments.get(memberId) ?? new Uint8Array() };
      },
      heartbeat: async ({ memberId, groupGenerationId }) => {
        if (this.isLoading && nodeId === this.#nodeId) return;
        check(memberId, groupGenerationId);
        if (this.#rebalanceAt !== undefined) refuse('REBALANCE_IN_PROGRESS');
      },
      leaveGroup: async ({ memberId }) => (check(memberId), this.expel(memberId)),
      offsetCommit: async ({ groupId, memberId, groupGenerationId, topics: [topic] }) => {
        check(memberId, groupGenerationId);
        if (this.refusesCommitsInRebalance && this.#rebalanceAt !== undefined) refuse('REBALANCE_IN_PROGRESS');
        kafka.partitionsOf(topic!.topic);
        const commits = topic!.partitions.map((commit) => [commit.partition, commit] as const);
        kafka.offsets.set(groupId, new Map([...(kafka.offsets.get(groupId) ?? []), ...commits]));
        if (this.commitDelayMs > 0) await sleepInBackground(kafka.clock, this.commitDelayMs);
      },
      offsetFetch: async ({ groupId, topics: [topic] }) => {
        check();
        const stored = (partition: number) => kafka.offsets.get(groupId)?.get(partition);
        const none = { offset: '-1', metadata: '' };
        const partitions = topic!.partitions.map(({ partition }) => ({ partition, ...(stored(partition) ?? none) }));
        return { responses: [{ partitions }] };
      },
      describeGroups: async () => (check(), { groups: [{ members: listMembers() }] }),
    };
  }

  #rebalance(): void {
    const members = [...this.members.values()];
    this.#assignments.resolve(new Map());
    if (this.#rebalanceAt === undefined) this.#watchRebalance((this.#rebalanceAt = this.kafka.clock.now()));
    if (members.some(({ joined }) => joined === undefined)) return;
    this.generation++;
    this.#rebalanceAt = undefined;
    this.#assignments = Promise.withResolvers();
    for (const member of members) {
      member.joined!.resolve();
      Object.assign(member, { joined: undefined, seenAt: this.kafka.clock.now() });
    }
  }

  #watchRebalance(since: number): void {
    this.kafka.clock.after(100, () => {
      if (this.#rebalanceAt !== since) return;
      this.#expire();
      this.#watchRebalance(since);
    });
  }

  #expire(): void {
    if (this.isLoading || this.frozen.has(this.#nodeId)) return;
    const now = this.kafka.clock.now();
    const rebalanceMs = Math.max(...Array.from(this.members.values(), ({ rebalanceTimeout }) => rebalanceTimeout));
    const isOverdue = now - (this.#rebalanceAt ?? now) > rebalanceMs;
    for (const [id, { joined, seenAt, sessionTimeout }] of this.members)
      if (joined === undefined && (isOverdue || now - seenAt > sessionTimeout)) this.expel(id);
  }
}
