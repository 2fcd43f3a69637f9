import type { Clock } from '../../../base/core/clock.ts';
import { ClosedError } from '../../../base/core/errors.ts';
import type { KafkaConsumer, KafkaMessage } from './client.ts';
import { disconnectAfter } from './connection.ts';
import { fromKafka } from './errors.ts';
import { heartbeatMsOf } from './group-session.ts';
import type { Topics } from './topics.ts';

/** The shortest session timeout that a broker allows by default, in milliseconds. */
export const MIN_TTL_MS = 6000;

/** How long a fetch waits. The client obeys a seek, a resume and a stop only between two fetches. */
const FETCH_MS = 100;

/** The events of a kafkajs consumer, with the payload fields that we use. */
interface Events {
  readonly group_join: { readonly memberId: string; readonly memberAssignment: Readonly<Record<string, number[]>> };
  readonly rebalancing: unknown;
  readonly heartbeat: unknown;
  readonly commit_offsets: { readonly topics: readonly { readonly partitions: readonly { partition: number }[] }[] };
  /** Emitted even for a batch with only transaction markers or aborted records, which `eachBatch` does not receive. */
  readonly end_batch_process: {
    readonly partition: number;
    readonly firstOffset: string | null;
    readonly lastOffset: string;
    readonly highWatermark: string;
  };
  readonly crash: { readonly error: unknown };
}

/** One kafkajs consumer, from its start until it crashes or is closed. It never restarts by itself. */
export class ConsumerSession {
  readonly consumer: KafkaConsumer;
  readonly #clock: Clock;
  readonly #ended = new AbortController();
  #starting: Promise<void> = Promise.resolve();
  #closing: Promise<void> | undefined;

  constructor({ kafka, clock }: Topics, groupId: string, ttlMs: number) {
    this.#clock = clock;
    this.consumer = kafka.consumer({
      groupId,
      allowAutoTopicCreation: false,
      sessionTimeout: Math.ceil(ttlMs),
      rebalanceTimeout: Math.ceil(ttlMs),
      heartbeatInterval: heartbeatMsOf(ttlMs),
      maxWaitTimeInMs: FETCH_MS,
      // Joining a group needs retries. Keep the backoff minimal, because a delayed retry could send an old commit after
      // a rebalance, under the group's new generation.
      retry: { retries: 5, initialRetryTime: 1, restartOnFailure: async () => false },
    });
    this.on('crash', ({ error }) => this.fail(error));
  }

  /** A signal that aborts when the session ends, with the cause as its reason. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** Listens to an event until the session is over. A listener that throws ends the session. */
  on<Name extends keyof Events>(name: Name, listener: (payload: Events[Name]) => void): void {
    this.consumer.on(`consumer.${name}`, ({ payload }: { payload: Events[Name] }) =>
      this.withConsumer(() => listener(payload)),
    );
  }

  /** Calls the consumer unless the session is over. An error ends the session. */
  withConsumer(action: (consumer: KafkaConsumer) => void): void {
    try {
      if (!this.signal.aborted) action(this.consumer);
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Joins the group in the background.
   *
   * @param onBatch - called with each batch of messages, before the consumer emits the event for that batch
   */
  start(topic: string, onBatch: (messages: readonly KafkaMessage[], partition: number) => void = () => {}): void {
    const { consumer, signal } = this;
    const start = async (): Promise<void> => {
      await consumer.connect();
      await consumer.subscribe({ topics: [topic], fromBeginning: true });
      if (signal.aborted) return;
      await consumer.run({
        autoCommit: false,
        eachBatch: async ({ batch }) => onBatch(batch.messages, batch.partition),
      });
    };
    this.#starting = start().catch((error: unknown) => this.fail(error));
  }

  fail(error: unknown): void {
    this.#ended.abort(fromKafka(error));
  }

  /** Leaves the group. First waits for a join that is in progress, since kafkajs cannot cancel a join. */
  close(): Promise<void> {
    this.fail(new ClosedError('the consumer'));
    return (this.#closing ??= disconnectAfter(this.#clock, [this.#starting], this.consumer));
  }
}
