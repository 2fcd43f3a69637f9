import { Appender } from '../appender.js';
import type { StreamInfo } from '../engine.js';
import { Log, type StreamLink } from '../log.js';
import { toNewRecord } from '../record.js';

/**
 * A status change of a version. `behind` revokes `ready`. `started` informs readers of older releases that a ready
 * version is running again.
 */
type Mark = 'ready' | 'behind' | 'started' | 'dropped';

/** A record in the stream of marks. */
export interface MarkRecord {
  readonly mark: Mark;
  readonly version: number;
  readonly wasStopped?: true;
}

/** The status of a projection's versions, computed from their marks. */
export interface Marks {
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
interface Read {
  /** The id of the stream of marks, and the key in it. */
  readonly of: string;
  readonly next: number;
  readonly marks: Marks;
}

/** The stream in which all projections on an engine record which versions are ready. */
const STREAM = 'quorate.projections';

/** The marks of one projection, which all processes see. */
export class Versions {
  readonly #appender: Appender;
  readonly #name: string;
  #read: Read | undefined;

  constructor(link: StreamLink, name: string) {
    this.#appender = new Appender(new Log(link, STREAM, {}), new Set());
    this.#name = name;
  }

  /** Reads all marks that were acknowledged before this call. This usually takes one request. */
  marksOf(stream: StreamInfo, given: AbortSignal | undefined): Promise<Marks> {
    const { log } = this.#appender;
    const key = this.#keyOf(stream);
    return log.call(given, async (info, signal) => {
      const [of, partition] = [`${info.id} ${key}`, log.partitionOf(info, key)];
      const known = this.#read?.of === of ? this.#read : undefined;
      const marks = {
        ready: new Set(known?.marks.ready),
        wasReady: new Set(known?.marks.wasReady),
        wasStopped: new Set(known?.marks.wasStopped),
        dropped: new Set(known?.marks.dropped),
        latest: known?.marks.latest,
      };
      let next = known?.next ?? (await log.offsetsOf(info, 'start', signal, [partition])).get(partition)!;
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
      this.#read = { of, next, marks };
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
export function usableOf({ wasReady, dropped }: Marks): readonly number[] {
  return [...wasReady].filter((version) => !dropped.has(version)).sort((a, b) => b - a);
}
