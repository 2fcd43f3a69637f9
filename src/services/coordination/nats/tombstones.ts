/**
 * Decides which tombstones stay in a bucket, and removes the others.
 *
 * NATS 2.10 and newer do not record that a message was replaced by a later one of its key. After a crash they read
 * their files again, and the newest message of each key that was not removed explicitly becomes current. So removing a
 * tombstone lets the deleted value come back. On these servers, a tombstone is therefore:
 *
 * - kept, if the key is an ordinary one. Only this is safe in every case.
 * - replaced by a spare tombstone, if keys of its kind come and go all the time. The spare is then removed, so a crash
 *   brings back the first tombstone instead of the value. That holds unless the value is in an earlier file, which
 *   outlives the file of the tombstone.
 */
import type { MsgHdrs } from '@nats-io/transport-node';
import { isQuorateError } from '../../../core/errors.ts';
import type { Bucket, BucketState, Message } from './bucket.ts';
import { decodeKey } from './keys.ts';

/** Options of {@link Tombstones}. */
export interface TombstonesOptions {
  readonly bucket: Bucket;
  readonly headers: () => MsgHdrs;
  /** Whether a crash of the server brings replaced messages back. */
  readonly revivesReplaced: () => boolean;
  readonly readState: (signal: AbortSignal) => Promise<BucketState>;
  /** Writes an empty message after the sequence `expected`. Resolves with its sequence, or `null` after a conflict. */
  readonly write: (signal: AbortSignal, key: string, expected: number, headers: MsgHdrs) => Promise<number | null>;
  readonly inBackground: (action: (signal: AbortSignal) => Promise<unknown>) => void;
}

export type Tombstone = Pick<Message, 'key' | 'sequence' | 'headers'>;

/** The header by which buckets mark deleted keys. */
export const OPERATION_HEADER = 'KV-Operation';

/** The header that marks a tombstone as `kept` or `spare`. */
const ROLE_HEADER = 'Quorate-Tombstone';

/** How many tombstones are removed at once. Later listings find the others. */
const MAX_REMOVALS = 1000;

/**
 * The age, in messages, after which a reader removes a tombstone. The process that deleted the key normally removes it
 * at once, but may have exited first.
 */
const STALE_AGE = 100;

/**
 * Matches the keys that the library deletes for every task or idempotent request. `Tasks` also counts its keys without
 * reading them.
 */
const SHORT_LIVED_KEY = /(^|\/)(tasks\/[^/]+|idempotency\/(keys|expiry))\/./;

/** Writes and removes the tombstones of a bucket. */
export class Tombstones {
  readonly #options: TombstonesOptions;
  /** The sequences of the tombstones that are being removed. */
  readonly #removing = new Set<number>();

  constructor(options: TombstonesOptions) {
    this.#options = options;
  }

  /** Writes a tombstone over a value. Resolves with its sequence, or `null` if the key was written again. */
  async write(signal: AbortSignal, value: Omit<Tombstone, 'headers'>, hasSession: boolean): Promise<number | null> {
    const { key } = value;
    const isKept = this.mustKeep(decodeKey(key), hasSession);
    const headers = this.#createHeaders(isKept ? 'kept' : undefined);
    const sequence = await this.#options.write(signal, key, value.sequence, headers);
    if (sequence !== null && !isKept) this.#removeLater({ key, sequence, headers });
    return sequence;
  }

  /** Whether a deleted key needs a tombstone that stays. */
  mustKeep(key: string, hasSession: boolean): boolean {
    return !hasSession && this.#options.revivesReplaced() && !SHORT_LIVED_KEY.test(key);
  }

  /**
   * Returns a function that takes each tombstone that one reader finds, and removes those that are not needed.
   *
   * @param last - a recent sequence of the bucket
   */
  sweeper(last: number): (tombstone: Tombstone) => void {
    return (tombstone) => {
      const isKept = tombstone.headers?.get(ROLE_HEADER) === 'kept';
      if (!isKept && tombstone.sequence < last - STALE_AGE) this.#removeLater(tombstone);
    };
  }

  #removeLater(tombstone: Tombstone): void {
    const { sequence } = tombstone;
    if (this.#removing.has(sequence) || this.#removing.size >= MAX_REMOVALS) return;
    this.#removing.add(sequence);
    this.#options.inBackground((signal) =>
      this.#remove(signal, tombstone).finally(() => this.#removing.delete(sequence)),
    );
  }

  async #remove(signal: AbortSignal, { key, sequence, headers }: Tombstone): Promise<void> {
    const { bucket, readState, revivesReplaced, write } = this.#options;
    // Read the current settings: an operator may have enabled per-key history, in which case nothing was replaced.
    const { config } = await readState(signal);
    const needsSpare = revivesReplaced() && config.max_msgs_per_subject === 1 && headers?.get(ROLE_HEADER) !== 'spare';
    const unlessFull = (error: unknown): number => {
      if (!isQuorateError(error, 'store-full')) throw error;
      return sequence; // a full bucket has no room for a spare, and needs the removal most
    };
    const last = needsSpare
      ? await write(signal, key, sequence, this.#createHeaders('spare')).catch(unlessFull)
      : sequence;
    if (last !== null) await bucket.remove(signal, { key, sequence: last }, config);
  }

  #createHeaders(role: 'kept' | 'spare' | undefined): MsgHdrs {
    const headers = this.#options.headers();
    headers.set(OPERATION_HEADER, 'DEL');
    if (role !== undefined) headers.set(ROLE_HEADER, role);
    return headers;
  }
}
