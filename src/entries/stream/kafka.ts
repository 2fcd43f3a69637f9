/**
 * Streams on Kafka, with Kafka's own consumer groups, through your client of the package `kafkajs`.
 *
 * @module stream/kafka
 */
export { kafkaStreams, type KafkaStreamsOptions } from '../../services/stream/kafka/engine.ts';
export type { KafkaAdmin, KafkaClient, KafkaConnection } from '../../services/stream/kafka/client.ts';
