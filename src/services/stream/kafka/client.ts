/* eslint-disable @typescript-eslint/no-explicit-any -- the types of kafkajs ask for `Buffer`, and have an overload for each event */

/** The part of a Kafka client that quorate uses. `new Kafka({ brokers })` of kafkajs 2.2 satisfies it. */
export interface KafkaClient {
  /** For offsets and metadata. */
  admin(): KafkaAdmin;
  /** For appends. */
  producer(config: {
    idempotent: boolean;
    allowAutoTopicCreation: boolean;
    createPartitioner: () => (args: { message: { partition?: number } }) => number;
  }): KafkaProducer;
  /** For each member of a group, and for reading. */
  consumer(config: {
    groupId: string;
    allowAutoTopicCreation: boolean;
    sessionTimeout?: number;
    rebalanceTimeout?: number;
    heartbeatInterval?: number;
    maxWaitTimeInMs?: number;
    retry?: { retries: number; initialRetryTime: number; restartOnFailure: () => Promise<boolean> };
  }): KafkaConsumer;
}

/** What each part of a {@link KafkaClient} has. */
export interface KafkaConnection {
  /** Called before its first request. */
  readonly connect: () => Promise<void>;
  /** Called when the streams close. */
  readonly disconnect: () => Promise<void>;
}

/** The admin of a {@link KafkaClient}. */
export interface KafkaAdmin extends KafkaConnection {
  /** Finds topics, and counts their partitions. */
  readonly fetchTopicMetadata: (options?: {
    topics: string[];
  }) => Promise<{ topics: { name: string; partitions: unknown[] }[] }>;
  /** The bounds of each partition. */
  readonly fetchTopicOffsets: (topic: string) => Promise<{ partition: number; low: string; high: string }[]>;
  /** For reading from a time. */
  readonly fetchTopicOffsetsByTimestamp: (
    topic: string,
    time: number,
  ) => Promise<{ partition: number; offset: string }[]>;
  /** What a group has committed. */
  readonly fetchOffsets: (options: {
    groupId: string;
    topics: string[];
  }) => Promise<{ partitions: { partition: number; offset: string; metadata: string | null }[] }[]>;
  /** For a stream that is missing. */
  readonly createTopics: (options: {
    topics: { topic: string; numPartitions: number; configEntries: { name: string; value: string }[] }[];
  }) => Promise<unknown>;
  /** For `delete` of a stream. */
  readonly deleteTopics: (options: { topics: string[] }) => Promise<unknown>;
  /** For `trim`. */
  readonly deleteTopicRecords: (options: {
    topic: string;
    partitions: { partition: number; offset: string }[];
  }) => Promise<unknown>;
  /** For the groups of a stream. */
  readonly listGroups: () => Promise<{ groups: { groupId: string }[] }>;
  /** For the members of a group. */
  readonly describeGroups: (ids: string[]) => Promise<{ groups: { members: { memberId: string }[] }[] }>;
  /** For `delete` of a group. */
  readonly deleteGroups: (ids: string[]) => Promise<unknown>;
}

/** The producer of a {@link KafkaClient}. */
export interface KafkaProducer extends KafkaConnection {
  /** One request with the records of several partitions. */
  readonly send: (batch: {
    topic: string;
    messages: { partition: number; key: string | null; value: string; headers: Record<string, string> }[];
  }) => Promise<{ partition: number; baseOffset?: string }[]>;
}

/** A record as a {@link KafkaConsumer} gets it. */
export interface KafkaMessage {
  readonly offset: string;
  readonly timestamp: string;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers?: Readonly<Record<string, Uint8Array | string | (Uint8Array | string)[] | undefined>> | undefined;
}

/** A consumer of a {@link KafkaClient}. */
export interface KafkaConsumer extends KafkaConnection {
  /** Listens to joins, rebalances, batches and crashes. */
  readonly on: (event: any, listener: (event: { payload: any }) => void) => unknown;
  /** Names its one topic. */
  readonly subscribe: (options: { topics: string[]; fromBeginning: boolean }) => Promise<void>;
  /** Joins its group, and fetches. */
  readonly run: (options: {
    autoCommit: boolean;
    eachBatch: (payload: { batch: { partition: number; messages: KafkaMessage[] } }) => Promise<void>;
  }) => Promise<void>;
  /** Says where the next fetch begins. */
  readonly seek: (place: { topic: string; partition: number; offset: string }) => void;
  /** Stops fetching some partitions. */
  readonly pause: (topics: { topic: string; partitions: number[] }[]) => void;
  /** Fetches them again. */
  readonly resume: (topics: { topic: string; partitions: number[] }[]) => void;
  /** Stores positions, under its generation. */
  readonly commitOffsets: (
    offsets: { topic: string; partition: number; offset: string; metadata: string }[],
  ) => Promise<void>;
}
