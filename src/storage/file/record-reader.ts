/**
 * Random reads from the file journal. Nearby records are merged into spans, each fetched with one read, and a window of
 * spans is read concurrently. `salt` is the seed of the journal's checksums.
 */
import { countWhile } from '../../core/collections/search.ts';
import type { JournalRecord } from '../../core/journal.ts';
import { corruption } from './errors.ts';
import type { GroupState } from './group-state.ts';
import { decodeFrame, FRAME_HEADER_BYTES, recordOf } from './record-format.ts';
import type { Segment } from './segment.ts';
import { retainAll } from './shared-file.ts';
import type { JournalState } from './store.ts';

/**
 * Records at most this far from each other are read together: reading a little too much is cheaper than a second read.
 */
const LARGEST_GAP_BYTES = 16 * 1024;

/** The limit on bytes being read concurrently, unless a single record is larger. */
const WINDOW_BYTES = 64 * 1024;

/** The limit on concurrent reads. Awaiting reads one by one costs more than the reads themselves. */
const WINDOW_SPANS = 64;

/** The location of a record in the journal. */
export interface RecordLocation {
  readonly position: number;
  /** The size of the record's frame, in bytes. */
  readonly size: number;
}

/** Nearby records in one segment that are fetched with a single read. */
interface ReadSpan {
  readonly segment: Segment;
  readonly locations: RecordLocation[];
  readonly start: number;
  end: number;
}

/**
 * Reads the records at the given locations, in batches. The records of a batch may share memory.
 *
 * @param locations - sorted by position
 */
export async function* readRecordsAt(
  segments: readonly Segment[],
  locations: Iterable<RecordLocation>,
  salt: number,
  signal: AbortSignal | undefined,
): AsyncGenerator<JournalRecord[], void, void> {
  for (const window of windowsOf(spansOf(segments, locations))) {
    signal?.throwIfAborted();
    yield (await Promise.all(window.map((span) => readSpan(span, salt)))).flat();
  }
}

/** Groups nearby records into spans. */
function* spansOf(segments: readonly Segment[], locations: Iterable<RecordLocation>): Generator<ReadSpan> {
  let span: ReadSpan | undefined;
  for (const location of locations) {
    const { position, size } = location;
    const extendsSpan =
      span !== undefined &&
      position < span.segment.end &&
      position - span.end <= LARGEST_GAP_BYTES &&
      position + size - span.start <= WINDOW_BYTES;
    if (span === undefined || !extendsSpan) {
      if (span !== undefined) yield span;
      span = { segment: segmentAt(segments, position)!, locations: [], start: position, end: position };
    }
    span.locations.push(location);
    span.end = position + size;
  }
  if (span !== undefined) yield span;
}

function* windowsOf(spans: Iterable<ReadSpan>): Generator<readonly ReadSpan[]> {
  let window: ReadSpan[] = [];
  let bytes = 0;
  for (const span of spans) {
    const size = span.end - span.start;
    if (window.length === WINDOW_SPANS || (window.length > 0 && bytes + size > WINDOW_BYTES)) {
      yield window;
      window = [];
      bytes = 0;
    }
    window.push(span);
    bytes += size;
  }
  if (window.length > 0) yield window;
}

async function readSpan({ segment, locations, start, end }: ReadSpan, salt: number): Promise<JournalRecord[]> {
  const buffer = Buffer.allocUnsafeSlow(end - start);
  const read = await segment.read(buffer, segment.offsetOf(start));
  // Copy records out of a sparse buffer, so that holding them does not retain the gaps.
  const isSparse = buffer.length > 2 * locations.reduce((sum, { size }) => sum + size, 0);
  return locations.map(({ position, size }) => {
    const offset = position - start;
    const frame = offset + size <= read ? decodeFrame(buffer, offset, size, { position, salt }) : undefined;
    if (frame !== undefined) {
      const record = recordOf(frame, buffer, offset);
      return isSparse ? { ...record, data: record.data.slice() } : record;
    }
    throw corruption(segment.path, segment.offsetOf(position), 'a record was damaged after the journal was opened');
  });
}

/** Which entries to read. */
interface EntryRange {
  readonly from: number;
  readonly to: number;
  readonly maxBytes: number;
  readonly signal: AbortSignal | undefined;
}

/** Reads durable entries; see `read` of a journal. */
export async function readEntries(
  journal: JournalState,
  group: GroupState,
  range: EntryRange,
): Promise<JournalRecord[]> {
  const locations = locationsOf(group, range);
  const [from, to] = [locations[0]?.position ?? 0, locations.at(-1)?.position ?? 0];
  const segments = journal.segments.filter(({ base, end }) => base <= to && end > from);
  const release = retainAll(segments);
  const records: JournalRecord[][] = [];
  try {
    for await (const read of readRecordsAt(segments, locations, journal.salt, range.signal)) records.push(read);
  } finally {
    await release();
  }
  return records.flat();
}

/** The locations of as many entries as fit into `maxBytes`, but at least one. */
function locationsOf({ entries, name }: GroupState, range: EntryRange): RecordLocation[] {
  const locations: RecordLocation[] = [];
  const to = Math.min(range.to, entries.last);
  let bytes = 0;
  for (let index = Math.max(range.from, entries.first); index <= to; index += 1) {
    const size = entries.sizeOf(index);
    bytes += size - FRAME_HEADER_BYTES - name.length;
    if (locations.length > 0 && bytes > range.maxBytes) break;
    locations.push({ position: entries.positionOf(index), size });
  }
  return locations;
}

/** The segment that holds a position. O(log n). */
function segmentAt(segments: readonly Segment[], position: number): Segment | undefined {
  return segments[countWhile(segments.length - 1, (at) => segments[at + 1]!.base <= position)];
}
