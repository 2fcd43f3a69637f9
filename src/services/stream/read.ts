import { checkBoolean, checkFunction, checkNumber, checkOptionKeys, checkOptions } from '../../base/core/options.js';
import type { LogOptions } from '../../base/core/report.js';
import type { CallOptions } from '../../io/requests/call-options.js';
import type { DriverQuery } from '../../io/sql/query.js';
import { Cursor, type PartitionPage } from './cursor.js';
import type { InTransaction, StoredRecord, StreamInfo } from './engine.js';
import { checkFrom, notVersioned, requireVersioned, type From, type Log, type Opened } from './log.js';
import { foreignPosition, positionHead, type Offsets } from './position.js';
import { ReadAhead } from './read-ahead.js';
import { checkRounding, parseRecord, toRecord, type Decoding, type StreamRecord } from './record.js';
import { Trail } from './trail.js';

/** Options of `read` and `readBatches`. */
export interface ReadOptions extends CallOptions {
  /** Where reading begins. @defaultValue `'start'` */
  readonly from?: From | undefined;
  /**
   * Reads only this partition.
   *
   * @defaultValue none: all partitions are read in turn, and records are in order only within a partition
   */
  readonly partition?: number;
  /**
   * Whether the read waits for new records, even through outages. Otherwise the read ends after the records that
   * existed when it started.
   *
   * @defaultValue `false`
   */
  readonly follow?: boolean;
}

/** @throws InvalidOptionError */
export function checkReadOptions(call: string, options: ReadOptions, owner?: LogOptions): ReadOptions {
  const { from, follow } = checkOptionKeys(
    call,
    checkOptions('options', options),
    'from partition follow signal',
    owner,
  );
  if (from !== undefined) checkFrom('from', from);
  if (follow !== undefined) checkBoolean('follow', follow);
  return options;
}

/** The records of a stream, in batches that are not empty. */
export async function* readBatches(
  log: Log,
  decoding: Decoding,
  { from = 'start', partition, follow = false }: ReadOptions,
  signal: AbortSignal,
): AsyncGenerator<readonly StreamRecord[], void> {
  if (!follow && (await log.isMissing(signal))) {
    if (from === 'start' || from === 'end' || typeof from !== 'string') return;
    throw foreignPosition(log, from, 'belongs to a stream that does not exist');
  }
  const begin = (signal: AbortSignal): Promise<readonly [Opened, Offsets]> =>
    log.use(signal, async (opened) => {
      const { info } = opened;
      const partitions =
        partition === undefined
          ? Array.from({ length: info.partitions }, (_, each) => each)
          : [checkNumber('partition', partition, { min: 0, max: info.partitions - 1 })];
      return [opened, await log.startsOf(info, from, signal, partitions)];
    });
  const [opened, first] = await log.link.call(signal, begin);
  const offsets = new Map(first);
  for await (const page of (follow ? following : untilEnd)(log, opened, first, signal)) {
    yield* decoded(log, page.records, page.partition, positionHead(opened.info, page.partition, offsets), decoding);
    offsets.set(page.partition, page.next);
  }
}

async function* following(log: Log, opened: Opened, from: Offsets, signal: AbortSignal): AsyncGenerator<PartitionPage> {
  const report = log.link.reporter(log.link.reporting, `a reader of the stream ${log.name} has trouble; retrying`);
  const cursor = new Cursor(log, opened, from, report);
  try {
    for (;;) yield await cursor.next(signal);
  } finally {
    cursor.close();
  }
}

async function* untilEnd(log: Log, opened: Opened, from: Offsets, signal: AbortSignal): AsyncGenerator<PartitionPage> {
  const { link } = log;
  const { info } = opened;
  const call = <Result>(request: (signal: AbortSignal) => Promise<Result>): Promise<Result> =>
    log.noticing(opened, link.call(signal, request));
  const bounds = await call((signal) => log.bounds(info, signal, [...from.keys()]));
  const open = [...from].filter(([partition, offset]) => offset < bounds[partition]!.end);
  const trail = new Trail(link.engine, info);
  const pages = new ReadAhead(log, info);
  const nextPage = async (): Promise<PartitionPage | undefined> => {
    if (open.length === 0) return undefined;
    const [partition, offset] = open.shift()!;
    const { end } = bounds[partition]!;
    const page = await trail.read(partition, offset, (from) => call((signal) => pages.read(partition, from, signal)));
    if (page.next > offset && page.next < end) open.push([partition, page.next]);
    const records = page.next > end ? page.records.filter((record) => record.offset < end) : page.records;
    return { partition, records, next: Math.min(page.next, end), end };
  };
  try {
    yield* pagesOf(nextPage, true, signal);
  } finally {
    pages.close();
  }
}

/**
 * Yields pages until none is left. With `fetchesAhead`, fetches the next page while the caller processes the current
 * page.
 */
async function* pagesOf<Page>(
  nextPage: () => Promise<Page | undefined>,
  fetchesAhead: boolean,
  signal?: AbortSignal,
): AsyncGenerator<Page> {
  for (let page = await nextPage(); page !== undefined;) {
    const ahead = fetchesAhead ? nextPage() : undefined;
    ahead?.catch(() => null); // the error is thrown when the reader reaches this page
    yield page;
    signal?.throwIfAborted();
    page = await (ahead ?? nextPage());
  }
}

/**
 * Returns a read's `query` option. It is ignored for an engine outside the user's database, which has no data in the
 * transaction.
 */
export function queryOf({ link }: Log, { query }: InTransaction): DriverQuery | undefined {
  return query !== undefined && link.engine.caps.transactions ? checkFunction('query', query) : undefined;
}

/** The records of a key in a versioned stream, in batches that are not empty. */
export async function* readKey(
  log: Log,
  decoding: Decoding,
  { key, afterVersion }: { readonly key: string; readonly afterVersion: number },
  given: AbortSignal | undefined,
  query?: DriverQuery,
): AsyncGenerator<readonly StreamRecord[], void> {
  if (query === undefined && (await log.isMissing(given))) throw notVersioned(log.name, 'readKey');
  const read = async (info: StreamInfo, options: InTransaction) => {
    const partition = log.partitionOf(requireVersioned(info, 'readKey'), key);
    const page = await log.link.engine.readKey(info, { partition, key, afterVersion }, options);
    return { ...page, partition, head: positionHead(info, partition) };
  };
  let hasMore = true;
  const nextPage = async () => {
    if (!hasMore) return undefined;
    const page = await (query === undefined
      ? log.call(given, (info, signal) => read(info, { signal }))
      : log.useIn(query, (info) => read(info, { query, signal: given })));
    afterVersion = page.records.at(-1)?.version ?? page.version;
    hasMore = afterVersion < page.version;
    return page;
  };
  // No prefetching in a transaction: the request could outlive it.
  for await (const { records, partition, head } of pagesOf(nextPage, query === undefined, given))
    yield* decoded(log, records, partition, head, decoding);
}

/**
 * Decodes records into one batch, or none if there are no records. If a record is invalid, yields the earlier records
 * and then throws.
 */
async function* decoded(
  log: Log,
  stored: readonly StoredRecord[],
  partition: number,
  head: string,
  { schema, format }: Decoding,
): AsyncGenerator<readonly StreamRecord[], void> {
  const records: StreamRecord[] = [];
  try {
    for (const one of stored) {
      const record = toRecord(one, partition, head, format);
      checkRounding(record, log.name, log.link.warnOnce);
      records.push(schema === undefined ? record : await parseRecord(schema, record));
    }
  } catch (error) {
    if (records.length > 0) yield records;
    throw error;
  }
  if (records.length > 0) yield records;
}
