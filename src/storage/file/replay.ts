/**
 * Replays a file journal: yields each group's checkpoint, then the records that are still live, in append order.
 * Records before a group's `boundary` position are replaced by its checkpoint, except for the log entries that it
 * keeps. Stub segments stand in for freed data, and hold no records.
 */
import type { ReplayItem } from '../../core/journal.ts';
import type { EntryTable } from './entry-table.ts';
import { corruption } from './errors.ts';
import type { GroupState } from './group-state.ts';
import type { Frame } from './record-format.ts';
import { readRecordsAt, type RecordLocation } from './record-reader.ts';
import { RecordScanner } from './record-scanner.ts';
import { retainAll } from './shared-file.ts';
import type { JournalState } from './store.ts';

/** A snapshot of a group's state at the start of a replay. */
type GroupView = Pick<GroupState, 'boundary' | 'entries' | 'checkpoint'>;

/** Options of {@link replay}. */
interface ReplayOptions {
  readonly signal?: AbortSignal | undefined;
  /** Throws if the journal is closed or a write has failed. */
  readonly refuse?: () => void;
}

/**
 * Streams the data that is durable when the replay begins. Later appends and checkpoints are not included, and files
 * that they replace stay readable until the replay ends. It is a single generator, because each nested generator would
 * cost microseconds per record.
 */
export async function* replay(
  journal: JournalState,
  options: ReplayOptions = {},
): AsyncGenerator<ReplayItem, void, void> {
  options.refuse?.();
  const groups = new Map<string, GroupView>();
  for (const { name, boundary, entries, checkpoint } of journal.groups.values()) {
    groups.set(name, { boundary, entries: entries.snapshot(), checkpoint });
  }
  const segments = journal.segments
    .filter((segment) => !segment.stub)
    .map((segment) => ({ segment, end: segment.end }));
  const release = retainAll(journal.files());
  try {
    for (const { checkpoint } of groups.values()) yield* checkpoint?.items(options.signal) ?? [];
    for (const { segment, end } of segments) {
      const scanner = new RecordScanner(segment, { from: segment.base, end, salt: journal.salt });
      for (let next = scanner.next(); next !== 'end'; next = scanner.next()) {
        if (next === 'need-more') {
          options.signal?.throwIfAborted();
          await scanner.fill();
        } else if (next === 'invalid') {
          throw corruption(
            segment.path,
            segment.offsetOf(scanner.position),
            'a record was damaged after the journal was opened',
          );
        } else if (isLive(next, groups.get(next.group))) {
          yield { type: 'record', record: scanner.record(next) };
        }
      }
    }
  } finally {
    await release();
  }
}

function isLive(frame: Frame, group: GroupView | undefined): boolean {
  if (group === undefined) return false;
  return frame.index === 0
    ? frame.position >= group.boundary
    : frame.position === group.entries.positionOf(frame.index);
}

/** Like `replay`, but reads only one group's records, using the in-memory index. */
export async function* replayGroup(
  journal: JournalState,
  name: string,
  { signal, refuse: checkUsable }: ReplayOptions,
): AsyncGenerator<ReplayItem, void, void> {
  checkUsable?.();
  const group = journal.groups.get(name);
  if (group === undefined) return;
  const { checkpoint } = group;
  const locations = mergeLocations(group.entries.snapshot(), group.unindexed.snapshot());
  const segments = journal.segments.filter((segment) => !segment.stub);
  const release = retainAll(checkpoint === undefined ? segments : [...segments, checkpoint]);
  try {
    yield* checkpoint?.items(signal) ?? [];
    for await (const records of readRecordsAt(segments, locations, journal.salt, signal)) {
      for (const { index, data } of records) {
        yield { type: 'record', record: { group: name, index, data: data.slice() } };
      }
    }
  } finally {
    await release();
  }
}

/** Merges the record locations of both tables in append order. */
function* mergeLocations(entries: EntryTable, unindexed: EntryTable): Generator<RecordLocation> {
  let [entry, unindexedNumber] = [entries.first, unindexed.first];
  while (entry <= entries.last || unindexedNumber <= unindexed.last) {
    const isEntry =
      unindexedNumber > unindexed.last ||
      (entry <= entries.last && entries.positionOf(entry) < unindexed.positionOf(unindexedNumber));
    const [table, index] = isEntry ? [entries, entry++] : [unindexed, unindexedNumber++];
    yield { position: table.positionOf(index), size: table.sizeOf(index) };
  }
}
