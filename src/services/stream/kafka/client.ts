/* eslint-disable @typescript-eslint/no-explicit-any -- the types of kafkajs ask for `Buffer`, and have an overload for each event */

/** The part of a Kafka client that quorate uses. `new Kafka({ brokers })` of kafkajs 2.2 satisfies it. */
export interface KafkaClient {
  /** Creates an admin client, for offsets and metadata. */
  admin(): KafkaAdmin;
  /** Creates a producer, for appends if the client is wrapped. */
  producer(config: {
    idempotent: boolean;
    allowAutoTopicCreation: boolean;
    createPartitioner: () => (args: { message: { partition?: number } }) => number;
  }): KafkaProducer;
  /** Creates a consumer, for each member of a group and for reading. */
  consumer(config: {
    groupId: string;
    allowAutoTopicCreation: boolean;
    sessionTimeout?: number;
    rebalanceTimeout?: number;
    heartbeatInterval?: number;
    maxWaitTimeInMs?: number;
    metadataMaxAge?: number;
    partitionAssigners?: any[];
    retry?: { retries: number; initialRetryTime: number; restartOnFailure: () => Promise<boolean> };
  }): KafkaConsumer;
}

/** The methods that the admin, producer and consumer of a {@link KafkaClient} have in common. */
export interface KafkaConnection {
  /** Connects to the brokers. Called before the first request. */
  readonly connect: () => Promise<void>;
  /** Disconnects from the brokers. Called when the streams close. */
  readonly disconnect: () => Promise<void>;
}

/** The admin client of a {@link KafkaClient}. */
export interface KafkaAdmin extends KafkaConnection {
  /** Finds topics, and counts their partitions. */
  readonly fetchTopicMetadata: (options?: {
    topics: string[];
  }) => Promise<{ topics: { name: string; partitions: unknown[] }[] }>;
  /** Returns the low and high offsets of each partition of a topic. */
  readonly fetchTopicOffsets: (topic: string) => Promise<{ partition: number; low: string; high: string }[]>;
  /** Returns each partition's offset at a time. Used to read from that time. */
  readonly fetchTopicOffsetsByTimestamp: (
    topic: string,
    time: number,
  ) => Promise<{ partition: number; offset: string }[]>;
  /** Returns the offsets that a group has committed. */
  readonly fetchOffsets: (options: {
    groupId: string;
    topics: string[];
  }) => Promise<{ partitions: { partition: number; offset: string; metadata: string | null }[] }[]>;
  /** Used to check whether a topic is compacted. Without it, JSON's `null` is never written as a tombstone. */
  readonly describeConfigs?: (options: {
    resources: { type: number; name: string; configNames: string[] }[];
    includeSynonyms: boolean;
  }) => Promise<{ resources: { configEntries: { configValue: string }[] }[] }>;
  /** Creates topics. Used when a stream is missing. */
  readonly createTopics: (options: {
    topics: { topic: string; numPartitions: number; configEntries: { name: string; value: string }[] }[];
  }) => Promise<unknown>;
  /** Deletes topics. Used by `delete` of a stream. */
  readonly deleteTopics: (options: { topics: string[] }) => Promise<unknown>;
  /** Deletes a topic's records before the given offsets. Used by `trim`. */
  readonly deleteTopicRecords: (options: {
    topic: string;
    partitions: { partition: number; offset: string }[];
  }) => Promise<unknown>;
  /** Lists the consumer groups. Used to find the groups of a stream. */
  readonly listGroups: () => Promise<{ groups: { groupId: string }[] }>;
  /** Returns the members of consumer groups. */
  readonly describeGroups: (ids: string[]) => Promise<{ groups: { members: { memberId: string }[] }[] }>;
  /** Deletes consumer groups. Used by `delete` of a group. */
  readonly deleteGroups: (ids: string[]) => Promise<unknown>;
}

/** The producer of a {@link KafkaClient}. */
export interface KafkaProducer extends KafkaConnection {
  /**
   * Sends the records of several partitions in one request. A key or value is a string, a `Buffer` or `null`. A header
   * is a string, a `Buffer`, or an array of them.
   */
  readonly send: (batch: {
    topic: string;
    /** The number of the codec in Kafka's protocol. Set only with the option `compression`. */
    compression?: number;
    messages: { partition: number; key: any; value: any; headers: Record<string, any> }[];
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
  /** Subscribes the consumer to its topic. */
  readonly subscribe: (options: { topics: string[]; fromBeginning: boolean }) => Promise<void>;
  /** Joins the consumer's group, and starts fetching. */
  readonly run: (options: {
    autoCommit: boolean;
    eachBatch: (payload: { batch: { partition: number; messages: KafkaMessage[] } }) => Promise<void>;
  }) => Promise<void>;
  /** Sets the offset at which the next fetch of a partition begins. */
  readonly seek: (position: { topic: string; partition: number; offset: string }) => void;
  /** Stops fetching some partitions. */
  readonly pause: (topics: { topic: string; partitions: number[] }[]) => void;
  /** Resumes fetching paused partitions. */
  readonly resume: (topics: { topic: string; partitions: number[] }[]) => void;
  /** Commits offsets, under the consumer's current group generation. */
  readonly commitOffsets: (
    offsets: { topic: string; partition: number; offset: string; metadata: string }[],
  ) => Promise<void>;
}
