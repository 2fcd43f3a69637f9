/** The requests and responses of a kafkajs `Broker` that carry records. */

/** A record as a broker sends it. Records in old message formats have no `batchContext`. */
export interface KafkaMessage {
  readonly offset: string;
  readonly timestamp: string;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers?: Readonly<Record<string, Uint8Array | string | (Uint8Array | string)[] | undefined>> | undefined;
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
  readonly messages: readonly KafkaMessage[];
  readonly abortedTransactions?: readonly { readonly producerId: string; readonly firstOffset: string }[];
}

type PerPartition<Fields> = { topic: string; partitions: ({ partition: number } & Fields)[] }[];

/** The part of kafkajs's `Broker` that reads. */
export interface Broker {
  fetch(request: {
    isolationLevel: number;
    maxWaitTime: number;
    topics: PerPartition<{ fetchOffset: string; maxBytes: number }>;
  }): Promise<{ responses: { topicName: string; partitions: FetchedPartition[] }[] }>;
  listOffsets(request: {
    isolationLevel: number;
    topics: PerPartition<{ timestamp: number }>;
  }): Promise<{ responses: { partitions: { partition: number; offset: string }[] }[] }>;
}

/** A record to append. Bytes must be in a `Buffer`. A header's value may also be an array. */
export interface OutgoingMessage {
  readonly partition: number;
  readonly key: Uint8Array | string | null;
  readonly value: Uint8Array | string | null;
  readonly headers: NonNullable<KafkaMessage['headers']>;
}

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
  readonly brokers: readonly { nodeId: number; host: string; port: number }[];
  readonly topicMetadata: readonly { partitionMetadata: { partitionId: number; leader: number }[] }[];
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
