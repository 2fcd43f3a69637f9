/** Detects that a server has lost records that a reader already saw, as after a failover or a restore. */
import { crc32 } from '../../core/crc32.ts';
import { isQuorateError } from '../../core/errors.ts';
import { encoder } from '../../core/utf8.ts';
import type { RecordPage, StoredRecord, StreamEngine, StreamInfo } from './engine.ts';
import { beyondEndError } from './log.ts';
import { foreignPosition, toPosition } from './position.ts';

/** Reads the partition from an offset. */
type ReadPage = (from: number) => Promise<RecordPage>;

/**
 * Distinguishes a record from another record that reused its offset. Groups store it, so the checksum `print` must be
 * stable across releases.
 */
export interface Fingerprint {
  readonly offset: number;
  readonly print: number;
}

/** A sequence of consecutive reads of a partition. */
interface ReadHistory {
  readonly first: number;
  next: number;
  /** Checkpoints: the fingerprints of the last records of some pages, oldest first. */
  checkpoints: Fingerprint[];
}

/** Beyond this many checkpoints, every second checkpoint of a partition is dropped. */
const MAX_CHECKPOINTS = 64;

/**
 * Detects log truncation. A server that loses its newest records reuses their offsets, and a reader that was ahead
 * would skip the new records. So each read starts at the last record of the previous read, and verifies that it is
 * unchanged.
 */
export class TruncationCheck {
  readonly #info: StreamInfo;
  readonly #isEnabled: boolean;
  readonly #histories = new Map<number, ReadHistory>();
  /** By partition: the id of the group's last seek. */
  readonly #lastSeekIds = new Map<number, string | undefined>();

  constructor({ caps }: StreamEngine, info: StreamInfo) {
    this.#info = info;
    this.#isEnabled = caps.reusesOffsets === true;
  }

  /** Resumes at a stored position, which follows the record `last`. A seek discards the earlier read history. */
  resume(partition: number, from: number, last: Fingerprint | undefined, seek: string | undefined): void {
    if (this.#histories.get(partition)?.next === from && this.#lastSeekIds.get(partition) === seek) return;
    this.#lastSeekIds.set(partition, seek);
    this.#histories.set(partition, { first: from, next: from, checkpoints: last === undefined ? [] : [last] });
  }

  /**
   * Reads the page at `from`, checking for truncation.
   * @throws QuorateError with code `foreign-position`; the error of `read`
   */
  async read(partition: number, from: number, read: ReadPage): Promise<RecordPage> {
    const existing = this.#histories.get(partition);
    const history = existing?.next === from ? existing : { first: from, next: from, checkpoints: [] };
    this.#histories.set(partition, history);
    const page =
      (this.#isEnabled && from > 0 && (await this.#readOverlapping(partition, history, read))) || (await read(from));
    if (page.end < from) throw beyondEndError(this.#info, partition, from);
    history.next = page.next;
    addCheckpoint(history, page.records.at(-1));
    return page;
  }

  /** Returns an offset below which the partition is unchanged since it was read; `undefined` if none is known. */
  async intactUntil(partition: number, start: number, read: ReadPage): Promise<number | undefined> {
    const { first, checkpoints } = this.#histories.get(partition) ?? { first: Infinity, checkpoints: [] };
    for (const seen of [...checkpoints].reverse()) {
      if (seen.offset < start) return start;
      const [record] = (await read(seen.offset)).records;
      if (record !== undefined && fingerprintOf(record).print === seen.print) return seen.offset + 1;
    }
    return first <= start ? start : undefined;
  }

  /**
   * Checks that a reread record still has the fingerprint from its first read.
   * @throws QuorateError with code `foreign-position` if the record before `from` is not the one that was seen
   */
  requireSame(partition: number, from: number, seen: Fingerprint, found: StoredRecord): void {
    if (fingerprintOf(found).print === seen.print) return;
    const reason = 'follows a record that no longer exists: the server has lost records in a failover or a restore';
    throw foreignPosition(this.#info, toPosition(this.#info, new Map([[partition, from]])), reason);
  }

  /**
   * Reads a page that starts at the previous record, and verifies that record unless it was erased. Returns `undefined`
   * if the record was trimmed, or if the page does not get past it.
   */
  async #readOverlapping(partition: number, history: ReadHistory, read: ReadPage): Promise<RecordPage | undefined> {
    const [from, seen] = [history.next, history.checkpoints.at(-1)];
    const page = await read(seen?.offset ?? from - 1).catch((error: unknown) => {
      if (!isQuorateError(error, 'trimmed')) throw error;
    });
    if (page === undefined) return undefined;
    const before = page.records[0] !== undefined && page.records[0].offset < from ? page.records[0] : undefined;
    if (seen === undefined) addCheckpoint(history, before);
    else if (before !== undefined) this.requireSame(partition, from, seen, before);
    if (page.next <= from && page.next < page.end) return undefined;
    return { ...page, records: page.records.filter(({ offset }) => offset >= from) };
  }
}

export function fingerprintOf({ offset, id, time }: StoredRecord): Fingerprint {
  return { offset, print: crc32(encoder.encode(JSON.stringify([offset, id, time]))) };
}

function addCheckpoint(history: ReadHistory, record: StoredRecord | undefined): void {
  if (record === undefined) return;
  history.checkpoints.push(fingerprintOf(record));
  if (history.checkpoints.length > MAX_CHECKPOINTS)
    history.checkpoints = history.checkpoints.filter((_, index) => index % 2 === 0);
}
