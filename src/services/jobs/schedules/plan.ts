/** What becomes of a stored schedule. Pure: the same for a queue and for a store. */
import { crc32 } from '../../../base/core/crc32.js';
import { InvalidOptionError, QuorateError } from '../../../base/core/errors.js';
import { unlessThrown } from '../../../base/core/returned.js';
import { encoder } from '../../../base/core/utf8.js';
import { whenOf, type Definition } from './definition.js';
import { FORMAT, GRACE_MS, readRecord, type ScheduleRecord } from './record.js';
import { misreadingOf } from './spelling.js';
import { timingOf, type Timing } from './timing.js';

/** For how long a replaced definition cannot come back at once, and how many are remembered. */
export const REMEMBER_MS = 86_400_000;
export const MAX_REPLACED = 8;

/** What a call that defines a schedule does. */
export interface Redefinition {
  /** What to store; none if nothing changes. */
  readonly record?: ScheduleRecord;
  readonly warning?: QuorateError | undefined;
}

/**
 * @param text - what is stored now
 * @param own - the checksum of the definition that the caller had before. If that is the stored one, the caller is not
 * an outdated replica, and may go back to a replaced definition.
 * @throws InvalidOptionError for an expression that never fires, and for new times that would be misread
 */
export function redefine(
  name: string,
  text: string | null,
  definition: Definition,
  now: number,
  own?: number,
): Redefinition {
  const old = text === null ? undefined : readRecord(name, text);
  if (old instanceof QuorateError && old.code === 'unknown-format') return { warning: old };
  const warning = misreadingOf(definition);
  if (old === undefined || old instanceof QuorateError) {
    if (warning !== undefined) throw warning;
    const empty = { last: null, missed: 0, skipped: 0, open: [], replaced: [] };
    const record: ScheduleRecord = { format: FORMAT, definition, since: now, next: firstOf(definition, now), ...empty };
    if (old === undefined) return { record };
    return {
      record,
      warning: new QuorateError(old.code, `the stored schedule ${name} was damaged, and has been replaced`),
    };
  }
  if (JSON.stringify(definition) === JSON.stringify(old.definition)) return { warning };
  const recent = old.replaced.filter(([, at]) => now - at < REMEMBER_MS);
  const { version } = old.definition;
  const mayGoBack = definition.runBy === 'workers' || own === checksumOf(old.definition);
  const wasReplaced = !mayGoBack && recent.some(([checksum]) => checksum === checksumOf(definition));
  if (definition.version < version || (definition.version === version && wasReplaced)) {
    const why =
      definition.version < version
        ? `the stored one has the higher version ${version}`
        : 'the given one was replaced within a day (it returns once no running process has the stored one)';
    const remedy = `to use the given definition anyway, set version: ${version + 1}`;
    const message = `the schedule ${name} keeps its stored definition, since ${why}; ${remedy}`;
    return { warning: new QuorateError('conflict', message) };
  }
  const replaced = [...recent, [checksumOf(old.definition), now] as const].slice(-MAX_REPLACED);
  const record = { ...old, definition, replaced, defended: checksumOf(definition), contestedAt: undefined };
  if (JSON.stringify(whenOf(definition)) === JSON.stringify(whenOf(old.definition))) return { record, warning };
  if (warning !== undefined) throw warning;
  const since = Math.max(now, old.last ?? 0); // the clock may have gone back
  const first = firstOf(definition, since);
  if (old.next === null || old.next > now) return { record: { ...record, since, next: first } };
  const { count, slots } = dueAfter(old.next, old, now);
  const changed = { ...record, since, next: slots[0] ?? old.next, missed: old.missed + count };
  if (count === 0) return { record: changed };
  const message = `the schedule ${name} missed ${count} of its former slots, because its times have changed; only the last due slot is kept`;
  return { record: changed, warning: new QuorateError('slot-missed', message) };
}

/** How many slots of a record are due after this one, and the last of them. */
function dueAfter(slot: number, { definition, since }: ScheduleRecord, now: number): ReturnType<Timing['between']> {
  // Times that cannot be computed here, as of an unknown zone, can still be replaced.
  return unlessThrown(() => timingOf(definition).between(Math.max(slot, since), now, 1)) ?? { count: 0, slots: [] };
}

export function checksumOf(definition: Definition): number {
  return crc32(encoder.encode(JSON.stringify(definition)));
}

function firstOf(definition: Definition, now: number): number {
  const first = timingOf(definition).after(now);
  if (first !== null) return first;
  throw new InvalidOptionError(
    'cron',
    'cron' in definition && definition.cron,
    'an expression that matches a future time; this one never fires',
  );
}

/** What a replica knows when a slot is due. */
export interface Moment {
  readonly now: number;
  /** Since when it follows the schedule. Slots that are still due from before then had no replica. */
  readonly startedAt: number;
  /** How many runs the step may start. The others stay due. */
  readonly maxRuns: number;
}

/** One atomic step of a schedule. */
export interface Step {
  /** The schedule's record, without the new runs in `open`. */
  readonly record: ScheduleRecord;
  /** The slots that get a run, oldest first. */
  readonly slots: readonly number[];
  readonly missed: number;
  readonly skipped: number;
}

/** The step for a record whose `next` is due, and whose `open` has only what has not finished. */
export function advance(record: ScheduleRecord, timing: Timing, { now, startedAt, maxRuns }: Moment): Step {
  const { definition, since, open } = record;
  const { maxBacklog } = definition;
  const first = record.next!;
  const later = timing.between(Math.max(first, since), now, maxBacklog);
  const due = [first, ...later.slots].slice(-maxBacklog);
  const isInTime = (slot: number): boolean => slot >= startedAt && now - slot <= GRACE_MS;
  const latest = due.slice(-1);
  const wanted = isInTime(first) ? due : { all: due, latest, skip: latest.filter(isInTime) }[definition.missed];
  const backlog = open.reduce((sum, [, count]) => sum + count, 0);
  const room = (definition.overlap === 'skip' ? 1 : maxBacklog) - backlog;
  const accepted = room > 0 ? wanted.slice(-room) : [];
  const slots = accepted.slice(0, maxRuns);
  const [missed, skipped] = [1 + later.count - wanted.length, wanted.length - accepted.length];
  const next = accepted[maxRuns] ?? timing.after(Math.max(now, since));
  const counts = { missed: record.missed + missed, skipped: record.skipped + skipped };
  return { record: { ...record, next, last: slots.at(-1) ?? record.last, ...counts }, slots, missed, skipped };
}

/** The errors to report for the slots of a step that got no run. */
export function lossesOf(name: string, { missed, skipped }: Step): QuorateError[] {
  const slots = (count: number): string => `${count} ${count === 1 ? 'slot' : 'slots'}`;
  const losses: QuorateError[] = [];
  if (missed > 0) {
    const why =
      "no replica could start them in time, or the queue was paused; set missed: 'all' to run up to maxBacklog of them";
    losses.push(new QuorateError('slot-missed', `the schedule ${name} missed ${slots(missed)}: ${why}`));
  }
  if (skipped > 0) {
    const why = 'earlier runs have not finished; check that they run, make them faster, or change overlap';
    losses.push(new QuorateError('slot-skipped', `the schedule ${name} skipped ${slots(skipped)}: ${why}`));
  }
  return losses;
}
