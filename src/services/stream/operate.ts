/** Administrative helpers that summarize streams and look up streams and groups by name. */
import { nullOnError } from '../../io/client/errors.js';
import type { CallOptions } from '../../io/requests/call-options.js';
import { countInBatches, unknownNameError } from '../engine-client/operate.js';
import { countBetween } from './count.js';
import type { StreamEngine, StreamInfo } from './engine.js';
import { deadLetterStreamName, readDeadRange, groupStatus, type Group, type GroupStatus } from './groups/group.js';
import type { Stream, StreamStatus } from './stream.js';
import type { Streams } from './streams.js';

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
