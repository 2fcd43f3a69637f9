/**
 * Watches a key prefix on etcd. When the stream breaks, it is reopened from the last revision seen. If changes may have
 * been missed, the watch reports a gap instead.
 */
import type { Clock } from '../../../core/clock.ts';
import { isTemporary } from '../../../core/error-meaning.ts';
import type { Report } from '../../../core/report.ts';
import { backOffMs, linkAbort, onDeadline, sleepInBackground, retryTemporary } from '../../../core/waiting/index.ts';
import { throttleReports } from '../../../engines/client/errors.ts';
import { revisionOf, type StoreChange } from '../watches.ts';
import type { EtcdClient, EtcdStream } from './client.ts';
import {
  checkpointIfUnchanged,
  verifyCheckpoint,
  readCheckpoint,
  checkpointOf,
  type HistoryCheckpoint,
} from './history-checkpoint.ts';
import type { EtcdKeyCodec } from './keys.ts';
import { refusedWatchError, type WatchAnswer } from './responses.ts';

/** Options of {@link followRange}. */
export interface RangeWatch {
  readonly client: EtcdClient;
  readonly keys: EtcdKeyCodec;
  readonly clock: Clock;
  readonly random: (() => number) | undefined;
  /** Cancels the opening of the first stream. */
  readonly signal: AbortSignal;
  /** Receives the errors of prolonged outages. */
  readonly report: Report;
  readonly prefix: string;
  /** Receives each change, in revision order. */
  push(change: StoreChange): void;
  /** Called if changes were missed. The watch then ends. */
  gap(): void;
}

/**
 * How long a stream is used before it is reopened, in milliseconds. A dropped connection or a partitioned server just
 * stays silent, and Node.js takes 300,000 ms to close a silent stream.
 */
const STREAM_LIFETIME_MS = 60_000;

/** The backoff before reopening a stream. */
const BACKOFF = { backoffMs: 50, maxBackoffMs: 1000 };

/**
 * Watches a prefix, and resumes after disconnects. Resolves once no change can be missed, with a function that stops
 * the watch.
 */
export async function followRange(watch: RangeWatch): Promise<() => void> {
  const controller = new AbortController();
  const unlink = linkAbort(controller, [watch.signal]);
  try {
    const [stream, checkpoint] = await Promise.all([
      openStream(watch, 0n, controller.signal),
      readCheckpoint(watch, controller.signal),
    ]);
    void deliverChanges(watch, stream, checkpoint, controller.signal);
  } catch (error) {
    controller.abort();
    throw error;
  } finally {
    unlink();
  }
  return () => controller.abort();
}

/**
 * Delivers the changes of a stream, and of each stream that replaces it. A stream's `first` message confirms the watch,
 * and the `others` carry the changes.
 */
async function deliverChanges(
  watch: RangeWatch,
  initialStream: Stream,
  checkpoint: HistoryCheckpoint,
  signal: AbortSignal,
): Promise<void> {
  const { clock, random } = watch;
  let { revision } = initialStream.first;
  /** The revision at which a stream was opened that then had its whole lifetime to deliver the earlier changes. */
  let caughtUpTo = revision;
  const reopen = (): Promise<Stream> => {
    const reportFailure = throttleReports(clock, watch.report);
    const attempt = async (): Promise<Stream> => {
      // This read also ensures that the server is not partitioned from the cluster.
      checkpoint = await verifyCheckpoint(watch, checkpoint, signal);
      // etcd scans the changes of all keys since the start revision, and blocks writes meanwhile. So a quiet watch moves
      // on, but not to the present: comparing keys cannot reveal a key that came and went while the stream was silent.
      const later = caughtUpTo > revision ? await checkpointIfUnchanged(watch, [revision, caughtUpTo], signal) : null;
      if (later !== null) [checkpoint, revision] = [later, caughtUpTo];
      return openStream(watch, revision, signal);
    };
    const mayRetry = (error: unknown): boolean => isTemporary(error) && (reportFailure(error), true);
    return retryTemporary({ ...BACKOFF, clock, random, signal }, attempt, mayRetry);
  };
  try {
    for (let stream = initialStream; ; stream = await reopen()) {
      const cancel = onDeadline(clock, STREAM_LIFETIME_MS, () => {
        caughtUpTo = stream.first.revision;
        stream.end();
      });
      try {
        // A different cluster id means that etcd was replaced. A lower revision means that it lost data.
        if (stream.first.cluster !== initialStream.first.cluster || stream.first.revision < revision)
          return watch.gap();
        for await (const { changes, revision: upTo, isCanceled } of stream.others) {
          if (isCanceled) return watch.gap();
          for (const change of changes) if (revisionOf(change) > revision) watch.push(change);
          if (changes.length > 0) checkpoint = checkpointOf(watch, changes.at(-1)!);
          revision = upTo;
        }
      } catch {
        // The stream broke. The next iteration resumes from the last revision.
      } finally {
        cancel();
        stream.end();
      }
      await sleepInBackground(clock, backOffMs(BACKOFF, 1, random), signal);
    }
  } catch {
    watch.gap(); // the error can be dropped: the store subscribes again, and that call reports it
  }
}

/** One decoded message of a watch stream. */
interface WatchUpdate {
  readonly changes: readonly StoreChange[];
  /** All changes up to this revision have been delivered. */
  readonly revision: bigint;
  /** Whether etcd cancelled the watch because its next changes were compacted. */
  readonly isCanceled: boolean;
  readonly cluster: string | undefined;
}

interface Stream extends EtcdStream<WatchUpdate> {
  readonly end: () => void;
}

/**
 * Opens a watch stream.
 *
 * @param revision - the last revision seen, or `0n` to start with the next change. The stream starts at this revision
 *   instead of the next, because etcd silently omits deletions if the start revision is exactly the compacted one.
 */
async function openStream(
  { client, keys, prefix }: RangeWatch,
  revision: bigint,
  signal: AbortSignal,
): Promise<Stream> {
  const connection = new AbortController();
  const create_request = { ...keys.startingWith(prefix), start_revision: String(revision), progress_notify: true };
  const decode = (answer: WatchAnswer): WatchUpdate => {
    const { header, events = [], canceled: isCanceled = false, cancel_reason: reason } = answer;
    if (isCanceled && reason !== undefined) throw refusedWatchError(reason);
    const changes = events.map(({ type, kv }): StoreChange => {
      if (type !== 'DELETE') return { type: 'put', entry: keys.entry(kv) };
      return { type: 'delete', key: keys.decode(kv.key), revision: BigInt(kv.mod_revision) };
    });
    const last = changes.at(-1);
    const upTo = last === undefined ? BigInt(header.revision ?? 0) : revisionOf(last);
    return { changes, revision: upTo, isCanceled, cluster: header.cluster_id };
  };
  const unlink = linkAbort(connection, [signal]);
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
