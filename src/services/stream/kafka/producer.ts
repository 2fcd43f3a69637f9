/**
 * An idempotent producer. A broker stores a batch once if each resend has the same producer id and sequence numbers, and
 * comes before the partition's next batch. The producer of kafkajs cannot keep them after a failed `send`.
 */
import type { Clock } from '../../../core/clock.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import { QuorateError } from '../../../core/errors.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import { exponentialMs, KeyedMutex, retryTemporary, soon, type RetryOptions } from '../../../core/waiting/index.ts';
import { unavailableError, UnconfirmedError } from '../../../engines/client/errors.ts';
import { ATTEMPT_MS } from '../../engine-client/link.ts';
import { MAX_PARTITIONS, MAX_STREAMS, type Append } from '../engine.ts';
import { nextRequest, type Answers, type Delivery } from './answers.ts';
import type { Brokers } from './brokers.ts';
import { findKafkaError, fromKafka, RECORD_REFUSED } from './errors.ts';
import { LATEST, type Leaders } from './leaders.ts';
import type { OutgoingMessage } from './messages.ts';

/**
 * How long a leader may wait for its replicas before it answers with a timeout. It is short at first, because the
 * request holds up a connection that other partitions share.
 */
const MIN_REPLICATION_MS = 2000;
const MAX_REPLICATION_MS = 16_000;

/** For this long after its last attempt, a batch without an answer is resent even for another call. */
const ABANDON_MS = 60_000;

const MAX_EPOCH = 2 ** 15 - 1;
const MAX_SEQUENCE = 2 ** 30;
const MAX_TRACKED = MAX_STREAMS * MAX_PARTITIONS;

/** The leader has not stored the batch, and no longer accepts this producer. */
const PRODUCER_REFUSED = /^(OUT_OF_ORDER_SEQUENCE|UNKNOWN_PRODUCER_ID|INVALID_PRODUCER_)/;

/** A broker that has just started has no producer ids yet. kafkajs has the older names of these errors. */
const BROKER_STARTING = /^GROUP_(LOAD_IN_PROGRESS|COORDINATOR_NOT_AVAILABLE)/;

interface Identity {
  readonly producerId: string;
  readonly producerEpoch: number;
  /** The next sequence number, by topic and partition. */
  readonly sequences: Map<string, number>;
}

interface Batch {
  readonly topic: string;
  readonly partition: number;
  readonly appends: readonly Append[];
  readonly messages: readonly OutgoingMessage[];
  readonly identity: Identity;
  readonly firstSequence: number;
  /** How often the batch was sent. */
  sends: number;
  triedAt: number;
  /** Whether its last request had other batches, so that its error may not be its own. */
  hadCompany: boolean;
}

interface ProducerParts {
  readonly clock: Clock;
  readonly retryOptions: RetryOptions;
  readonly brokers: Brokers;
  readonly leaders: Leaders;
  readonly answers: Answers;
  readonly compression: number;
}

/** Sends one batch at a time for each partition. Batches that are ready together share a request to their leader. */
export class Producer {
  readonly #parts: ProducerParts;
  readonly #turns = new KeyedMutex<string>('appends to one partition');
  /** The batch of each partition that has no answer yet, and may be stored. */
  readonly #unsettled = new Map<string, Batch>();
  /** The requests that still take batches. */
  readonly #requests = new Map<
    string,
    { readonly batches: Batch[]; readonly offsets: PromiseWithResolvers<Map<number, number>> }
  >();
  #identity: Identity | undefined;
  #identifying: Promise<Identity> | undefined;

  constructor(parts: ProducerParts) {
    this.#parts = parts;
  }

  /** Gets an answer for each append, or throws. */
  async deliver(delivery: Delivery): Promise<void> {
    const byPartition = new Map<number, Append[]>();
    for (const append of delivery.appends) {
      if (!byPartition.has(append.partition)) byPartition.set(append.partition, []);
      byPartition.get(append.partition)!.push(append);
    }
    const write = ([partition, appends]: [number, Append[]]): Promise<void> =>
      this.#turns.run(keyOf(delivery.topic, partition), delivery.signal, () =>
        this.#writePartition({ ...delivery, appends }, partition),
      );
    await Promise.all(Array.from(byPartition, write));
  }

  /** Gives up the batches of a deleted topic, so that they do not reach a new one with its name. */
  forget(topic: string): void {
    for (const batch of this.#unsettled.values()) if (batch.topic === topic) this.#abandon(batch);
  }

  async #writePartition(delivery: Delivery, partition: number): Promise<void> {
    const { clock, answers } = this.#parts;
    const key = keyOf(delivery.topic, partition);
    let maxAppends = Infinity;
    for (let rest = answers.lacking(delivery.appends); rest.length > 0; rest = answers.lacking(rest)) {
      delivery.signal?.throwIfAborted();
      const earlier = this.#unsettled.get(key);
      if (earlier !== undefined && clock.now() - earlier.triedAt > ABANDON_MS) {
        this.#abandon(earlier);
        continue;
      }
      let batch = earlier;
      try {
        batch ??= await this.#newBatch(delivery, nextRequest(rest).slice(0, maxAppends));
      } catch (error) {
        delivery.signal?.throwIfAborted();
        if (isTemporary(error)) throw error;
        return answers.refuse(rest, fromKafka(error)); // the call's other appends may be stored
      }
      try {
        await this.#send(batch);
      } catch (error) {
        if (batch.hadCompany) continue;
        if (isTemporary(error) && findKafkaError(error, PRODUCER_REFUSED) === undefined) throw error;
        this.#retire(batch);
        if (isTemporary(error)) {
          this.#identity = undefined;
          throw error;
        }
        const isRecordRefused = findKafkaError(error, RECORD_REFUSED) !== undefined;
        // Halve the batch until the append with the bad record is alone.
        if (isRecordRefused && batch.appends.length > 1) maxAppends = Math.ceil(batch.appends.length / 2);
        else
          answers.refuse(
            batch.appends,
            fromKafka(isRecordRefused || batch.sends < 2 ? error : withUnknownOutcome(error)),
          );
      }
    }
  }

  /** Gets a producer id, without which a resend could store its records twice. */
  #identify(topic: string, partition: number, signal: AbortSignal | undefined): Promise<Identity> {
    const { brokers, leaders, clock, retryOptions } = this.#parts;
    const ask = async (nodeId: string): Promise<Identity> => {
      const { producerId, producerEpoch } = await brokers
        .call(nodeId, 'offsets', topic, (one) => one.initProducerId({ transactionTimeout: 60_000 }))
        .catch((error: unknown) => Promise.reject(explainMissingId(topic, error)));
      return (this.#identity = { producerId, producerEpoch, sequences: new Map() });
    };
    const share = async (nodeId: string): Promise<Identity> =>
      this.#identity ?? (this.#identifying ??= ask(nodeId).finally(() => (this.#identifying = undefined)));
    const until = clock.now() + ATTEMPT_MS;
    return retryTemporary(
      { ...retryOptions, signal },
      () => leaders.withLeader(topic, partition, signal, share),
      (error) => findKafkaError(error, BROKER_STARTING) !== undefined && clock.now() < until,
    );
  }

  async #newBatch({ topic, toMessages, signal }: Delivery, appends: readonly Append[]): Promise<Batch> {
    const { partition } = appends[0]!;
    const identity = this.#identity ?? (await this.#identify(topic, partition, signal));
    const firstSequence = identity.sequences.get(keyOf(topic, partition)) ?? 0;
    const messages = appends.flatMap(toMessages);
    return { topic, partition, appends, messages, identity, firstSequence, sends: 0, triedAt: 0, hadCompany: false };
  }

  async #send(batch: Batch): Promise<void> {
    const { clock, leaders, answers } = this.#parts;
    const { topic, partition, identity, messages } = batch;
    const key = keyOf(topic, partition);
    batch.hadCompany = false;
    const sending = leaders.withLeader(topic, partition, undefined, async (nodeId) => {
      this.#unsettled.set(key, batch);
      const offset = (await this.#request(nodeId, batch)).get(partition) ?? -1;
      if (offset < 0) throw unavailableError('Kafka', `no leader of the topic ${topic} took the records`);
      return offset;
    });
    const baseOffset = await sending
      .catch(async (error: unknown) => {
        // Some brokers confirm a resend with this error, which has no offset.
        if (batch.hadCompany || findKafkaError(error, /^DUPLICATE_SEQUENCE/) === undefined) throw error;
        return (await leaders.offsetAt(topic, partition, LATEST, undefined)) - messages.length;
      })
      .finally(() => (batch.triedAt = clock.now()));
    answers.accept(batch.appends, baseOffset);
    this.#unsettled.delete(key);
    identity.sequences.set(key, batch.firstSequence + messages.length);
    if (batch.firstSequence > MAX_SEQUENCE || identity.sequences.size > MAX_TRACKED) this.#retire(batch);
  }

  /**
   * Adds a batch to a request, and returns the first offset of each partition. kafkajs fails a whole request for one
   * partition, so a resend goes alone, and on another connection.
   */
  #request(nodeId: string, batch: Batch): Promise<Map<number, number>> {
    batch.triedAt = this.#parts.clock.now();
    if (batch.sends++ > 0) return this.#produce(nodeId, [batch]);
    const key = `${nodeId} ${batch.topic} ${batch.identity.producerId} ${batch.identity.producerEpoch}`;
    const request = this.#requests.get(key) ?? { batches: [], offsets: Promise.withResolvers<Map<number, number>>() };
    this.#requests.set(key, request);
    if (request.batches.push(batch) === 1)
      soon(this.#parts.clock, () => {
        this.#requests.delete(key);
        this.#produce(nodeId, request.batches).then(request.offsets.resolve, request.offsets.reject);
      });
    return request.offsets.promise;
  }

  async #produce(nodeId: string, batches: readonly Batch[]): Promise<Map<number, number>> {
    const { brokers, compression } = this.#parts;
    const { topic, identity, sends } = batches[0]!;
    for (const batch of batches) batch.hadCompany = batches.length > 1;
    const request = {
      producerId: identity.producerId,
      producerEpoch: identity.producerEpoch,
      timeout: exponentialMs(MIN_REPLICATION_MS, Math.max(0, sends - 2), MAX_REPLICATION_MS),
      compression,
      topicData: [{ topic, partitions: [...batches] }],
    };
    const { topics } = await brokers.call(nodeId, sends > 1 ? 'resend' : 'produce', topic, (one) =>
      one.produce(request),
    );
    return new Map(topics[0]?.partitions.map(({ partition, baseOffset }) => [partition, Number(baseOffset)]));
  }

  #abandon(batch: Batch): void {
    this.#retire(batch);
    const problem = `Kafka did not confirm an append to the topic ${batch.topic}; it may be stored`;
    this.#parts.answers.refuse(batch.appends, new UnconfirmedError(problem));
  }

  /**
   * Ends the use of a batch's sequence numbers. Later batches start at 0 in a higher epoch, after which the leader also
   * refuses a late copy of this batch.
   */
  #retire({ topic, partition, identity }: Batch): void {
    this.#unsettled.delete(keyOf(topic, partition));
    if (this.#identity !== identity) return;
    const producerEpoch = identity.producerEpoch + 1;
    this.#identity = producerEpoch < MAX_EPOCH ? { ...identity, producerEpoch, sequences: new Map() } : undefined;
  }
}

function explainMissingId(topic: string, cause: unknown): unknown {
  const problem = 'Kafka gives no producer id, without which a retry could store a record twice';
  const acls = `grant the ACL Write on the topic ${topic}, and before Kafka 2.8 also IdempotentWrite on the cluster`;
  if (findKafkaError(cause, /^CLUSTER_AUTHORIZATION_FAILED/) !== undefined)
    return new QuorateError('unauthorized', `${problem}; ${acls}`, { cause });
  if (findKafkaError(cause, /DoesNotSupportApiKey/) !== undefined)
    return new QuorateError('not-supported', `${problem}; use brokers that support idempotent producers`, { cause });
  return cause;
}

function keyOf(topic: string, partition: number): string {
  return `${topic} ${partition}`;
}
