import { checkNumber } from '../../../core/options.ts';
import { toPosition, type Position } from '../../../services/stream/position.ts';
import type { StreamRecord } from '../../../services/stream/record.ts';
import type { Stream, StreamStatus } from '../../../services/stream/stream.ts';
import type { TailAction } from './arguments.ts';

/**
 * Yields the records that `quorate stream tail` prints, in batches. If `from` is a number, starts with that many of the
 * most recent records.
 */
export async function* tail(
  stream: Stream,
  { from, follow, partition }: TailAction,
  signal: AbortSignal | undefined,
): AsyncGenerator<readonly StreamRecord[], void> {
  const options = { follow, signal, ...(partition !== undefined && { partition }) };
  if (typeof from !== 'number') {
    yield* stream.readBatches({ ...options, from });
    return;
  }
  const status = await stream.status({ signal });
  if (partition !== undefined) checkNumber('--partition', partition, { min: 0, max: status.partitions - 1 });
  const ends = new Map(
    status.bounds.flatMap(({ end }, index) => (index === (partition ?? index) ? [[index, end] as const] : [])),
  );
  let lastRecords: StreamRecord[] = [];
  for (const current of from === 0 ? [] : ends.keys())
    lastRecords = [...lastRecords, ...(await readLast(stream, status, current, from, signal))]
      .sort((a, b) => a.time - b.time)
      .slice(-from);
  // Give each record the position from which a reader resumes right after it.
  const offsets = new Map(ends);
  const positioned = lastRecords.reverse().map((record) => {
    const position: Position = toPosition(status, offsets);
    offsets.set(record.partition, record.offset);
    return { ...record, position };
  });
  yield positioned.reverse();
  if (follow) yield* stream.readBatches({ ...options, from: toPosition(status, ends) });
}

/** Reads the last `count` records of a partition. Offsets may have gaps, so it widens the range until it has enough. */
async function readLast(
  stream: Stream,
  status: StreamStatus,
  partition: number,
  count: number,
  signal: AbortSignal | undefined,
): Promise<StreamRecord[]> {
  const { start, end } = status.bounds[partition]!;
  let records: StreamRecord[] = [];
  for (let first = end, step = count; first > start && records.length < count; step *= 2) {
    first = Math.max(start, first - step);
    // If the start falls inside a gap in the offsets, move it back to the beginning of that gap.
    first =
      status.gaps?.find((gap) => gap.partition === partition && gap.from < first && first < gap.to)?.from ?? first;
    records = [];
    const from = toPosition(status, new Map([[partition, first]]));
    for await (const batch of stream.readBatches({ from, partition, signal }))
      records = [...records, ...batch.filter(({ offset }) => offset < end)].slice(-count);
  }
  return records;
}
