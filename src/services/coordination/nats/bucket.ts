import type { MsgHdrs } from '@nats-io/transport-node';
import { compactBytes } from '../../../base/core/bytes.js';
import type { Outcome } from '../../../base/core/errors.js';
import { isConflict, storeError, type JetStream, type NatsLink } from './connection.js';

/** The last message of a subject. */
export interface Message {
  readonly sequence: number;
  readonly data: Uint8Array;
  readonly headers: MsgHdrs | undefined;
}

/** How a message is written. */
export interface WriteOptions {
  /** Writes only if the last message of the subject has this sequence; 0: only if there is none. */
  readonly expected?: number | undefined;
  readonly headers?: MsgHdrs | undefined;
}

/** A bucket as the key-value store of NATS has it: a stream that keeps the last message of each subject. */
export class Bucket {
  readonly #link: NatsLink;
  readonly #name: string;

  constructor(link: NatsLink, name: string) {
    this.#link = link;
    this.#name = name;
  }

  get #stream(): string {
    return `KV_${this.#name}`;
  }

  get #prefix(): string {
    return `$KV.${this.#name}.`;
  }

  /** Creates it unless it is there. @param maxAgeMs - how long messages live; 0: until they are deleted */
  async create(signal: AbortSignal, replicas: number, maxAgeMs = 0): Promise<void> {
    await this.#run(signal, 'failed', ({ manager }) =>
      manager.streams.add({
        name: this.#stream,
        subjects: [`${this.#prefix}>`],
        max_msgs_per_subject: 1,
        max_age: maxAgeMs * 1_000_000,
        num_replicas: replicas,
        discard: 'new',
        allow_rollup_hdrs: true,
        allow_direct: false, // followers would answer, too, and may be behind
      }),
    );
  }

  /** The last message of a key. */
  async last(signal: AbortSignal, key: string): Promise<Message | null> {
    const query = { last_by_subj: this.#prefix + key };
    const found = await this.#run(signal, 'failed', ({ manager }) => manager.streams.getMessage(this.#stream, query));
    return found === null ? null : { sequence: found.seq, data: compactBytes(found.data), headers: found.header };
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
    try {
      const publish = { ...expect, ...(headers && { headers }) };
      return await this.#run(signal, 'unknown', async ({ client }) => {
        return (await client.publish(this.#prefix + key, data, publish)).seq;
      });
    } catch (error) {
      if (isConflict((error as Error).cause)) return null;
      throw error;
    }
  }

  /** Removes a message, unless it is gone already. */
  async remove(signal: AbortSignal, sequence: number): Promise<void> {
    await this.#run(signal, 'unknown', ({ manager }) => manager.streams.deleteMessage(this.#stream, sequence, false));
  }

  /** The keys that a filter lets through, `null` for none, and the sequence of the last message of all. */
  async keys(
    signal: AbortSignal,
    filter: string | null,
  ): Promise<{ readonly keys: readonly string[]; readonly last: number }> {
    const query = filter === null ? {} : { subjects_filter: this.#prefix + filter };
    const { state } = await this.#run(signal, 'failed', ({ manager }) => manager.streams.info(this.#stream, query));
    const keys = Object.keys(state.subjects ?? {}).map((subject) => subject.slice(this.#prefix.length));
    return { keys, last: state.last_seq };
  }

  /** @param outcome - of a call without an answer */
  async #run<Result>(
    signal: AbortSignal,
    outcome: Outcome,
    action: (jetStream: JetStream) => Promise<Result>,
  ): Promise<Result> {
    try {
      return await this.#link.run(signal, action);
    } catch (error) {
      throw storeError(error, outcome);
    }
  }
}
