import { isTemporary } from '../../../base/core/error-meaning.ts';
import { withUnknownOutcome } from '../../../base/core/outcome.ts';
import { warn, type LogOptions } from '../../../base/core/report.ts';
import { KeyedMutex } from '../../../base/waiting/index.ts';
import { unavailableError } from '../../../io/client/errors.ts';
import type { Append } from '../engine.ts';
import { nextRequest, type Answers, type Delivery } from './answers.ts';
import type { KafkaProducer } from './client.ts';
import { connectClient, Connection } from './connection.ts';
import { ignoreKafkaError } from './errors.ts';
import type { Topics } from './topics.ts';

/**
 * Errors that mean no producer id is available: the cluster has no controller or is too old, or the user lacks
 * `IdempotentWrite`.
 */
const NO_PRODUCER_ID = /BrokerNotFound|DoesNotSupportApiKey|^CLUSTER_AUTHORIZATION_FAILED/;

/**
 * Appends through the client's own producer, where `Producer` cannot work. Each topic has at most one request in flight,
 * even after its caller has given up, so a late request cannot reorder records. If `send` itself fails, the
 * retry has another producer id, and may store the records again.
 */
export class ClientProducer {
  readonly #producer: Connection<KafkaProducer>;
  readonly #answers: Answers;
  readonly #compression: number;
  readonly #queues = new KeyedMutex<string>('appends to one stream');

  constructor(topics: Topics, answers: Answers, compression: number, logging: LogOptions) {
    // Idempotent and plain producers both wait for all in-sync replicas. Without a partitioner kafkajs prints a
    // warning.
    const connect = ({ idempotent }: { readonly idempotent: boolean }): Promise<KafkaProducer> =>
      connectClient(topics.kafka.producer({ idempotent, allowAutoTopicCreation: false, createPartitioner }));
    this.#answers = answers;
    this.#compression = compression;
    this.#producer = new Connection(topics.clock, async () => {
      const producer = await ignoreKafkaError(NO_PRODUCER_ID, connect({ idempotent: true }));
      if (producer !== null) return producer;
      const risk = 'Kafka gives no producer id, so retries may duplicate records; grant the ACL IdempotentWrite';
      warn(logging, 'unsafe-setting', risk);
      return connect({ idempotent: false });
    });
  }

  /** Gets an answer for each append, or throws. */
  deliver(delivery: Delivery): Promise<void> {
    const { topic, appends, signal } = delivery;
    return this.#queues.run(topic, signal, async () => {
      for (let rest = this.#answers.lacking(appends); rest.length > 0; rest = this.#answers.lacking(rest)) {
        signal?.throwIfAborted();
        await this.#send(delivery, nextRequest(rest)).catch((error: unknown) => {
          if (this.#answers.lacking(rest).length === 0) return;
          throw appends.length === 1 || isTemporary(error) ? error : withUnknownOutcome(error);
        });
      }
    });
  }

  close(): Promise<void> {
    return this.#producer.close();
  }

  /**
   * Sends one request, and notes its results. Some appends may get no result: kafkajs omits a partition that moves to a
   * broker which has already responded.
   */
  #send({ topic, toMessages }: Delivery, appends: readonly Append[]): Promise<void> {
    const compression = this.#compression;
    const request = { topic, messages: appends.flatMap(toMessages), ...(compression > 0 && { compression }) };
    const partitions = new Set(appends.map(({ partition }) => partition));
    return this.#producer.use(async (producer) => {
      const written = await producer.send(request);
      const stored = written.filter(
        ({ partition, baseOffset }) => partitions.has(partition) && Number(baseOffset) >= 0,
      );
      if (stored.length === 0) throw unavailableError('Kafka', `no leader of the topic ${topic} took the records`);
      for (const { partition, baseOffset } of stored)
        this.#answers.accept(
          appends.filter((append) => append.partition === partition),
          Number(baseOffset),
        );
    });
  }
}

function createPartitioner(): (args: { message: { partition?: number } }) => number {
  return ({ message }) => message.partition!;
}
