/**
 * Tracks which versions of a projection are ready to read. Each status change, called a mark, is appended to an
 * internal stream, and every process replays that stream.
 */
import { Appender } from '../appender.js';
import type { StreamInfo } from '../engine.js';
import { Log, type StreamLink } from '../log.js';
import { toNewRecord } from '../record.js';

/**
 * A status change of one version of a projection. `ready` means that it has caught up with the stream, and `behind`
 * revokes that. `started` informs readers on older quorate releases that a ready version is running again.
 */
type Mark = 'ready' | 'behind' | 'started' | 'dropped';

/** A record in the stream of marks. */
export interface MarkRecord {
  readonly mark: Mark;
  readonly version: number;
  readonly wasStopped?: true;
}

/** The status of a projection's versions, computed from their marks. */
export interface VersionMarks {
  readonly ready: ReadonlySet<number>;
  /** The versions that were ever ready, including versions that are now behind. */
  readonly wasReady: ReadonlySet<number>;
  /** The versions that are behind only because they were stopped, and not because their database lost records. */
  readonly wasStopped: ReadonlySet<number>;
  readonly dropped: ReadonlySet<number>;
  /** The version that last became ready or was started. */
  readonly latest: number | undefined;
}

/** The marks that this process has read so far. */
interface MarksCache {
  /** The id of the stream of marks, and the key in it. */
  readonly cacheKey: string;
  readonly next: number;
  readonly marks: VersionMarks;
}

/** The stream in which all projections on an engine record which versions are ready. */
const STREAM = 'quorate.projections';

/** The marks of one projection, which all processes see. */
export class ProjectionVersions {
  readonly #appender: Appender;
  readonly #name: string;
  #cache: MarksCache | undefined;

  constructor(link: StreamLink, name: string) {
    this.#appender = new Appender(new Log(link, STREAM, {}), new Set());
    this.#name = name;
  }

  /** Reads all marks that were acknowledged before this call. This usually takes one request. */
  readMarks(stream: StreamInfo, callerSignal: AbortSignal | undefined): Promise<VersionMarks> {
    const { log } = this.#appender;
    const key = this.#keyOf(stream);
    return log.call(callerSignal, async (info, signal) => {
      const [cacheKey, partition] = [`${info.id} ${key}`, log.partitionOf(info, key)];
      const cached = this.#cache?.cacheKey === cacheKey ? this.#cache : undefined;
      const marks = {
        ready: new Set(cached?.marks.ready),
        wasReady: new Set(cached?.marks.wasReady),
        wasStopped: new Set(cached?.marks.wasStopped),
        dropped: new Set(cached?.marks.dropped),
        latest: cached?.marks.latest,
      };
      let next = cached?.next ?? (await log.resolveOffsets(info, 'start', signal, [partition])).get(partition)!;
      for (let hasMore = true; hasMore;) {
        const page = await log.read(info, partition, next, signal);
        for (const { data } of page.records.filter((record) => record.key === key)) {
          const { mark, version, wasStopped } = JSON.parse(data) as MarkRecord;
          if (mark === 'ready' || mark === 'dropped') marks[mark].add(version);
          if (mark === 'ready') marks.wasReady.add(version);
          if (mark === 'behind') marks.ready.delete(version);
          if (mark === 'behind') marks.wasStopped[wasStopped ? 'add' : 'delete'](version);
          if (mark === 'ready') marks.wasStopped.delete(version);
          if (mark === 'ready' || mark === 'started') marks.latest = version;
        }
        hasMore = page.next > next && page.next < page.end;
        next = page.next;
      }
      this.#cache = { cacheKey, next, marks };
      return marks;
    });
  }

  /** Adds a mark. Idempotent. */
  async mark(stream: StreamInfo, data: MarkRecord, signal: AbortSignal | undefined): Promise<void> {
    const key = this.#keyOf(stream);
    const record = toNewRecord({ key, data }, () => this.#appender.log.link.newId());
    await this.#appender.append({ records: [record], expected: null, signal });
  }

  /** The key includes the stream's id, so that a recreated stream starts without marks. */
  #keyOf({ id }: StreamInfo): string {
    return `${id}/${this.#name}`;
  }
}

/** The versions that were ready once and are not dropped, the highest first. */
export function usableVersionsOf({ wasReady, dropped }: VersionMarks): readonly number[] {
  return [...wasReady].filter((version) => !dropped.has(version)).sort((a, b) => b - a);
}
