/**
 * Tracks which versions of a projection are ready to read. Each status change is appended to an
 * internal stream, and every process replays that stream.
 */
import { Appender } from '../appender.ts';
import type { StreamInfo } from '../engine.ts';
import type { StreamLink } from '../link.ts';
import { Log } from '../log.ts';
import { toNewRecord } from '../record.ts';

/**
 * A status change of one version of a projection. `ready` means that it has caught up with the stream, and `behind`
 * revokes that. `started` informs readers on older quorate releases that a ready version is running again.
 */
type StatusChange = 'ready' | 'behind' | 'started' | 'dropped';

/** A record in the stream of status changes. */
export interface StatusChangeRecord {
  readonly mark: StatusChange;
  readonly version: number;
  readonly wasStopped?: true;
}

/** The status of a projection's versions, computed from their status changes. */
export interface VersionStatuses {
  readonly ready: ReadonlySet<number>;
  /** The versions that were ever ready, including versions that are now behind. */
  readonly wasReady: ReadonlySet<number>;
  /** The versions that are behind only because they were stopped, and not because their database lost records. */
  readonly wasStopped: ReadonlySet<number>;
  readonly dropped: ReadonlySet<number>;
  /** The version that last became ready or was started. */
  readonly latest: number | undefined;
}

/** The status changes that this process has read so far. */
interface StatusCache {
  /** The id of the stream of status changes, and the key in it. */
  readonly cacheKey: string;
  readonly next: number;
  readonly statuses: VersionStatuses;
}

/** The stream in which all projections on an engine record which versions are ready. */
const STREAM = 'quorate.projections';

/** The version statuses of one projection, which all processes see. */
export class ProjectionVersions {
  readonly #appender: Appender;
  readonly #name: string;
  #cache: StatusCache | undefined;

  constructor(link: StreamLink, name: string) {
    this.#appender = new Appender(new Log(link, STREAM, {}), new Set());
    this.#name = name;
  }

  /** Reads all status changes that were acknowledged before this call. This usually takes one request. */
  readStatuses(stream: StreamInfo, callerSignal: AbortSignal | undefined): Promise<VersionStatuses> {
    const { log } = this.#appender;
    const key = this.#keyOf(stream);
    return log.call(callerSignal, async (info, signal) => {
      const [cacheKey, partition] = [`${info.id} ${key}`, log.partitionOf(info, key)];
      const cached = this.#cache?.cacheKey === cacheKey ? this.#cache : undefined;
      const statuses = {
        ready: new Set(cached?.statuses.ready),
        wasReady: new Set(cached?.statuses.wasReady),
        wasStopped: new Set(cached?.statuses.wasStopped),
        dropped: new Set(cached?.statuses.dropped),
        latest: cached?.statuses.latest,
      };
      let next = cached?.next ?? (await log.resolveOffsets(info, 'start', signal, [partition])).get(partition)!;
      for (let hasMore = true; hasMore;) {
        const page = await log.read(info, partition, next, signal);
        for (const { data } of page.records.filter((record) => record.key === key)) {
          const { mark, version, wasStopped } = JSON.parse(data) as StatusChangeRecord;
          if (mark === 'ready' || mark === 'dropped') statuses[mark].add(version);
          if (mark === 'ready') statuses.wasReady.add(version);
          if (mark === 'behind') statuses.ready.delete(version);
          if (mark === 'behind') statuses.wasStopped[wasStopped ? 'add' : 'delete'](version);
          if (mark === 'ready') statuses.wasStopped.delete(version);
          if (mark === 'ready' || mark === 'started') statuses.latest = version;
        }
        hasMore = page.next > next && page.next < page.end;
        next = page.next;
      }
      this.#cache = { cacheKey, next, statuses };
      return statuses;
    });
  }

  /** Stores a status change. Idempotent. */
  async appendStatusChange(
    stream: StreamInfo,
    data: StatusChangeRecord,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const key = this.#keyOf(stream);
    const record = toNewRecord({ key, data }, () => this.#appender.log.link.newId());
    await this.#appender.append({ records: [record], expected: null, signal });
  }

  /** The key includes the stream's id, so that a recreated stream starts without statuses. */
  #keyOf({ id }: StreamInfo): string {
    return `${id}/${this.#name}`;
  }
}

/** The versions that were ready once and are not dropped, the highest first. */
export function usableVersionsOf({ wasReady, dropped }: VersionStatuses): readonly number[] {
  return [...wasReady.difference(dropped)].sort((a, b) => b - a);
}
