import type { Cancel } from '../../../base/core/clock.js';
import type { StoredGroup, StreamInfo } from '../engine.js';
import type { Log, StreamLink } from '../log.js';
import type { Offsets } from '../position.js';

/** A consumer of this process, as the waits for its group see it. */
interface Local {
  readonly stream: string;
  readonly group: string;
  /** Reads the positions in its database, if it has one. */
  readonly applied: ((info: StreamInfo) => Promise<Offsets>) | undefined;
}

const locals = new WeakMap<StreamLink, Set<Local>>();

/** Makes a consumer known to all handles of its group, until the returned function is called. */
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

/** Whether a group has a consumer in any process. */
export async function isRunning(log: Log, group: string, signal: AbortSignal): Promise<boolean> {
  return localOf(log, group) !== undefined || (await storedOf(log, group, signal)).members.length > 0;
}

/** Whether a group has committed some offsets. If this process has the group's database, that must agree. */
export async function isAt(log: Log, group: string, offsets: Offsets, signal: AbortSignal): Promise<boolean> {
  const { partitions, copies } = await storedOf(log, group, signal);
  if ([...offsets].some(([partition, offset]) => (partitions[partition]!.offset ?? -1) < offset)) return false;
  return isApplied(
    log,
    group,
    [...offsets].filter(([partition]) => copies?.[partition]),
    signal,
  );
}

/** Whether this process has the group's database, and that lacks records which the group has committed. */
export async function hasGoneBack(log: Log, group: string, signal: AbortSignal): Promise<boolean> {
  if (localOf(log, group)?.applied === undefined) return false;
  const { partitions, copies } = await storedOf(log, group, signal);
  const offsets = partitions.flatMap(({ offset }, partition) =>
    copies?.[partition] ? [[partition, offset!] as const] : [],
  );
  return !(await isApplied(log, group, offsets, signal));
}

async function isApplied(
  log: Log,
  group: string,
  offsets: readonly (readonly [number, number])[],
  given: AbortSignal,
): Promise<boolean> {
  const read = localOf(log, group)?.applied;
  if (read === undefined || offsets.length === 0) return true;
  const applied = await log.shared.ask(`applied ${group}`, given, (signal) =>
    // The wait has its own time limit, and outlasts an outage of the database.
    log.link.call(signal, (signal) => log.use(signal, ({ info }) => read(info)), Infinity),
  );
  return offsets.every(([partition, offset]) => (applied.get(partition) ?? 0) >= offset);
}
