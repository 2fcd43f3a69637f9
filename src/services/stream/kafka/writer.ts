import { isTemporary } from '../../../base/core/error-meaning.js';
import { withUnknownOutcome } from '../../../base/core/outcome.js';
import { warn, type LogOptions } from '../../../base/core/report.js';
import { KeyedMutex } from '../../../base/waiting/index.js';
import { unavailableError } from '../../../io/client/errors.js';
import { MAX_APPEND_BYTES, recordBytes, type Append, type Appended, type StreamInfo } from '../engine.js';
import type { KafkaProducer } from './client.js';
import { connectClient, Connection } from './connection.js';
import { ignoreKafkaError } from './errors.js';
import { lacksOriginalKey, mayDelete, toMessage } from './record.js';
import type { Topics } from './topics.js';

/**
 * Errors that mean no producer id is available: the cluster has no controller or is too old, or the user lacks
 * `IdempotentWrite`.
 */
const NO_PRODUCER_ID = /BrokerNotFound|DoesNotSupportApiKey|^CLUSTER_AUTHORIZATION_FAILED/;

const UNKNOWN_POLICY_WARNING =
  "Kafka does not tell whether a topic is compacted, so the data null is written as JSON until a tombstone was read, and then as a tombstone; delete keys with format: 'bytes', and wrap a null in an object";
const KEY_AS_TEXT_WARNING =
  "a key such as base64:... or hash:... is written to Kafka as that text; to copy binary or long keys, open both streams with format: 'bytes'";

/**
 * Appends records. Each topic has at most one request in flight, even after its caller has given up, so a late request
 * cannot reorder records.
 */
export class Writer {
  readonly #topics: Topics;
  readonly #producer: Connection<KafkaProducer>;
  readonly #queues = new KeyedMutex<string>('appends to one stream');

  constructor(topics: Topics, logging: LogOptions) {
    // Idempotent and plain producers both wait for all in-sync replicas. Without a partitioner kafkajs prints a
    // warning.
    const connect = ({ idempotent }: { readonly idempotent: boolean }): Promise<KafkaProducer> =>
      connectClient(topics.kafka.producer({ idempotent, allowAutoTopicCreation: false, createPartitioner }));
    this.#topics = topics;
    this.#producer = new Connection(topics.clock, async () => {
      const producer = await ignoreKafkaError(NO_PRODUCER_ID, connect({ idempotent: true }));
      if (producer !== null) return producer;
      const risk = 'Kafka gives no producer id, so retries may duplicate records; grant the ACL IdempotentWrite';
      warn(logging, 'unsafe-setting', risk);
      return connect({ idempotent: false });
    });
  }

  append(stream: StreamInfo, appends: readonly Append[], signal?: AbortSignal): Promise<Appended[]> {
    return this.#queues.run(stream.name, signal, () =>
      this.#topics.withLayoutCheck(stream, signal, async () => {
        const hasNull = appends.some(({ records }) => records.some(mayDelete));
        const isCompacted = hasNull && (await this.#topics.isCompacted(stream.name, signal));
        if (isCompacted === null) this.#topics.warnAbout(stream.name, 'unsafe-setting', UNKNOWN_POLICY_WARNING);
        if (appends.some(({ records }) => records.some(lacksOriginalKey)))
          this.#topics.warnAbout(stream.name, 'not-encodable', KEY_AS_TEXT_WARNING);
        const nullIsTombstone = isCompacted ?? this.#topics.hasReadTombstone;
        const answers = new Map<Append, Appended>();
        for (
          let remaining = appends;
          remaining.length > 0;
          remaining = remaining.filter((append) => !answers.has(append))
        ) {
          signal?.throwIfAborted();
          await this.#send(stream.name, nextRequest(remaining), answers, nullIsTombstone).catch((error: unknown) => {
            throw appends.length === 1 || isTemporary(error) ? error : withUnknownOutcome(error);
          });
        }
        return appends.map((append) => answers.get(append)!);
      }),
    );
  }

  close(): Promise<void> {
    return this.#producer.close();
  }

  /**
   * Sends one request, and adds its results to `answers`. Some appends may get no result: kafkajs omits a partition
   * that moves to a broker which has already responded.
   */
  #send(
    topic: string,
    appends: readonly Append[],
    answers: Map<Append, Appended>,
    isCompacted: boolean,
  ): Promise<void> {
    const messages = appends.flatMap(({ partition, records }) =>
      records.map((record) => toMessage(partition, record, isCompacted)),
    );
    return this.#producer.use(async (producer) => {
      const written = await producer.send({ topic, messages });
      const offsets = new Map(written.map(({ partition, baseOffset }) => [partition, Number(baseOffset)]));
      const answered = appends.filter(({ partition }) => offsets.get(partition)! >= 0);
      if (answered.length === 0) throw unavailableError('Kafka', `no leader of the topic ${topic} took the records`);
      for (const append of answered) {
        const next = offsets.get(append.partition)! + append.records.length;
        offsets.set(append.partition, next);
        answers.set(append, { added: append.records.length, next, version: null });
      }
    });
  }
}

function createPartitioner(): (args: { message: { partition?: number } }) => number {
  return ({ message }) => message.partition!;
}

/** The first appends of each partition that fit into one batch. A broker accepts 1 MiB by default. */
function nextRequest(appends: readonly Append[]): Append[] {
  const sizes = new Map<number, number>();
  return appends.filter(({ partition, records }) => {
    const before = sizes.get(partition) ?? 0;
    const bytes = records.reduce((sum, record) => sum + recordBytes(record), before);
    sizes.set(partition, bytes);
    return before === 0 || bytes <= MAX_APPEND_BYTES;
  });
}
