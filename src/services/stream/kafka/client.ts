/** A client of kafkajs 2.2.4: `new Kafka({ brokers })`. quorate also uses its internals, so no other object will do. */
export interface KafkaClient {
  /** Creates an admin client, which manages topics and groups. */
  admin(): KafkaAdmin;
}

/** The methods that connect and disconnect a {@link KafkaAdmin}. */
export interface KafkaConnection {
  /** Connects to the brokers. Called before the first request. */
  readonly connect: () => Promise<void>;
  /** Disconnects from the brokers. Called when the streams close. */
  readonly disconnect: () => Promise<void>;
}

/** The admin client of a {@link KafkaClient}. */
export interface KafkaAdmin extends KafkaConnection {
  /** Lists the topics with their partitions. */
  readonly fetchTopicMetadata: () => Promise<{ topics: { name: string; partitions: unknown[] }[] }>;
  /** Returns the offsets that a group has committed. */
  readonly fetchOffsets: (options: {
    groupId: string;
    topics: string[];
  }) => Promise<{ partitions: { partition: number; offset: string; metadata: string | null }[] }[]>;
  /** Used to check whether a topic is compacted. */
  readonly describeConfigs: (options: {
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
