import { checkNumber, checkOptionKeys } from '../../core/options.ts';
import type { Warner } from '../../core/report.ts';
import type { DriverQuery } from '../../engines/sql/query.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { Cursor, type PartitionPage } from './cursor.ts';
import type { InTransaction, StoredRecord, StreamInfo } from './engine.ts';
import { checkFrom, notVersioned, requireVersioned, type From, type Log, type OpenedStream } from './log.ts';
import { foreignPosition, positionPrefix, type Offsets } from './position.ts';
import { ReadAhead } from './read-ahead.ts';
import { checkRounding, parseRecord, toRecord, type Decoding, type StreamRecord } from './record.ts';
import { TruncationCheck } from './truncation-check.ts';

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

/** Validates the options of `read` and `readBatches`. @throws InvalidOptionError */
export function checkReadOptions(call: string, options: ReadOptions, warner?: Warner): ReadOptions {
  const { from } = checkOptionKeys(call, options, 'from partition follow signal', warner);
  if (from !== undefined) checkFrom('from', from);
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
  const begin = (signal: AbortSignal): Promise<readonly [OpenedStream, Offsets]> =>
    log.use(signal, async (opened) => {
      const { info } = opened;
      const partitions =
        partition === undefined
          ? Array.from({ length: info.partitions }, (_, index) => index)
          : [checkNumber('partition', partition, { min: 0, max: info.partitions - 1 })];
      return [opened, await log.resolveStartOffsets(info, from, signal, partitions)];
    });
  const [opened, first] = await log.link.call(signal, begin);
  const offsets = new Map(first);
  for await (const page of (follow ? followPages : readToEnd)(log, opened, first, signal)) {
    yield* decodeBatch(
      log,
      page.records,
      page.partition,
      positionPrefix(opened.info, page.partition, offsets),
      decoding,
    );
    offsets.set(page.partition, page.next);
  }
}

async function* followPages(
  log: Log,
  opened: OpenedStream,
  from: Offsets,
  signal: AbortSignal,
): AsyncGenerator<PartitionPage> {
  const report = log.link.engineFailures(`a reader of the stream ${log.name} has trouble; retrying`);
  const cursor = new Cursor(log, opened, from, report);
  try {
    for (;;) yield await cursor.next(signal);
  } finally {
    cursor.close();
  }
}

/** Reads pages up to the current end of each partition. */
async function* readToEnd(
  log: Log,
  opened: OpenedStream,
  from: Offsets,
  signal: AbortSignal,
): AsyncGenerator<PartitionPage> {
  const { link } = log;
  const { info } = opened;
  const call = <Result>(request: (signal: AbortSignal) => Promise<Result>): Promise<Result> =>
    log.evictIfDeleted(opened, link.call(signal, request));
  const bounds = await call((signal) => log.bounds(info, signal, [...from.keys()]));
  const unfinished = [...from].filter(([partition, offset]) => offset < bounds[partition]!.end);
  const truncationCheck = new TruncationCheck(link.engine, info);
  const pages = new ReadAhead(log, info);
  const nextPage = async (): Promise<PartitionPage | undefined> => {
    if (unfinished.length === 0) return undefined;
    const [partition, offset] = unfinished.shift()!;
    const { end } = bounds[partition]!;
    const page = await truncationCheck.read(partition, offset, (from) =>
      call((signal) => pages.read(partition, from, signal)),
    );
    if (page.next > offset && page.next < end) unfinished.push([partition, page.next]);
    const records = page.next > end ? page.records.filter((record) => record.offset < end) : page.records;
    return { partition, records, next: Math.min(page.next, end), end };
  };
  try {
    yield* iteratePages(nextPage, { fetchesAhead: true, signal });
  } finally {
    pages.close();
  }
}

/**
 * Yields pages until none is left. With `fetchesAhead`, fetches the next page while the caller processes the current
 * page.
 */
async function* iteratePages<Page>(
  nextPage: () => Promise<Page | undefined>,
  { fetchesAhead, signal }: { readonly fetchesAhead: boolean; readonly signal: AbortSignal | undefined },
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
  return query !== undefined && link.engine.caps.transactions ? query : undefined;
}

/** The records of a key in a versioned stream, in batches that are not empty. */
export async function* readKey(
  log: Log,
  decoding: Decoding,
  { key, afterVersion }: { readonly key: string; readonly afterVersion: number },
  callerSignal: AbortSignal | undefined,
  query?: DriverQuery,
): AsyncGenerator<readonly StreamRecord[], void> {
  if (query === undefined && (await log.isMissing(callerSignal))) throw notVersioned(log.name, 'readKey');
  const read = async (info: StreamInfo, options: InTransaction) => {
    const partition = log.partitionOf(requireVersioned(info, 'readKey'), key);
    const page = await log.link.engine.readKey(info, { partition, key, afterVersion }, options);
    return { ...page, partition, prefix: positionPrefix(info, partition) };
  };
  let hasMore = true;
  const nextPage = async () => {
    if (!hasMore) return undefined;
    const page = await (query === undefined
      ? log.call(callerSignal, (info, signal) => read(info, { signal }))
      : log.useInTransaction(query, (info) => read(info, { query, signal: callerSignal })));
    afterVersion = page.records.at(-1)?.version ?? page.version;
    hasMore = afterVersion < page.version;
    return page;
  };
  // No prefetching in a transaction: the request could outlive it.
  const pages = iteratePages(nextPage, { fetchesAhead: query === undefined, signal: callerSignal });
  for await (const { records, partition, prefix } of pages)
    yield* decodeBatch(log, records, partition, prefix, decoding);
}

/**
 * Decodes records into one batch, or none if there are no records. If a record is invalid, yields the earlier records
 * and then throws.
 */
async function* decodeBatch(
  log: Log,
  stored: readonly StoredRecord[],
  partition: number,
  prefix: string,
  { schema, format }: Decoding,
): AsyncGenerator<readonly StreamRecord[], void> {
  const records: StreamRecord[] = [];
  try {
    for (const storedRecord of stored) {
      const record = toRecord(storedRecord, partition, prefix, format);
      checkRounding(record, log.name, log.link.reporter);
      records.push(schema === undefined ? record : await parseRecord(schema, record));
    }
  } catch (error) {
    if (records.length > 0) yield records;
    throw error;
  }
  if (records.length > 0) yield records;
}
