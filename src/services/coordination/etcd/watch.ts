import type { Clock } from '../../../base/core/clock.js';
import { isTemporary } from '../../../base/core/error-meaning.js';
import type { Report } from '../../../base/core/report.js';
import { backOffMs, linkAbort, onDeadline, pauseInBackground, retryTemporary } from '../../../base/waiting/index.js';
import { whenLasting } from '../../../io/client/errors.js';
import { revisionOf, type StoreChange } from '../watches.js';
import { refusedWatchError, type WatchAnswer } from './answers.js';
import type { EtcdClient, EtcdStream } from './client.js';
import type { Keys } from './keys.js';
import { confirm, findWitness, witnessOf, type Witness } from './witness.js';

/** Options of {@link followRange}. */
export interface RangeWatch {
  readonly client: EtcdClient;
  readonly keys: Keys;
  readonly clock: Clock;
  readonly random: (() => number) | undefined;
  /** Cancels the opening of the first stream. */
  readonly signal: AbortSignal;
  /** Receives the errors of prolonged outages. */
  readonly report: Report;
  readonly prefix: string;
  push(change: StoreChange): void;
  /** Called if changes were missed. The watch then ends. */
  gap(): void;
}

/**
 * How long a stream is used before it is reopened, in milliseconds. A dropped connection or a partitioned server just
 * stays silent, and Node.js takes 300,000 ms to close a silent stream.
 */
const STREAM_MS = 60_000;

/** The backoff before reopening a stream. */
const PAUSES = { backoffMs: 50, maxBackoffMs: 1000 };

/**
 * Watches a prefix, and resumes after disconnects. Resolves once no change can be missed, with a function that stops
 * the watch.
 */
export async function followRange(watch: RangeWatch): Promise<() => void> {
  const over = new AbortController();
  const unlink = linkAbort(over, [watch.signal]);
  try {
    const [stream, witness] = await Promise.all([open(watch, 0n, over.signal), findWitness(watch, over.signal)]);
    void follow(watch, stream, witness, over.signal);
  } catch (error) {
    over.abort();
    throw error;
  } finally {
    unlink();
  }
  return () => over.abort();
}

async function follow(watch: RangeWatch, first: Stream, witness: Witness, over: AbortSignal): Promise<void> {
  const { clock, random } = watch;
  let { revision } = first.first;
  const reopen = (): Promise<Stream> => {
    const failed = whenLasting(clock, watch.report);
    const attempt = async (): Promise<Stream> => {
      witness = await confirm(watch, witness, over); // a partitioned server cannot answer this read
      return open(watch, revision, over);
    };
    const mayRetry = (error: unknown): boolean => isTemporary(error) && (failed(error), true);
    return retryTemporary({ ...PAUSES, clock, random, signal: over }, attempt, mayRetry);
  };
  try {
    for (let stream = first; ; stream = await reopen()) {
      const cancel = onDeadline(clock, STREAM_MS, stream.end);
      try {
        // etcd was replaced, or has lost data and would wait for that revision.
        if (stream.first.cluster !== first.first.cluster || stream.first.revision < revision) return watch.gap();
        for await (const { changes, revision: upTo, isOver } of stream.others) {
          if (isOver) return watch.gap();
          for (const change of changes) if (revisionOf(change) > revision) watch.push(change);
          if (changes.length > 0) witness = witnessOf(watch, changes.at(-1)!);
          revision = upTo;
        }
      } catch {
        // The stream broke. The next iteration resumes from the last revision.
      } finally {
        cancel();
        stream.end();
      }
      await pauseInBackground(clock, backOffMs(PAUSES, 1, random), over);
    }
  } catch {
    watch.gap(); // the next subscription fails with the reason
  }
}

/** One decoded message of a watch stream. */
interface News {
  readonly changes: readonly StoreChange[];
  /** All changes up to this revision have been delivered. */
  readonly revision: bigint;
  /** Whether etcd cancelled the watch because its next changes were compacted. */
  readonly isOver: boolean;
  readonly cluster: string | undefined;
}

interface Stream extends EtcdStream<News> {
  readonly end: () => void;
}

/**
 * Opens a watch stream.
 *
 * @param revision - the last revision seen, or `0n` to start with the next change. The stream starts at this revision
 *   instead of the next, because etcd silently omits deletions if the start revision is exactly the compacted one.
 */
async function open({ client, keys, prefix }: RangeWatch, revision: bigint, over: AbortSignal): Promise<Stream> {
  const connection = new AbortController();
  const create_request = { ...keys.startingWith(prefix), start_revision: String(revision), progress_notify: true };
  const decode = (answer: WatchAnswer): News => {
    const { header, events = [], canceled: isOver = false, cancel_reason: reason } = answer;
    if (isOver && reason !== undefined) throw refusedWatchError(reason);
    const changes = events.map(({ type, kv }): StoreChange => {
      if (type !== 'DELETE') return { type: 'put', entry: keys.entry(kv) };
      return { type: 'delete', key: keys.decode(kv.key), revision: BigInt(kv.mod_revision) };
    });
    const last = changes.at(-1);
    const upTo = last === undefined ? BigInt(header.revision ?? 0) : revisionOf(last);
    return { changes, revision: upTo, isOver, cluster: header.cluster_id };
  };
  const unlink = linkAbort(connection, [over]);
  const end = (): void => {
    unlink();
    connection.abort();
  };
  try {
    return { ...(await client.open({ path: 'watch', body: { create_request }, decode }, connection.signal)), end };
  } catch (error) {
    end();
    throw error;
  }
}
