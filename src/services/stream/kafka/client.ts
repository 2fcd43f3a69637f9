/* eslint-disable @typescript-eslint/no-explicit-any -- the types of kafkajs ask for `Buffer`, and have an overload for each event */

/** What quorate calls of a Kafka client. `new Kafka({ brokers })` of kafkajs 2.2 is one. */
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
  readonly connect: () => Promise<void>;
  readonly disconnect: () => Promise<void>;
}

/** The admin of a {@link KafkaClient}. */
export interface KafkaAdmin extends KafkaConnection {
  readonly fetchTopicMetadata: (options?: {
    topics: string[];
  }) => Promise<{ topics: { name: string; partitions: unknown[] }[] }>;
  readonly fetchTopicOffsets: (topic: string) => Promise<{ partition: number; low: string; high: string }[]>;
  readonly fetchTopicOffsetsByTimestamp: (
    topic: string,
    time: number,
  ) => Promise<{ partition: number; offset: string }[]>;
  readonly fetchOffsets: (options: {
    groupId: string;
    topics: string[];
  }) => Promise<{ partitions: { partition: number; offset: string; metadata: string | null }[] }[]>;
  readonly createTopics: (options: {
    topics: { topic: string; numPartitions: number; configEntries: { name: string; value: string }[] }[];
  }) => Promise<unknown>;
  readonly deleteTopics: (options: { topics: string[] }) => Promise<unknown>;
  readonly deleteTopicRecords: (options: {
    topic: string;
    partitions: { partition: number; offset: string }[];
  }) => Promise<unknown>;
  readonly listGroups: () => Promise<{ groups: { groupId: string }[] }>;
  readonly describeGroups: (ids: string[]) => Promise<{ groups: { members: { memberId: string }[] }[] }>;
  readonly deleteGroups: (ids: string[]) => Promise<unknown>;
}

/** The producer of a {@link KafkaClient}. */
export interface KafkaProducer extends KafkaConnection {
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
  readonly on: (event: any, listener: (event: { payload: any }) => void) => unknown;
  readonly subscribe: (options: { topics: string[]; fromBeginning: boolean }) => Promise<void>;
  readonly run: (options: {
    autoCommit: boolean;
    eachBatch: (payload: { batch: { partition: number; messages: KafkaMessage[] } }) => Promise<void>;
  }) => Promise<void>;
  readonly seek: (place: { topic: string; partition: number; offset: string }) => void;
  readonly pause: (topics: { topic: string; partitions: number[] }[]) => void;
  readonly resume: (topics: { topic: string; partitions: number[] }[]) => void;
  readonly commitOffsets: (
    offsets: { topic: string; partition: number; offset: string; metadata: string }[],
  ) => Promise<void>;
}
