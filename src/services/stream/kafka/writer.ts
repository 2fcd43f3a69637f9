import { InvalidOptionError, isQuorateError } from '../../../core/errors.ts';
import type { RetryOptions } from '../../../core/waiting/index.ts';
import type { Append, Appended, StreamInfo } from '../engine.ts';
import { Answers, type Delivery } from './answers.ts';
import { addCodecs, CODEC_NAMES } from './codecs.ts';
import { Producer } from './producer.ts';
import { lacksOriginalKey, mayDelete, toMessage } from './record.ts';
import type { Topics } from './topics.ts';

const UNKNOWN_POLICY_WARNING =
  "Kafka does not tell whether a topic is compacted, so the data null is written as JSON until a tombstone was read, and then as a tombstone; delete keys with format: 'bytes', and wrap a null in an object";
const KEY_AS_TEXT_WARNING =
  "a key such as base64:... or hash:... is written to Kafka as that text; to copy binary or long keys, open both streams with format: 'bytes'";

/** Appends records. An attempt that repeats an earlier one stores no record again. */
export class Writer {
  readonly #topics: Topics;
  readonly #answers = new Answers();
  readonly #compression: number;
  readonly #producer: Producer;

  /** @throws InvalidOptionError */
  constructor(topics: Topics, retryOptions: RetryOptions, codec = 'none') {
    const { brokers, leaders, clock } = topics;
    const compression = CODEC_NAMES.indexOf(codec);
    if (compression < 0) throw new InvalidOptionError('compression', codec, `one of ${CODEC_NAMES.join(', ')}`);
    this.#topics = topics;
    this.#compression = compression;
    this.#producer = new Producer({ brokers, leaders, clock, retryOptions, answers: this.#answers, compression });
  }

  async append(stream: StreamInfo, appends: readonly Append[], signal?: AbortSignal): Promise<Appended[]> {
    const topic = stream.name;
    const write = async (): Promise<void> => {
      if (this.#compression > 0) await addCodecs(this.#compression);
      const toMessages = await this.#encoderOf(topic, appends, signal);
      await this.#producer.deliver({ topic, appends, signal, toMessages });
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
    this.#producer.forget(topic);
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
