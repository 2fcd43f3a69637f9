/**
 * Detects that the NATS bucket of a store has lost data, because it was recreated or its sequence numbers went
 * backwards. The loss is reported as a `went-back` error.
 */
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import { unavailableError } from '../../../engines/client/errors.ts';
import type { Bucket, BucketState } from './bucket.ts';
import type { NatsLink } from './connection.ts';

/** Options of {@link BucketIdentity}. */
export interface BucketIdentityOptions {
  readonly link: NatsLink;
  readonly bucket: Bucket;
  readonly report: Report;
  /** Called when the bucket has lost data. */
  readonly onLoss: () => void;
}

/** The name prefix of the consumer that identifies a bucket. */
const MARKER_PREFIX = 'quorate-origin-';

/**
 * The subject filter of the marker consumer. No key encodes to this token, so the consumer never receives a message.
 */
const NO_KEY = '=none';

/**
 * Tracks the identity and the last sequence of the bucket, to notice lost data: a recreated bucket restarts its
 * sequences.
 *
 * The identity is the name of a marker consumer that never receives a message. The consumer lives as long as the
 * stream, and survives backups. The stream's creation time is unsuitable, because it can change with a restart. A
 * permanent marker key is unsuitable too, because the server would have to track every deleted sequence number after
 * it.
 */
export class BucketIdentity {
  /** The bucket's id, or `undefined` if the user may not list or create consumers. */
  id: string | undefined;
  /** The bucket's last known replica count. */
  replicas: number | undefined;
  readonly #options: BucketIdentityOptions;
  #createdAt: string | undefined;
  /** The sequence of this process's last write. A server that reports a lower sequence is stale or has lost data. */
  #lastWritten = 0;

  constructor(options: BucketIdentityOptions) {
    this.#options = options;
  }

  /**
   * Reads the bucket's state and checks it for data loss.
   *
   * @throws QuorateError with code `unavailable` if the state is stale
   */
  async read(signal: AbortSignal, readState: () => Promise<BucketState>): Promise<BucketState> {
    const lastWrittenAtStart = this.#lastWritten;
    const state = await readState();
    this.replicas = state.config.num_replicas;
    const mayBeRecreated = state.created !== this.#createdAt;
    if (mayBeRecreated) {
      const id = await this.#identify(signal, state.created);
      const isRecreated = this.id !== undefined && id !== undefined && id !== this.id;
      [this.id, this.#createdAt] = [id, state.created];
      if (isRecreated) this.#reportLoss('was recreated');
    }
    if (state.last >= Math.min(lastWrittenAtStart, this.#lastWritten)) return state;
    // The server is behind this process's last write. With replicas, a deposed leader may have answered, so let the
    // caller retry, unless the bucket may have been recreated and has no id to check that.
    const mayBeOldLeader = this.replicas > 1 && (this.id !== undefined || !mayBeRecreated);
    if (mayBeOldLeader) throw unavailableError('NATS', 'an outdated leader answered', { outcome: 'failed' });
    this.#reportLoss(`was rolled back from revision ${lastWrittenAtStart} to ${state.last}`);
    return state;
  }

  /** Writes a message, and checks its sequence for data loss. */
  async write(signal: AbortSignal, write: () => Promise<number | null>): Promise<number | null> {
    const lastWrittenAtStart = this.#lastWritten;
    const sequence = await write();
    if (sequence === null) return null;
    if (sequence <= Math.min(lastWrittenAtStart, this.#lastWritten)) {
      this.#reportLoss(`was rolled back from revision ${lastWrittenAtStart} to ${sequence}`);
      await this.read(signal, () => this.#options.bucket.state(signal, null)).catch((cause: unknown) => {
        throw unavailableError('NATS', 'it lost data, and the write may be in the old bucket or the new one', {
          cause,
        });
      });
    }
    this.#lastWritten = Math.max(this.#lastWritten, sequence);
    return sequence;
  }

  #reportLoss(description: string): void {
    const { bucket, report, onLoss } = this.#options;
    this.#lastWritten = 0;
    onLoss();
    const effect = 'so entries and locks are lost, and tokens and ids may repeat';
    report(
      new QuorateError('went-back', `NATS: the stream ${bucket.stream} ${description}, ${effect}; check its storage`),
    );
  }

  async #identify(signal: AbortSignal, created: string): Promise<string | undefined> {
    try {
      const [marker] = (await this.#listConsumerNames(signal)).filter((name) => name.startsWith(MARKER_PREFIX)).sort();
      return marker?.slice(MARKER_PREFIX.length) ?? (await this.#createMarker(signal, created.replace(/\D/g, '')));
    } catch (error) {
      if (isQuorateError(error, 'unauthorized') || isQuorateError(error, 'not-supported')) return undefined;
      throw error;
    }
  }

  /**
   * Lists consumer names with a raw request. The client can only list full details, which waits for each consumer's
   * leader.
   */
  #listConsumerNames(signal: AbortSignal): Promise<readonly string[]> {
    const { link, bucket } = this.#options;
    return link.run(signal, 'failed', async ({ connection, manager }) => {
      const { apiPrefix, timeout } = manager.getOptions();
      const reply = await connection.request(`${apiPrefix}.CONSUMER.NAMES.${bucket.stream}`, '', { timeout: timeout! });
      const { consumers, error } = reply.json<{ consumers?: string[] | null; error?: { description: string } }>();
      if (error !== undefined) throw new Error(error.description);
      return consumers ?? [];
    });
  }

  /** Creates the marker consumer. Concurrent processes derive the same name, so they do not conflict. */
  async #createMarker(signal: AbortSignal, id: string): Promise<string> {
    const { link, bucket } = this.#options;
    await link.run(signal, 'failed', ({ manager }) =>
      manager.consumers.add(bucket.stream, {
        durable_name: MARKER_PREFIX + id,
        description: 'Its name tells this bucket from a later one, for fencing tokens. Keep it.',
        filter_subject: bucket.subjectOf(NO_KEY),
        deliver_policy: 'new',
        ack_policy: 'explicit',
      }),
    );
    return id;
  }
}
