/** Administrative helpers that summarize streams and look up streams and groups by name. */
import { InvalidOptionError } from '../../core/errors.ts';
import { checkNumber } from '../../core/options.ts';
import { nullOnError } from '../../engines/client/errors.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { countInBatches, unknownNameError } from '../engine-client/operate.ts';
import { countBetween } from './count.ts';
import { MAX_RECORDS, type StoredRecord, type StreamEngine, type StreamInfo } from './engine.ts';
import { decodeDeadLetter, decodedOrText, toDeadLetter, type DeadLetter } from './groups/dead-letters.ts';
import { stackOfStuck } from './groups/failure-tracker.ts';
import {
  checkGroupName,
  deadLetterStreamName,
  findDeadRange,
  readDeadRange,
  groupStatus,
  type Group,
  type GroupStatus,
  type StuckRecord,
} from './groups/group.ts';
import type { Content } from './record.ts';
import type { Stream, StreamStatus } from './stream.ts';
import type { Streams } from './streams.ts';

/** A stream's settings and size, with the status of its consumer groups. */
export interface StreamCounts extends StreamInfo, Pick<StreamStatus, 'bounds'> {
  /** How many records the stream keeps. The count may include erased records and other gaps between offsets. */
  readonly records: number;
  /** The size of the stream in bytes; `null` if the engine does not know the size. */
  readonly bytes: number | null;
  readonly groups: readonly GroupStatus[];
}

/**
 * Collects the counts of all streams, or of the stream `only`. Dead-letter streams are counted with their groups. Lists
 * the streams once, creates nothing, and does not retry.
 */
export async function countStreams(engine: StreamEngine, signal: AbortSignal, only?: string): Promise<StreamCounts[]> {
  const all = new Map((await engine.list({ signal })).map((info) => [info.name, info]));
  const count = async (info: StreamInfo): Promise<StreamCounts> => {
    const bounds = await engine.bounds(info, { signal });
    const groups = await countInBatches(await engine.groups.list(info, { signal }), signal, async (group) => {
      const letters = all.get(deadLetterStreamName(info.name, group));
      const dead = letters && (await nullOnError('stream-deleted', readDeadRange(engine, letters, group, signal)));
      const stored = await engine.groups.get(info, group, { signal });
      return groupStatus(engine, info, { group, dead: dead?.count ?? 0, ...stored }, bounds);
    });
    const records = bounds.reduce(
      (sum, { start, end }, partitionNumber) => sum + countBetween(engine, info, partitionNumber, start, end),
      0,
    );
    const bytes = bounds.some(({ bytes }) => bytes === null)
      ? null
      : bounds.reduce((sum, partition) => sum + partition.bytes!, 0);
    return { ...info, bounds, records, bytes, groups };
  };
  const [counted, deadLetterStreams] = [[] as StreamCounts[], new Set<string>()];
  // The list is sorted by name, so a stream precedes its dead-letter streams.
  for (const info of all.values()) {
    signal.throwIfAborted();
    if (info.name !== (only ?? info.name) || deadLetterStreams.has(info.name)) continue;
    const counts = await nullOnError('stream-deleted', count(info));
    for (const { group } of counts?.groups ?? []) deadLetterStreams.add(deadLetterStreamName(info.name, group));
    if (counts !== null) counted.push(counts);
  }
  return counted;
}

/** Whether retention has removed records that a group has not handled. */
export function isTrimmed({ partitions }: GroupStatus): boolean {
  return partitions.some((partition) => partition.isTrimmed);
}

/** Whether a group has records to handle, but no consumer. */
export function lacksConsumer({ members, lag, isPaused }: GroupStatus): boolean {
  return members.length === 0 && lag > 0 && !isPaused;
}

/** Looks up an existing stream, so that a misspelt name creates nothing. @throws QuorateError with code `not-found` */
export async function requireStream(streams: Streams, name: string, options?: CallOptions): Promise<Stream> {
  const stream = streams.stream(name);
  const names = (await streams.streams(options)).map((info) => info.name);
  if (names.includes(name)) return stream;
  throw unknownNameError(`there is no stream ${name}`, names);
}

/** Looks up an existing group, so that a misspelt name creates nothing. @throws QuorateError with code `not-found` */
export async function requireGroup(
  stream: Stream,
  name: string,
  { remedy, ...options }: CallOptions & { readonly remedy?: string } = {},
): Promise<Group> {
  const group = stream.group(name);
  const names = await stream.groups(options);
  if (names.includes(name)) return group;
  throw unknownNameError(`the stream ${stream.name} has no group ${name}`, names, remedy);
}

/** How many pages of dead letters one call reads at most. A page has up to 1,000 records, or about 1 MiB. */
const MAX_DEAD_PAGES = 20;

type CursorOptions = CallOptions & { readonly after?: string | undefined };

/**
 * Visits a group's dead letters from the cursor `after`, until `visit` returns `true` or the read limit is reached.
 * Returns the offset at which to continue, or `null` at the end.
 */
export async function scanDeadLetters(
  stream: Stream,
  group: string,
  { after = '0', signal: callerSignal }: CursorOptions,
  visit: (letter: StoredRecord) => boolean,
): Promise<number | null> {
  if (!/^\d{1,16}$/.test(after)) throw new InvalidOptionError('after', after, 'the cursor of an earlier page');
  const { log } = stream.parts.deadLetterAppender(checkGroupName(group));
  const range = await findDeadRange(log, group, callerSignal);
  if (range === undefined) return null;
  let from = Math.max(Number(after), range.from);
  for (let pages = 0; pages < MAX_DEAD_PAGES && from < range.until; pages++) {
    const page = await log.call(callerSignal, (info, signal) => log.read(info, 0, from, signal));
    const last = page.records.find(visit);
    if (last !== undefined) return last.offset + 1 < range.until ? last.offset + 1 : null;
    from = page.next > from ? page.next : range.until;
  }
  return from < range.until ? from : null;
}

/** Reads a page of dead letters, oldest first. Pass `next` as `after` to continue; it is `null` on the last page. */
export async function pageDeadLetters(
  stream: Stream,
  group: string,
  options: CursorOptions & { readonly limit?: number | undefined } = {},
): Promise<{ readonly letters: readonly DeadLetter[]; readonly next: string | null }> {
  const { limit = 100 } = options;
  checkNumber('limit', limit, { min: 1, max: MAX_RECORDS });

  const letters: DeadLetter[] = [];
  const collect = (letter: StoredRecord): boolean => letters.push(toDeadLetter(letter, stream.parts.format)) === limit;
  const next = await scanDeadLetters(stream, group, options, collect);
  return { letters, next: next === null ? null : String(next) };
}

/** Finds the oldest dead letter of a record. `isComplete` is `false` if the search gave up at its read limit. */
export async function findDeadLetter(
  stream: Stream,
  group: string,
  id: string,
  options: CursorOptions & { readonly withStack?: boolean } = {},
): Promise<{ readonly letter: (DeadLetter & { readonly stack?: string }) | null; readonly isComplete: boolean }> {
  let letter: DeadLetter | null = null;
  const next = await scanDeadLetters(stream, group, options, (stored) => {
    const { record, stack = '' } = decodeDeadLetter(stored);
    if (record.id === id)
      letter = { ...toDeadLetter(stored, stream.parts.format), ...(options.withStack && { stack }) };
    return letter !== null;
  });
  return { letter, isComplete: letter !== null || next === null };
}

/** Adds the stack of its last error to each stuck record. It is empty if the consumer has stored none. */
export async function withStacks(
  stream: Stream,
  group: string,
  records: readonly StuckRecord[],
  options: CallOptions,
): Promise<(StuckRecord & { readonly stack: string })[]> {
  if (records.length === 0) return [];
  const { log } = stream.parts.appender;
  const stored = await log.call(options.signal, (info, signal) => log.link.engine.groups.get(info, group, { signal }));
  return records.map((record) => ({ ...record, stack: stackOfStuck(stored, record) ?? '' }));
}

/** Reads one record without validating it, or returns `null` if the stream does not have it. */
export async function readRecordAt(
  stream: Stream,
  partition: number,
  offset: number,
  options: CallOptions = {},
): Promise<Content | null> {
  const { log } = stream.parts.appender;
  checkNumber('partition', partition, { min: 0 });
  checkNumber('offset', offset, { min: 0 });
  if (await log.isMissing(options.signal)) return null;
  return log.call(options.signal, async (info, signal) => {
    if (partition >= info.partitions) return null;
    if (offset >= (await log.bounds(info, signal, [partition]))[partition]!.end) return null;
    const record = (await nullOnError('trimmed', log.read(info, partition, offset, signal)))?.records[0];
    return record?.offset === offset ? decodedOrText(record, stream.parts.format) : null;
  });
}
