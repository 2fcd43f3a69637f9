/** Reads and writes a NATS key-value bucket directly through its JetStream stream. */
import type { PubAck, StoredMsg, StreamConfig, StreamInfo } from '@nats-io/jetstream';
import type { MsgHdrs, ServerInfo } from '@nats-io/transport-node';
import { compactBytes } from '../../../core/bytes.ts';
import { isQuorateError, QuorateError, type Outcome } from '../../../core/errors.ts';
import { isCount } from '../../../core/parsing.ts';
import type { JetStream, NatsLink } from './connection.ts';
import { hadNoResponders, isJetStreamError, wasAlreadyDeleted } from './errors.ts';
import { retryWhileInFlight } from './in-flight.ts';

/** A message of a bucket. */
export interface Message {
  readonly key: string;
  readonly sequence: number;
  readonly data: Uint8Array;
  readonly headers: MsgHdrs | undefined;
}

/** Options of {@link Bucket.write}. */
export interface WriteOptions {
  /** Writes only if the subject's last message has this sequence number; 0: only if the subject has no message. */
  readonly expected?: number | undefined;
  readonly headers?: MsgHdrs | undefined;
}

/** The configuration and state of a bucket. */
export interface BucketState {
  readonly config: StreamConfig;
  /** When the bucket was created. Servers may report a different time after a restart. */
  readonly created: string;
  /** The sequence number of the bucket's last message. */
  readonly last: number;
  readonly bytes: number;
  /** The keys that match the requested filter. */
  readonly keys: readonly string[];
}

/** The settings for creating a bucket. */
export interface BucketOptions {
  readonly name: string;
  readonly replicas: () => number;
  /** How long messages live, in milliseconds; 0: until they are deleted. */
  readonly maxAgeMs: number;
}

const NANOS_PER_MS = 1_000_000;

/**
 * Whether the server is clustered and older than NATS 2.9.21. Such servers have a compare-and-set bug: two concurrent
 * writes that expect the same sequence can both succeed, unless they have the same message id.
 */
export function hasWriteRace(server: ServerInfo | undefined): boolean {
  return server?.cluster !== undefined && /^2\.9\.(1?\d|20)\b/.test(server.version);
}

/** Whether a crash of the server brings back messages that later ones had replaced, as it does since NATS 2.10. */
export function revivesReplaced(server: ServerInfo | undefined): boolean {
  return server !== undefined && !server.version.startsWith('2.9.');
}

/** Returns a warning for each bucket setting that risks data loss. @param replicas - the desired number of replicas */
export function risksOf({ name, num_replicas, storage }: StreamConfig, replicas: number): readonly string[] {
  const risks: string[] = [];
  if (num_replicas < replicas) risks.push(`has ${num_replicas} of ${replicas} replicas; add replicas in NATS`);
  if (storage === 'memory') risks.push('is kept in memory, so a restart loses it; use a bucket with file storage');
  return risks.map((risk) => `the stream ${name} ${risk}`);
}

/** A NATS key-value bucket: a stream with a subject for each key. It is created whenever it is missing. */
export class Bucket {
  readonly stream: string;
  readonly #link: NatsLink;
  readonly #options: BucketOptions;
  readonly #prefix: string;

  constructor(link: NatsLink, options: BucketOptions) {
    this.stream = `KV_${options.name}`;
    this.#link = link;
    this.#options = options;
    this.#prefix = `$KV.${options.name}.`;
  }

  /** The subject of a key. */
  subjectOf(key: string): string {
    return this.#prefix + key;
  }

  /**
   * Creates the bucket if it does not exist.
   *
   * @throws QuorateError with code `not-supported` if its settings would lose messages
   */
  async open(signal: AbortSignal): Promise<BucketState> {
    const readInfo = (): Promise<StreamInfo> =>
      this.#link.run(signal, 'failed', ({ manager }) => manager.streams.info(this.stream));
    const info = await readInfo().catch((error: unknown) => {
      if (!isJetStreamError(error, 'no-stream') && !isQuorateError(error, 'unauthorized')) throw error;
      return this.#create(signal).catch((createError: unknown) =>
        isJetStreamError(createError, 'stream-exists') ? readInfo() : Promise.reject(createError),
      );
    });
    const requirement = this.#missingSetting(info.config);
    if (requirement === null) return this.#stateOf(info);
    const message = `NATS: the stream ${this.stream} must have ${requirement}; change that, or choose another bucket`;
    throw new QuorateError('not-supported', message);
  }

  /** Creates the bucket's stream. */
  #create(signal: AbortSignal): Promise<StreamInfo> {
    return this.#link.run(signal, 'failed', ({ manager }) =>
      manager.streams.add({
        name: this.stream,
        subjects: [this.subjectOf('>')],
        max_msgs_per_subject: 1,
        max_age: this.#options.maxAgeMs * NANOS_PER_MS,
        num_replicas: this.#options.replicas(),
        discard: 'new',
        allow_rollup_hdrs: true,
        allow_direct: false, // otherwise followers could serve stale reads
      }),
    );
  }

  #missingSetting(config: StreamConfig): string | null {
    const { maxAgeMs } = this.#options;
    if (config.mirror !== undefined || !config.subjects.includes(this.subjectOf('>')))
      return `the subject ${this.subjectOf('>')}, and no mirror`;
    if (config.retention !== 'limits') return 'the retention policy "limits" (otherwise readers delete its keys)';
    if (config.max_age !== maxAgeMs * NANOS_PER_MS)
      return maxAgeMs === 0
        ? 'no max_age (otherwise its keys expire)'
        : `a max_age of ${maxAgeMs / 1000} s, the TTL of its sessions`;
    if (config.discard_new_per_subject)
      return 'discard_new_per_subject turned off (otherwise keys cannot be changed or deleted)';
    if (config.no_ack === true) return 'no_ack turned off (otherwise writes get no answer)';
    const hasLimit = config.max_bytes > 0 || config.max_msgs > 0;
    return hasLimit && config.discard !== 'new' ? 'the discard policy new (otherwise it drops keys when full)' : null;
  }

  /** Reads the bucket's state and the keys that match a filter. With a `null` filter, it lists no keys. */
  async state(signal: AbortSignal, filter: string | null): Promise<BucketState> {
    const query = filter === null ? {} : { subjects_filter: this.subjectOf(filter) };
    return this.#stateOf(await this.#run(signal, 'failed', ({ manager }) => manager.streams.info(this.stream, query)));
  }

  #stateOf({ config, created, state }: StreamInfo): BucketState {
    const keys = Object.keys(state.subjects ?? {}).map((subject) => subject.slice(this.#prefix.length));
    return { config, created, keys, last: state.last_seq, bytes: state.bytes };
  }

  /** The last message of a key. */
  last(signal: AbortSignal, key: string): Promise<Message | null> {
    return this.#read(signal, { last_by_subj: this.subjectOf(key) });
  }

  /** Reads the first message at or after a sequence that matches a filter. */
  next(signal: AbortSignal, filter: string, seq: number): Promise<Message | null> {
    const query = { seq, next_by_subj: this.subjectOf(filter) };
    return this.#read(signal, query);
  }

  async #read(signal: AbortSignal, query: { seq: number } | { last_by_subj: string }): Promise<Message | null> {
    const read = ({ manager }: JetStream): Promise<StoredMsg | null> => manager.streams.getMessage(this.stream, query);
    const found = await this.#run(signal, 'failed', read);
    if (found === null) return null;
    const key = found.subject.slice(this.#prefix.length);
    return { key, sequence: found.seq, data: compactBytes(found.data), headers: found.header };
  }

  /** Writes a message, and returns its sequence; `null` when the last message of the key is not the expected one. */
  async write(
    signal: AbortSignal,
    key: string,
    data: string | Uint8Array,
    options: WriteOptions,
  ): Promise<number | null> {
    const { expected, headers } = options;
    const expect = expected === undefined ? {} : { expect: { lastSubjectSequence: expected } };
    const publish = ({ client, connection }: JetStream): Promise<PubAck> => {
      // Give writes that expect the same sequence the same message id, so that the server drops all but one as
      // duplicates.
      const id = expected && hasWriteRace(connection.info) ? { msgID: `after ${expected}` } : {};
      return client.publish(this.subjectOf(key), data, { ...expect, ...id, ...(headers && { headers }) });
    };
    try {
      const attempt = (): Promise<PubAck> => this.#run(signal, 'unknown', publish);
      const { seq, duplicate } = await retryWhileInFlight(this.#link.clock, signal, attempt);
      if (isCount(seq)) return duplicate ? null : seq;
      const problem = `a subscriber of ${this.subjectOf(key)} has answered a write in place of JetStream`;
      throw new QuorateError('wrong-server', `NATS: ${problem}; stop it from replying`, { outcome: 'unknown' });
    } catch (error) {
      if (isJetStreamError(error, 'conflict')) return null;
      throw error;
    }
  }

  /**
   * Removes a message and all older messages of its key, which would otherwise become current again.
   *
   * @returns false if it is gone already, or the settings of the bucket do not allow it
   */
  async remove(
    signal: AbortSignal,
    { key, sequence }: Pick<Message, 'key' | 'sequence'>,
    config: StreamConfig,
  ): Promise<boolean> {
    if (config.max_msgs_per_subject === 1 && !config.deny_delete) {
      const erasesData = false; // overwriting the message on disk is not needed
      const remove = ({ manager }: JetStream): Promise<boolean> =>
        manager.streams.deleteMessage(this.stream, sequence, erasesData);
      return this.#run(signal, 'unknown', remove).catch((error: unknown) => {
        if (wasAlreadyDeleted(error)) return false;
        throw error;
      });
    }
    if (config.deny_purge) return false;
    const upTo = { filter: this.subjectOf(key), seq: sequence + 1 };
    return (await this.#run(signal, 'unknown', ({ manager }) => manager.streams.purge(this.stream, upTo))).purged > 0;
  }

  /**
   * Runs an action, recreating the bucket if it is missing.
   *
   * @param outcome - the outcome to report if there is no response
   */
  async #run<Result>(
    signal: AbortSignal,
    outcome: Outcome,
    action: (jetStream: JetStream) => Promise<Result>,
  ): Promise<Result> {
    try {
      return await this.#link.run(signal, outcome, action);
    } catch (error) {
      if (!isJetStreamError(error, 'no-stream') && !hadNoResponders(error)) throw error;
    }
    await this.open(signal);
    return this.#link.run(signal, outcome, action);
  }
}
