/**
 * Access to the internal broker connections of kafkajs, so that a partition can be fetched without joining a consumer
 * group.
 */
import type { KafkaClient, KafkaMessage, KafkaProducer } from './client.ts';

/** A record as a broker sends it. Records in old message formats have no `batchContext`. */
interface RawMessage extends KafkaMessage {
  readonly isControlRecord?: boolean;
  readonly batchContext?: {
    readonly firstOffset: string;
    readonly lastOffsetDelta: number;
    readonly producerId: string;
    readonly inTransaction: boolean;
  };
}

/** The answer to a fetch, for one partition. It may begin before the offset that was asked for. */
export interface FetchedPartition {
  readonly partition: number;
  readonly highWatermark: string;
  /** Where the first open transaction begins, or else the high watermark. */
  readonly lastStableOffset?: string;
  readonly messages: readonly RawMessage[];
  readonly abortedTransactions?: readonly { readonly producerId: string; readonly firstOffset: string }[];
}

type PerPartition<Fields> = { topic: string; partitions: ({ partition: number } & Fields)[] }[];

/** The part of kafkajs's `Broker` that is used. */
export interface Broker {
  fetch(request: {
    isolationLevel: number;
    maxWaitTime: number;
    topics: PerPartition<{ fetchOffset: string; maxBytes: number }>;
  }): Promise<{ responses: { topicName: string; partitions: FetchedPartition[] }[] }>;
  listOffsets(request: {
    isolationLevel: number;
    topics: PerPartition<{ timestamp: number }>;
  }): Promise<{ responses: { partitions: { partition?: number; offset: string }[] }[] }>;
}

export type OutgoingMessage = Parameters<KafkaProducer['send']>[0]['messages'][number];

/** The part of kafkajs's `Broker` that appends. */
export interface ProducingBroker {
  initProducerId(request: { transactionTimeout: number }): Promise<{ producerId: string; producerEpoch: number }>;
  produce(request: {
    producerId: string;
    producerEpoch: number;
    timeout: number;
    compression: number;
    topicData: PerPartition<{ firstSequence: number; messages: readonly OutgoingMessage[] }>;
  }): Promise<{ topics: { partitions: { partition: number; baseOffset: string }[] }[] }>;
}

export interface Metadata {
  readonly brokers?: readonly { nodeId: number; host: string; port: number }[];
  readonly topicMetadata: readonly { partitionMetadata: { partitionId: number; leader: number }[] }[];
}

/** The part of kafkajs's `Cluster` that is used. */
export interface Cluster {
  connect(): Promise<void>;
  disconnect(): Promise<void>;
  getNodeIds(): string[];
  findBroker(node: { nodeId: string }): Promise<Broker>;
  /** `null` if all brokers answer with an error. */
  metadata(request: { topics: string[]; except?: string }): Promise<Metadata | null>;
}

/**
 * Returns kafkajs's internal connection pool (`Cluster`), or `null` if the client does not expose one. kafkajs passes
 * the pool to the partition assigners of a new consumer, so this creates a consumer only to capture it, and never
 * starts that consumer.
 */
export function clusterOf(kafka: KafkaClient): Cluster | null {
  let found: Cluster | null = null;
  kafka.consumer({
    groupId: 'quorate',
    allowAutoTopicCreation: false,
    metadataMaxAge: 0,
    retry: { retries: 2, initialRetryTime: 10, restartOnFailure: async () => false },
    partitionAssigners: [({ cluster }: { cluster?: Cluster }) => void (found = cluster ?? null)],
  });
  return found;
}

/**
 * Whether the program or a tracing library has replaced a method of kafkajs. Such a wrapper may add headers or rename
 * groups, so requests must go through it.
 *
 * Compatibility: 1.0.0 called these methods, so its programs declare no wrapper. Only the source text reveals a patched
 * prototype; minifiers keep this key.
 */
export function isWrapped(kafka: KafkaClient, method: keyof KafkaClient): boolean {
  return !Function.prototype.toString.call(Reflect.get(kafka, method)).includes('instrumentationEmitter');
}

/** Returns the committed records from an offset on, without transaction markers and aborted records. */
export function committedMessagesOf(
  { messages, abortedTransactions = [] }: FetchedPartition,
  from: number,
): KafkaMessage[] {
  const upcomingAborts = [...abortedTransactions].sort((a, b) => Number(b.firstOffset) - Number(a.firstOffset));
  const abortedProducers = new Set<string>();
  return messages.filter(({ offset, isControlRecord = false, batchContext }) => {
    while (upcomingAborts.length > 0 && Number(upcomingAborts.at(-1)!.firstOffset) <= Number(offset))
      abortedProducers.add(upcomingAborts.pop()!.producerId);
    if (isControlRecord) abortedProducers.delete(batchContext!.producerId);
    const isAborted = batchContext?.inTransaction === true && abortedProducers.has(batchContext.producerId);
    return !isControlRecord && !isAborted && Number(offset) >= from;
  });
}

/**
 * Returns the offset for the next fetch. It is based on the end of the last batch instead of the last message, since
 * compaction may have removed the batch's last records. An answer without messages stands for a batch that it has emptied.
 */
export function nextOffsetOf({ messages }: FetchedPartition, from: number): number {
  if (messages.length === 0) return from + 1;
  const { offset, batchContext: batch } = messages.at(-1)!;
  return 1 + Math.max(from, batch === undefined ? Number(offset) : Number(batch.firstOffset) + batch.lastOffsetDelta);
}
