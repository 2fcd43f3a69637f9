import type { Cancel } from '../../../base/core/clock.js';
import type { StoredGroup, StreamInfo } from '../engine.js';
import type { Log, StreamLink } from '../log.js';
import type { Offsets } from '../position.js';
import type { PositionTable } from './position-table.js';

/** How long a status waits for the database of a consumer in this process, in milliseconds. */
const STATUS_MS = 250;

/** A consumer in this process, as seen by calls that wait for its group. */
interface Local {
  readonly stream: string;
  readonly group: string;
  /** Reads the positions from the consumer's database; `undefined` if it has none. */
  readonly applied: ((info: StreamInfo) => Promise<Offsets>) | undefined;
}

const locals = new WeakMap<StreamLink, Set<Local>>();

/** Registers a consumer with all handles of its group, until the returned function is called. */
export function addLocal(link: StreamLink, local: Local): Cancel {
  const all = locals.get(link) ?? new Set();
  locals.set(link, all.add(local));
  return () => void all.delete(local);
}

function localOf(log: Log, group: string): Local | undefined {
  return [...(locals.get(log.link) ?? [])].find((local) => local.stream === log.name && local.group === group);
}

function storedOf(log: Log, group: string, given: AbortSignal): Promise<StoredGroup> {
  return log.shared.ask(`group ${group}`, given, (signal) =>
    log.call(signal, (info, signal) => log.link.engine.groups.get(info, group, { signal })),
  );
}

/** Whether a group has a consumer in any process, and the sum of its offsets. */
export async function progressOf(
  log: Log,
  group: string,
  signal: AbortSignal,
): Promise<{ readonly isRunning: boolean; readonly handled: number }> {
  const { members, partitions } = await storedOf(log, group, signal);
  const handled = partitions.reduce((sum, { offset }) => sum + (offset ?? 0), 0);
  return { isRunning: localOf(log, group) !== undefined || members.length > 0, handled };
}

/** The offsets that were set for a group, and that no consumer has confirmed by a commit yet. */
export async function pendingSeeks(
  log: Log,
  group: string,
  signal: AbortSignal,
): Promise<{ readonly isPaused: boolean; readonly offsets: Offsets }> {
  const { isPaused, partitions, copies } = await storedOf(log, group, signal);
  const offsets = new Map<number, number>();
  for (const [partition, { offset }] of partitions.entries())
    if (offset !== null && copies !== undefined && copies[partition] === undefined) offsets.set(partition, offset);
  return { isPaused, offsets };
}

/** Identifies a group, and its position table if the caller specified one. */
export interface Watched {
  readonly log: Log;
  readonly group: string;
  readonly table?: PositionTable | undefined;
}

/**
 * Whether a group has committed at least `offsets`. If this process has the group's database, the database must confirm
 * it.
 */
export async function isAt(watched: Watched, offsets: Offsets, signal: AbortSignal): Promise<boolean> {
  const reaches = ({ partitions }: StoredGroup): boolean =>
    [...offsets].every(([partition, offset]) => (partitions[partition]!.offset ?? -1) >= offset);
  const { log, group } = watched;
  const stored = await log.shared.ask(
    `offsets ${group}`,
    signal,
    (given, only) => log.call(given, (info, signal) => log.link.engine.groups.get(info, group, { signal, only })),
    offsets.keys(),
  );
  // No timeout here: the wait has its own, and should outlast a database outage.
  return reaches(stored) && reaches(await corrected(watched, stored, signal, Infinity));
}

/**
 * Whether the group's database lacks records that the group has committed. False if this process does not have the
 * database.
 */
export async function hasGoneBack(watched: Watched, signal: AbortSignal, limitMs = Infinity): Promise<boolean> {
  if (readerOf(watched) === undefined) return false;
  const stored = await storedOf(watched.log, watched.group, signal);
  const { partitions } = await corrected(watched, stored, signal, limitMs);
  return partitions.some(({ offset }, partition) => offset !== stored.partitions[partition]!.offset);
}

/**
 * Corrects a group's offsets from its database. A database failure is ignored, unless the caller specified the
 * database.
 */
export async function correctedStatus(
  watched: Watched,
  stored: StoredGroup,
  signal: AbortSignal | undefined,
): Promise<StoredGroup> {
  if (watched.table !== undefined) return corrected(watched, stored, signal, watched.log.link.timeoutMs);
  const result = await corrected(watched, stored, signal, STATUS_MS).catch(() => stored);
  signal?.throwIfAborted();
  return result;
}

/** Lowers the engine's copies of positions to those in the database, if this process has it. */
async function corrected(
  watched: Watched,
  stored: StoredGroup,
  given: AbortSignal | undefined,
  limitMs: number,
): Promise<StoredGroup> {
  const { log, group, table } = watched;
  const { copies = [] } = stored;
  const read = readerOf(watched);
  if (read === undefined || !copies.includes(true)) return stored;
  const ask = (signal: AbortSignal): Promise<Offsets> =>
    (table ?? log).shared.ask(`applied ${group}`, signal, (signal) => log.use(signal, ({ info }) => read(info)));
  const applied = await log.link.call(given, ask, limitMs);
  const partitions = stored.partitions.map(({ offset, owner }, partition) => ({
    offset: copies[partition] ? Math.min(offset!, applied.get(partition) ?? 0) : offset,
    owner,
  }));
  return { ...stored, partitions };
}

function readerOf({ log, group, table }: Watched): Local['applied'] {
  return table === undefined ? localOf(log, group)?.applied : (info) => table.read(info, group);
}
