import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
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

class Group {
  readonly members = new Map<string, Member>();
  generation = 0;
  rebalanceAt: number | undefined;
  assignments = Promise.withResolvers<Map<string, Uint8Array>>();
}

function refuse(type: string): never {
  throw Object.assign(new Error(type), { type });
}

/**
 * Brokers 1 to 3, which coordinate groups by the rules of Kafka 3.9. A connection answers in order, a join blocks
 * until all members have joined, and commits are accepted until then.
 */
export class FakeCoordinator {
  readonly kafka: FakeKafka;
  /** The brokers that accept connections, but never answer. */
  readonly frozen = new Set<number>();
  /** The brokers that the client was configured with. */
  seeds = [1, 2, 3];
  /** A coordinator that is loading refuses all requests, but confirms every heartbeat. */
  isLoading = false;
  /** Some brokers that are compatible with Kafka do this. */
  refusesCommitsInRebalance = false;
  commitDelayMs = 0;
  readonly #groups = new Map<string, Group>();
  #nodeId = 1;
  #ids = 0;

  constructor(kafka: FakeKafka) {
    this.kafka = kafka;
  }

  groupOf(groupId: string): Group {
    return this.#groups.getOrInsertComputed(groupId, () => new Group());
  }

  /** Moves the groups to another broker, which restarts the sessions and has no pending joins. */
  moveTo(nodeId: number): void {
    this.#nodeId = nodeId;
    for (const member of this.#groups.values().flatMap(({ members }) => members.values())) {
      member.seenAt = this.kafka.clock.now();
      member.joined = undefined;
    }
  }

  expel(memberId: string): void {
    for (const group of this.#groups.values()) {
      group.members.get(memberId)?.joined?.resolve();
      if (group.members.delete(memberId)) this.#rebalance(group);
    }
  }

  /** The internals of a kafkajs `Cluster`. */
  factory(): BrokerFactory {
    let seedsUsed = 0;
    const build = async (address?: Address) => ({
      pool: [],
      nodeId: address?.port ?? this.seeds[seedsUsed++ % this.seeds.length],
    });
    const createBroker = ({ connectionPool }: { connectionPool: unknown }) =>
      this.#connect((connectionPool as { nodeId: number }).nodeId);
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
    const check = (groupId: string, memberId?: string, generation?: number): Group => {
      const group = this.groupOf(groupId);
      if (nodeId !== this.#nodeId) refuse('NOT_COORDINATOR_FOR_GROUP');
      if (this.isLoading) refuse('GROUP_LOAD_IN_PROGRESS');
      this.#expire(group);
      if (memberId === undefined) return group;
      (group.members.get(memberId) ?? refuse('UNKNOWN_MEMBER_ID')).seenAt = kafka.clock.now();
      if (generation !== undefined && generation !== group.generation) refuse('ILLEGAL_GENERATION');
      return group;
    };
    const listMembers = ({ members }: Group) => Array.from(members.keys(), (memberId) => ({ memberId }));
    return {
      findGroupCoordinator: async () => ({ coordinator: { host: 'broker', port: this.#nodeId } }),
      ...kafka.brokers.requests(nodeId),
      joinGroup: async (request) => {
        const group = check(request.groupId, request.memberId || undefined);
        const [memberId, joined] = [request.memberId || `member-${++this.#ids}`, Promise.withResolvers<void>()];
        group.members.set(memberId, { ...request, seenAt: kafka.clock.now(), joined });
        this.#rebalance(group);
        await joined.promise;
        const members = listMembers(check(request.groupId, memberId));
        return { generationId: group.generation, leaderId: members[0]!.memberId, memberId, members };
      },
      syncGroup: async ({ groupId, memberId, generationId, groupAssignment }) => {
        const group = check(groupId, memberId, generationId);
        if (groupAssignment.length > 0)
          group.assignments.resolve(new Map(groupAssignment.map((one) => [one.memberId, one.memberAssignment])));
        const assignments = await group.assignments.promise;
        if (group.rebalanceAt !== undefined) refuse('REBALANCE_IN_PROGRESS');
        return { memberAssignment: assignments.get(memberId) ?? new Uint8Array() };
      },
      heartbeat: async ({ groupId, memberId, groupGenerationId }) => {
        if (this.isLoading && nodeId === this.#nodeId) return;
        if (check(groupId, memberId, groupGenerationId).rebalanceAt !== undefined) refuse('REBALANCE_IN_PROGRESS');
      },
      leaveGroup: async ({ groupId, memberId }) => (check(groupId, memberId), this.expel(memberId)),
      offsetCommit: async ({ groupId, memberId, groupGenerationId, topics: [topic] }) => {
        const { rebalanceAt } = check(groupId, memberId, groupGenerationId);
        if (this.refusesCommitsInRebalance && rebalanceAt !== undefined) refuse('REBALANCE_IN_PROGRESS');
        kafka.partitionsOf(topic!.topic);
        const commits = topic!.partitions.map((commit) => [commit.partition, commit] as const);
        kafka.offsets.set(groupId, new Map([...(kafka.offsets.get(groupId) ?? []), ...commits]));
        if (this.commitDelayMs > 0) await sleepInBackground(kafka.clock, this.commitDelayMs);
      },
      offsetFetch: async ({ groupId, topics: [topic] }) => {
        check(groupId);
        const stored = (partition: number) => kafka.offsets.get(groupId)?.get(partition);
        const none = { offset: '-1', metadata: '' };
        const partitions = topic!.partitions.map(({ partition }) => ({ partition, ...(stored(partition) ?? none) }));
        return { responses: [{ partitions }] };
      },
      describeGroups: async ({ groupIds }) => ({ groups: [{ members: listMembers(check(groupIds[0]!)) }] }),
    };
  }

  /** Begins a rebalance, or ends it if all members have joined. */
  #rebalance(group: Group): void {
    const members = [...group.members.values()];
    group.assignments.resolve(new Map());
    if (group.rebalanceAt === undefined) this.#watchRebalance(group, (group.rebalanceAt = this.kafka.clock.now()));
    if (members.some(({ joined }) => joined === undefined)) return;
    group.generation++;
    group.rebalanceAt = undefined;
    group.assignments = Promise.withResolvers();
    for (const member of members) {
      member.joined!.resolve();
      Object.assign(member, { joined: undefined, seenAt: this.kafka.clock.now() });
    }
  }

  #watchRebalance(group: Group, since: number): void {
    this.kafka.clock.after(100, () => {
      if (group.rebalanceAt !== since) return;
      this.#expire(group);
      this.#watchRebalance(group, since);
    });
  }

  #expire({ members, rebalanceAt }: Group): void {
    if (this.isLoading || this.frozen.has(this.#nodeId)) return;
    const now = this.kafka.clock.now();
    const rebalanceMs = Math.max(...Array.from(members.values(), ({ rebalanceTimeout }) => rebalanceTimeout));
    const isOverdue = now - (rebalanceAt ?? now) > rebalanceMs;
    for (const [id, { joined, seenAt, sessionTimeout }] of members)
      if (joined === undefined && (isOverdue || now - seenAt > sessionTimeout)) this.expel(id);
  }
}
