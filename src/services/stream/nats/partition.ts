import type { StreamConfig, StreamInfo as JetStreamInfo } from '@nats-io/jetstream';
import { QuorateError, type Outcome } from '../../../core/errors.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import type { JetStream } from '../../coordination/nats/connection.ts';
import { hadNoResponders, idInFlightError, isJetStreamError } from '../../coordination/nats/errors.ts';
import { retryWhileInFlight } from '../../coordination/nats/in-flight.ts';
import { encodePart } from '../../coordination/nats/keys.ts';
import { MAX_PAGE_BYTES, type StreamInfo, type StreamRetention } from '../engine.ts';
import { streamDeleted } from '../errors.ts';
import { hasSlotId, headerBytes, type MessageDraft, type Message, type Slot } from './format.ts';
import { damagedError, toMap, type Range, type Server, type Signal } from './server.ts';

/** A partition's state, as reported by its leader. */
export interface NatsPartitionState extends StreamRetention {
  /** The range of message sequences. `first` is above `last` if the partition is empty. */
  readonly first: number;
  readonly last: number;
  readonly messages: number;
  /** About the sum of `recordBytes`. */
  readonly bytes: number;
}

/** The result of publishing a message; `null` if the expected previous message was not there. */
export type Ack = { readonly sequence: number; readonly isNew: boolean } | null;

/** Up to this many messages are fetched individually, which is cheaper than creating a consumer. */
const MAX_SINGLE_GETS = 32;

/** The per-message overhead of JetStream's file store and our headers, minus the 32 bytes that `recordBytes` counts. */
const [PLAIN_BYTES, VERSIONED_BYTES] = [32, 113];

/** The error for a response that is known to be stale. */
export function staleResponseError(): QuorateError {
  return unavailableError('NATS', 'the leader of a stream is changing', { outcome: 'failed' });
}

/**
 * One partition, stored as one JetStream stream. Its name includes the stream's id, so no request reaches a recreated
 * stream.
 */
export class Partition {
  readonly stream: StreamInfo;
  readonly number: number;
  /** The name of the JetStream stream. */
  readonly name: string;
  /** The subject of the partition's messages. A versioned stream appends the key to it. */
  readonly subject: string;
  /** The subject filter that matches all of the partition's messages. */
  readonly filter: string;
  /** The replica count from the last call of `info`. */
  replicas: number | undefined;
  readonly #server: Server;
  readonly #expectedStreamHeader: readonly [string, string];
  /** The highest sequence that this process has seen. */
  #highestSequence = 0;

  constructor(server: Server, prefix: string, stream: StreamInfo, number: number) {
    const name = stream.name.replaceAll('.', '=');
    this.#server = server;
    this.stream = stream;
    this.number = number;
    this.name = `${prefix}~${name}~${stream.id}~${number}`;
    this.subject = `${prefix}.stream.${name}.${number}`;
    this.filter = stream.versioned ? `${this.subject}.*` : this.subject;
    this.#expectedStreamHeader = ['Nats-Expected-Stream', this.name];
  }

  subjectOf(key: string): string {
    return `${this.subject}.${encodePart(key)}`;
  }

  /**
   * Describes where a key's next message must go: on the key's subject, directly after the sequence number `previous`.
   * Call `info` first, to set `replicas`.
   */
  slotOf(key: string, previous: number): Slot {
    return { subject: this.subjectOf(key), previous, isReplicated: this.replicas !== 1 };
  }

  /** Fetches JetStream's stream info for the partition. */
  async info(signal: Signal): Promise<JetStreamInfo> {
    const latest = this.#highestSequence;
    const info = await this.run(signal, 'failed', ({ manager }) => manager.streams.info(this.name));
    this.replicas = info.config.num_replicas;
    // Without a leader any replica answers, and a new leader may not have applied its log yet.
    if (this.replicas > 1 && (!info.cluster?.leader || info.state.last_seq < latest)) throw staleResponseError();
    this.#highestSequence = Math.max(this.#highestSequence, info.state.last_seq);
    return info;
  }

  async state(signal: Signal): Promise<NatsPartitionState> {
    const { config, state } = await this.info(signal);
    const { messages, last_seq: last } = state;
    if (this.stream.versioned && messages < last && hasLimits(config))
      throw damagedError(
        `${this.name} is versioned, but has a limit that drops messages; remove the limit, and restore them`,
      );
    const overhead =
      this.subject.length +
      headerBytes([this.#expectedStreamHeader]) +
      (this.stream.versioned ? VERSIONED_BYTES : PLAIN_BYTES);
    const bytes = Math.max(0, state.bytes - messages * overhead);
    return { ...parseLimits(config.description), first: Math.max(state.first_seq, 1), last, messages, bytes };
  }

  /**
   * Returns an error if the message exceeds the server's size limit.
   * @param spareBytes - reserved for headers that may be added
   */
  sizeError({ headers, payload }: MessageDraft, spareBytes = 0): QuorateError | undefined {
    const { maxPayloadBytes } = this.#server;
    const headerEstimate = headers.reduce((sum, [name, value]) => sum + name.length + 3 * value.length + 4, 1024);
    if (payload.length + headerEstimate <= maxPayloadBytes) return undefined;
    const bytes = payload.length + headerBytes([...headers, this.#expectedStreamHeader]) + spareBytes;
    if (bytes <= maxPayloadBytes) return undefined;
    const problem = `a message for the stream ${this.stream.name} has ${bytes} bytes, but NATS accepts at most ${maxPayloadBytes}`;
    return new QuorateError('too-large', `${problem}; store less, or raise max_payload`);
  }

  /** Publishes messages concurrently. After an error, any of them may have been stored. */
  async publish(signal: Signal, drafts: readonly MessageDraft[]): Promise<readonly Ack[]> {
    const send = async ({ client }: JetStream, draft: MessageDraft): Promise<Ack> => {
      const headers = this.#server.open.headers();
      for (const [name, value] of draft.headers) headers.append(name, value);
      headers.append(...this.#expectedStreamHeader);
      try {
        const { seq: sequence, duplicate } = await client.publish(draft.subject, draft.payload, { headers });
        // NATS 2.10 replies with sequence 0 to a duplicate whose original is not stored yet. The loser of a race for a
        // slot must wait for the winner, to learn the key's new version.
        if (sequence === 0) throw hasSlotId(draft) ? idInFlightError() : staleResponseError();
        this.#highestSequence = Math.max(this.#highestSequence, sequence);
        return { sequence, isNew: !duplicate };
      } catch (error) {
        if (isJetStreamError(error, 'conflict') || isJetStreamError(error, 'other-last-id')) return null;
        throw error;
      }
    };
    const acks: Ack[] = [];
    const sendRest = async (jetStream: JetStream): Promise<void> => {
      const inFlightErrors: unknown[] = [];
      const sendOne = async (draft: MessageDraft, index: number): Promise<void> => {
        try {
          if (acks[index] === undefined) acks[index] = await send(jetStream, draft);
        } catch (error) {
          if (!isJetStreamError(error, 'in-flight')) throw error;
          inFlightErrors.push(error); // wait for the other answers, so that no message is sent twice
        }
      };
      await Promise.all(drafts.map(sendOne));
      if (inFlightErrors.length > 0) throw inFlightErrors[0];
    };
    await retryWhileInFlight(this.#server.clock, signal, () => this.run(signal, 'unknown', sendRest));
    return acks;
  }

  /** Fetches one message from the leader. */
  async get(
    signal: Signal,
    query: { seq: number; next_by_subj?: string } | { last_by_subj: string },
  ): Promise<Message | null> {
    const found = await this.run(signal, 'failed', ({ manager }) => manager.streams.getMessage(this.name, query));
    if (found === null) return null;
    const { subject, seq: sequence, time, header, data: payload } = found;
    return { subject, sequence, time: time.getTime(), headers: toMap(header), payload };
  }

  /** Fetches the first message whose sequence number is at least `seq`. */
  next(signal: Signal, seq: number, subject = this.filter): Promise<Message | null> {
    return this.get(signal, { seq, next_by_subj: subject });
  }

  /**
   * Fetches the first messages of a range. The result is empty only if the leader has none.
   * @param averageBytes - the average size of a message
   */
  async scan(signal: Signal, range: Range, averageBytes = 0): Promise<readonly Message[]> {
    const { from, subject } = range;
    const count = Math.min(range.count, Math.ceil(MAX_PAGE_BYTES / averageBytes) + 1);
    const pulled = count > MAX_SINGLE_GETS ? await this.#server.pull(signal, this.name, range) : [];
    if (pulled.length > 0) return pulled;
    const length = subject === undefined ? Math.min(count, MAX_SINGLE_GETS) : 1;
    const found = await Promise.all(Array.from({ length }, (_, index) => this.next(signal, from + index, subject)));
    const messages: Message[] = [];
    for (const message of found) {
      if (message === null) break;
      if (message.sequence > (messages.at(-1)?.sequence ?? 0)) messages.push(message);
    }
    return messages;
  }

  /**
   * Binary-searches for the sequence at which matching messages begin.
   * @param matches - once true for a message, must be true for all later messages
   */
  async search(
    signal: Signal,
    { first, last, subject }: { readonly first: number; readonly last: number; readonly subject?: string },
    matches: (message: Message) => boolean,
  ): Promise<number> {
    let [low, high] = [first, last + 1];
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const message = await this.next(signal, middle, subject);
      if (message === null || message.sequence >= high || matches(message)) high = middle;
      else low = message.sequence + 1;
    }
    return low;
  }

  /**
   * Deletes all messages whose sequence number is less than `seq`. To empty the partition, pass the last sequence
   * number plus one, and never more.
   */
  async purge(signal: Signal, { first }: NatsPartitionState, seq: number): Promise<void> {
    // Skip the request if there is nothing to delete. This matters when `seq` is 1: NATS would then purge the whole
    // stream.
    if (seq > first) await this.run(signal, 'unknown', ({ manager }) => manager.streams.purge(this.name, { seq }));
  }

  /** Makes a request to the partition. @throws QuorateError with code `stream-deleted` if the partition is gone */
  async run<Result>(
    signal: Signal,
    outcome: Outcome,
    action: (jetStream: JetStream) => Promise<Result>,
  ): Promise<Result> {
    try {
      return await this.#server.run(signal, outcome, action);
    } catch (error) {
      if (!isJetStreamError(error, 'no-stream') && !isJetStreamError(error, 'other-stream') && !hadNoResponders(error))
        throw error;
      // A stream without a leader causes the same errors, so check whether it still exists.
      const names = await this.#server.run(signal, 'failed', ({ manager }) =>
        manager.streams.names(this.filter).next(),
      );
      throw names.includes(this.name) ? error : streamDeleted(this.stream);
    }
  }
}

/** Whether JetStream drops messages by itself. */
export function hasLimits(config: StreamConfig): boolean {
  return [config.max_age, config.max_bytes, config.max_msgs, config.max_msgs_per_subject].some((limit) => limit > 0);
}

/** Encodes the limits for the JetStream stream's description, so that they are returned along with its state. */
export function describeLimits({ maxBytes, maxAgeMs }: StreamRetention): string {
  return JSON.stringify({ maxBytes, maxAgeMs });
}

/** Undoes {@link describeLimits}. */
export function parseLimits(description = ''): StreamRetention {
  const [, bytes, age] = /^\{"maxBytes":(\w+),"maxAgeMs":(\w+)\}$/.exec(description) ?? [];
  return { maxBytes: Number(bytes) || null, maxAgeMs: Number(age) || null };
}
