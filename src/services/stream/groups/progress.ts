/**
 * Reads the progress of consumer groups.
 *
 * An exactly-once consumer keeps its authoritative position in the user's database, and the engine's offset is only a
 * copy. After a restore of that database the copy can be ahead, so it is checked against the database where possible.
 * `copies[partition]` is `true` for such a copy, and `undefined` if the offset is not from a commit.
 */
import type { Cancel } from '../../../core/clock.ts';
import type { StoredGroup, StreamInfo } from '../engine.ts';
import type { StreamLink } from '../link.ts';
import type { Log } from '../log.ts';
import type { Offsets } from '../position.ts';
import type { PositionTable } from './position-table.ts';

/** How long a status waits for the database of a consumer in this process, in milliseconds. */
const STATUS_TIMEOUT_MS = 250;

/** A consumer in this process, as seen by calls that wait for its group. */
export interface LocalConsumer {
  readonly stream: string;
  readonly group: string;
  /** Reads the positions from the consumer's database; `undefined` if it has none. */
  readonly applied: ((info: StreamInfo) => Promise<Offsets>) | undefined;
}

/** Makes a consumer visible to the `Group` objects of this process, until the returned function is called. */
export function registerLocalConsumer(link: StreamLink, local: LocalConsumer): Cancel {
  const all = link.localConsumers.add(local);
  return () => void all.delete(local);
}

function findLocalConsumer(log: Log, group: string): LocalConsumer | undefined {
  return [...log.link.localConsumers].find((local) => local.stream === log.name && local.group === group);
}

/** Reads a group from the engine. `shared.ask` lets concurrent callers share one request. */
function fetchGroup(log: Log, group: string, callerSignal: AbortSignal): Promise<StoredGroup> {
  return log.shared.ask(`group ${group}`, callerSignal, (signal) =>
    log.call(signal, (info, signal) => log.link.engine.groups.get(info, group, { signal })),
  );
}

/** Whether a group has a consumer in any process, and the sum of its offsets. */
export async function readGroupProgress(
  log: Log,
  group: string,
  signal: AbortSignal,
): Promise<{ readonly isRunning: boolean; readonly handled: number }> {
  const { members, partitions } = await fetchGroup(log, group, signal);
  const handled = partitions.reduce((sum, { offset }) => sum + (offset ?? 0), 0);
  return { isRunning: findLocalConsumer(log, group) !== undefined || members.length > 0, handled };
}

/** The offsets that were set for a group, and that no consumer has confirmed by a commit yet. */
export async function pendingSeeks(
  log: Log,
  group: string,
  signal: AbortSignal,
): Promise<{ readonly isPaused: boolean; readonly offsets: Offsets }> {
  const { isPaused, partitions, copies } = await fetchGroup(log, group, signal);
  const offsets = new Map<number, number>();
  for (const [partition, { offset }] of partitions.entries())
    if (offset !== null && copies !== undefined && copies[partition] === undefined) offsets.set(partition, offset);
  return { isPaused, offsets };
}

/** Identifies a group, and its position table if the caller specified one. */
export interface GroupRef {
  readonly log: Log;
  readonly group: string;
  readonly table?: PositionTable | undefined;
}

/**
 * Whether a group has committed at least `offsets`. If this process has the group's database, the database must confirm
 * it.
 */
export async function hasReached(ref: GroupRef, offsets: Offsets, signal: AbortSignal): Promise<boolean> {
  const reaches = ({ partitions }: StoredGroup): boolean =>
    [...offsets].every(([partition, offset]) => (partitions[partition]!.offset ?? -1) >= offset);
  const { log, group } = ref;
  const stored = await log.shared.ask(
    `offsets ${group}`,
    signal,
    (callerSignal, only) =>
      log.call(callerSignal, (info, signal) => log.link.engine.groups.get(info, group, { signal, only })),
    offsets.keys(),
  );
  // No timeout here: the wait has its own, and should outlast a database outage.
  return reaches(stored) && reaches(await clampToDatabase(ref, stored, signal, Infinity));
}

/**
 * Whether the group's database lacks records that the group has committed. False if this process does not have the
 * database.
 */
export async function hasRolledBack(ref: GroupRef, signal: AbortSignal, timeoutMs = Infinity): Promise<boolean> {
  if (positionReaderOf(ref) === undefined) return false;
  const stored = await fetchGroup(ref.log, ref.group, signal);
  const { partitions } = await clampToDatabase(ref, stored, signal, timeoutMs);
  return partitions.some(({ offset }, partition) => offset !== stored.partitions[partition]!.offset);
}

/**
 * Corrects a group's offsets from its database. A database failure is ignored, unless the caller specified the
 * database.
 */
export async function correctedStatus(
  ref: GroupRef,
  stored: StoredGroup,
  signal: AbortSignal | undefined,
): Promise<StoredGroup> {
  if (ref.table !== undefined) return clampToDatabase(ref, stored, signal, ref.log.link.timeoutMs);
  const result = await clampToDatabase(ref, stored, signal, STATUS_TIMEOUT_MS).catch(() => stored);
  signal?.throwIfAborted();
  return result;
}

/** Caps the engine's offsets at the positions in the consumer's database, if this process can access that database. */
async function clampToDatabase(
  ref: GroupRef,
  stored: StoredGroup,
  callerSignal: AbortSignal | undefined,
  timeoutMs: number,
): Promise<StoredGroup> {
  const { log, group, table } = ref;
  const { copies = [] } = stored;
  const read = positionReaderOf(ref);
  if (read === undefined || !copies.includes(true)) return stored;
  const readPositions = (signal: AbortSignal): Promise<Offsets> =>
    (table ?? log).shared.ask(`applied ${group}`, signal, (signal) => log.use(signal, ({ info }) => read(info)));
  const applied = await log.link.call(callerSignal, readPositions, timeoutMs);
  const partitions = stored.partitions.map(({ offset, owner }, partition) => ({
    offset: copies[partition] ? Math.min(offset!, applied.get(partition) ?? 0) : offset,
    owner,
  }));
  return { ...stored, partitions };
}

function positionReaderOf({ log, group, table }: GroupRef): LocalConsumer['applied'] {
  return table === undefined ? findLocalConsumer(log, group)?.applied : (info) => table.read(info, group);
}
