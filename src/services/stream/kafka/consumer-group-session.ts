import { unavailableError } from '../../../io/client/errors.ts';
import { fetchOffsets, type FetchedOffsets, type OffsetCommit } from './commits.ts';
import { fromKafka } from './errors.ts';
import type { GroupSession, SessionContext } from './group-session.ts';
import { ConsumerSession } from './session.ts';

/**
 * Takes part in a group through a paused kafkajs consumer, for clients that wrap it or hide their brokers. That
 * consumer rejoins without waiting for the drain. Handlers can finish and commit only if their partition stays here.
 */
export class ConsumerGroupSession extends ConsumerSession implements GroupSession {
  readonly #context: SessionContext;
  /** The partitions whose last commit the broker has acknowledged. */
  readonly #acknowledgedPartitions = new Set<number>();

  constructor(context: SessionContext) {
    const { topics, stream, groupId, member } = context;
    super(topics, groupId, member.ttlMs);
    this.#context = context;
    /** When the last response arrived; `undefined` while the consumer joins. */
    let answeredAt: number | undefined;
    this.on('group_join', ({ memberId, memberAssignment }) => {
      const partitions = memberAssignment[stream.name] ?? [];
      this.consumer.pause([{ topic: stream.name, partitions }]);
      answeredAt = topics.clock.now();
      context.onIdentified(memberId);
      context.onAssigned(partitions, answeredAt + member.ttlMs);
    });
    this.on('heartbeat', () => {
      // After a temporary error, kafkajs abandons its join and continues with the former generation.
      if (answeredAt === undefined) throw unavailableError('Kafka', 'the consumer could not rejoin its group');
      // A heartbeat's send time is unknown, but it was sent after the previous response.
      context.onConfirmed(answeredAt + member.ttlMs);
      answeredAt = topics.clock.now();
    });
    this.on('rebalancing', () => {
      answeredAt = undefined;
      void context.drain();
    });
    this.on('commit_offsets', ({ topics }) => {
      for (const { partition } of topics.flatMap(({ partitions }) => partitions))
        this.#acknowledgedPartitions.add(partition);
    });
    this.start(stream.name);
  }

  async commit(commit: OffsetCommit): Promise<void> {
    this.#acknowledgedPartitions.delete(commit.partition);
    await this.consumer
      .commitOffsets([{ topic: this.#context.stream.name, ...commit }])
      .catch((error: unknown) => Promise.reject(fromKafka(error)));
    // A crashing kafkajs consumer resolves without sending the request.
    if (!this.#acknowledgedPartitions.has(commit.partition))
      throw unavailableError('Kafka', 'the consumer has stopped');
  }

  fetchOffsets(): Promise<FetchedOffsets> {
    const { topics, stream, groupId } = this.#context;
    return fetchOffsets(topics, stream, groupId);
  }

  async fetchMemberIds(): Promise<readonly string[]> {
    const { topics, groupId } = this.#context;
    const { groups } = await topics.admin.use((admin) => admin.describeGroups([groupId]));
    return groups.flatMap(({ members }) => members.map(({ memberId }) => memberId));
  }
}
