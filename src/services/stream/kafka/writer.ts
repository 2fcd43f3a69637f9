import { InvalidOptionError, isQuorateError } from '../../../base/core/errors.ts';
import type { LogOptions } from '../../../base/core/report.ts';
import { unlessAborted } from '../../../base/waiting/index.ts';
import type { Append, Appended, StreamInfo } from '../engine.ts';
import { Answers, type Delivery } from './answers.ts';
import { ClientProducer } from './client-producer.ts';
import { isWrapped } from './cluster.ts';
import { Producer } from './producer.ts';
import { lacksOriginalKey, mayDelete, toMessage } from './record.ts';
import type { Topics } from './topics.ts';

/** The codecs in the order of their numbers in Kafka's protocol. */
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];

const UNKNOWN_POLICY_WARNING =
  "Kafka does not tell whether a topic is compacted, so the data null is written as JSON until a tombstone was read, and then as a tombstone; delete keys with format: 'bytes', and wrap a null in an object";
const KEY_AS_TEXT_WARNING =
  "a key such as base64:... or hash:... is written to Kafka as that text; to copy binary or long keys, open both streams with format: 'bytes'";

/** Appends records. An attempt that repeats an earlier one stores no record again. */
export class Writer {
  readonly #topics: Topics;
  readonly #answers = new Answers();
  readonly #compression: number;
  readonly #fallback: ClientProducer;
  readonly #isWrapped: boolean;
  #producer: Producer | undefined;

  /** @throws InvalidOptionError */
  constructor(topics: Topics, options: LogOptions & { readonly compression?: string }) {
    const { compression = 'none' } = options;
    this.#topics = topics;
    this.#isWrapped = isWrapped(topics.kafka, 'producer');
    this.#compression = CODECS.indexOf(compression);
    if (this.#compression < 0) throw new InvalidOptionError('compression', compression, `one of ${CODECS.join(', ')}`);
    this.#fallback = new ClientProducer(topics, this.#answers, this.#compression, options);
  }

  /** Whether concurrent appends to different partitions share requests, and do not wait for each other. */
  get separatesPartitions(): boolean {
    return this.#getProducer()?.isRefused === false;
  }

  async append(stream: StreamInfo, appends: readonly Append[], signal?: AbortSignal): Promise<Appended[]> {
    const topic = stream.name;
    const write = async (): Promise<void> => {
      const delivery = { topic, appends, signal, toMessages: await this.#encoderOf(topic, appends, signal) };
      const producer = this.#getProducer();
      const hasId = producer && (await unlessAborted(producer.identify(topic, appends[0]?.partition ?? 0), signal));
      await (hasId ? producer : this.#fallback).deliver(delivery);
    };
    try {
      await this.#topics.withLayoutCheck(stream, signal, write);
    } catch (error) {
      if (isQuorateError(error, 'stream-deleted')) this.forget(topic);
      throw error;
    }
    signal?.throwIfAborted(); // the results are left for the next attempt
    return this.#answers.take(appends);
  }

  /** Call this when a topic was deleted. */
  forget(topic: string): void {
    this.#producer?.forget(topic);
  }

  close(): Promise<void> {
    return this.#fallback.close();
  }

  #getProducer(): Producer | undefined {
    const { brokers, leaders, clock } = this.#topics;
    if (this.#isWrapped || !brokers || !leaders) return undefined;
    const parts = { brokers, leaders, clock, answers: this.#answers, compression: this.#compression };
    return (this.#producer ??= new Producer(parts));
  }

  async #encoderOf(topic: string, appends: readonly Append[], signal?: AbortSignal): Promise<Delivery['toMessages']> {
    const hasNull = appends.some(({ records }) => records.some(mayDelete));
    const isCompacted = hasNull && (await this.#topics.isCompacted(topic, signal));
    if (isCompacted === null) this.#topics.warnAbout(topic, 'unsafe-setting', UNKNOWN_POLICY_WARNING);
    if (appends.some(({ records }) => records.some(lacksOriginalKey)))
      this.#topics.warnAbout(topic, 'not-encodable', KEY_AS_TEXT_WARNING);
    const nullIsTombstone = isCompacted ?? this.#topics.hasReadTombstone;
    return ({ partition, records }) => records.map((record) => toMessage(partition, record, nullIsTombstone));
  }
}
