/**
 * The state transitions of a stored schedule, as pure functions shared by queues and coordination stores. A slot is a
 * time at which the schedule is due.
 */
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { crc32 } from '../../../core/crc32.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { encoder } from '../../../core/utf8.ts';
import { restoresDates, triggerOf, type Definition } from './definition.ts';
import { foreignSyntaxError } from './foreign-syntax.ts';
import { FORMAT, GRACE_MS, readRecord, type ScheduleRecord } from './record.ts';
import { timingOf, type Timing } from './timing.ts';

/** How long a replaced definition is remembered, so that an outdated replica cannot restore it. */
export const REMEMBER_MS = 86_400_000;
/** How many replaced definitions a record remembers. */
export const MAX_REPLACED = 8;

/** The effect of defining a schedule. */
export interface Redefinition {
  /** The record to store; absent if nothing changes. */
  readonly record?: ScheduleRecord;
  readonly warning?: QuorateError | undefined;
}

/**
 * Decides whether a definition replaces the stored one. A replacement also resets `defended` and `contestedAt`, which
 * `DefinitionContest` uses to detect a definition that no process has any more.
 *
 * @param text - the stored JSON
 * @param previousChecksum - the checksum of the caller's previous definition. If that is the stored one, the caller is
 *   not an outdated replica, and may restore a replaced definition.
 * @throws InvalidOptionError for an expression that never fires, or a new expression or zone that would be misread
 */
export function redefine(
  name: string,
  text: string | null,
  definition: Definition,
  now: number,
  previousChecksum?: number,
): Redefinition {
  const old = text === null ? undefined : readRecord(name, text);
  if (old instanceof QuorateError && old.code === 'unknown-format') return { warning: old };
  const warning = foreignSyntaxError(definition);
  if (old === undefined || old instanceof QuorateError) {
    if (warning !== undefined) throw warning;
    const empty = { last: null, missed: 0, skipped: 0, open: [], replaced: [] };
    const record: ScheduleRecord = {
      format: FORMAT,
      definition,
      since: now,
      next: firstSlotOf(definition, now),
      ...empty,
    };
    if (old === undefined) return { record };
    return {
      record,
      warning: new QuorateError(old.code, `the stored schedule ${name} was damaged, and has been replaced`),
    };
  }
  if (JSON.stringify(definition) === JSON.stringify(old.definition))
    return restoresDates(definition, old.definition) ? { record: { ...old, definition }, warning } : { warning };
  const recent = old.replaced.filter(([, replacedAt]) => now - replacedAt < REMEMBER_MS);
  const { version } = old.definition;
  const mayRevert = definition.runBy === 'workers' || previousChecksum === checksumOf(old.definition);
  const wasReplaced = !mayRevert && recent.some(([checksum]) => checksum === checksumOf(definition));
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
  if (JSON.stringify(triggerOf(definition)) === JSON.stringify(triggerOf(old.definition))) return { record, warning };
  if (warning !== undefined) throw warning;
  const since = Math.max(now, old.last ?? 0); // the clock may have moved backwards
  const first = firstSlotOf(definition, since);
  // The timing has changed. If slots of the old timing are already due, keep the latest, and count the rest as missed.
  if (old.next === null || old.next > now) return { record: { ...record, since, next: first } };
  const { count, slots } = dueAfter(old.next, old, now);
  const changed = { ...record, since, next: slots[0] ?? old.next, missed: old.missed + count };
  if (count === 0) return { record: changed };
  const message = `the schedule ${name} missed ${count} of its former slots, because its times have changed; only the last due slot is kept`;
  return { record: changed, warning: new QuorateError('slot-missed', message) };
}

/** Counts the scheduled times between `slot` and now, and returns the latest of them. */
function dueAfter(slot: number, { definition, since }: ScheduleRecord, now: number): ReturnType<Timing['between']> {
  // A schedule must be replaceable even if its times cannot be computed here, for example in an unknown zone.
  return tryOrUndefined(() => timingOf(definition).between(Math.max(slot, since), now, 1)) ?? { count: 0, slots: [] };
}

export function checksumOf(definition: Definition): number {
  return crc32(encoder.encode(JSON.stringify(definition)));
}

function firstSlotOf(definition: Definition, now: number): number {
  const first = timingOf(definition).after(now);
  if (first !== null) return first;
  throw new InvalidOptionError(
    'cron',
    'cron' in definition && definition.cron,
    'an expression that matches a future time; this one never fires',
  );
}

/** The inputs of {@link advance}. */
export interface AdvanceContext {
  readonly now: number;
  /**
   * When this replica began running the schedule. A run that was due before then, and has not been started, counts as
   * missed.
   */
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

/** Computes the next step. The record's `next` must be due, and its `open` must list only unfinished runs. */
export function advance(record: ScheduleRecord, timing: Timing, { now, startedAt, maxRuns }: AdvanceContext): Step {
  const { definition, since, open } = record;
  const { maxBacklog } = definition;
  const first = record.next!;
  const later = timing.between(Math.max(first, since), now, maxBacklog);
  const due = [first, ...later.slots].slice(-maxBacklog);
  const isInTime = (slot: number): boolean => slot >= startedAt && now - slot <= GRACE_MS;
  const latest = due.slice(-1);
  // If the oldest due slot is late, the `missed` policy selects the slots to run.
  const wanted = isInTime(first) ? due : { all: due, latest, skip: latest.filter(isInTime) }[definition.missed];
  const backlog = open.reduce((sum, [, count]) => sum + count, 0);
  const capacity = (definition.overlap === 'skip' ? 1 : maxBacklog) - backlog;
  const accepted = capacity > 0 ? wanted.slice(-capacity) : [];
  const slots = accepted.slice(0, maxRuns);
  const [missed, skipped] = [1 + later.count - wanted.length, wanted.length - accepted.length];
  const next = accepted[maxRuns] ?? timing.after(Math.max(now, since));
  const counts = { missed: record.missed + missed, skipped: record.skipped + skipped };
  return { record: { ...record, next, last: slots.at(-1) ?? record.last, ...counts }, slots, missed, skipped };
}

/** The errors to report for the slots of a step that got no run. */
export function lostSlotErrors(name: string, { missed, skipped }: Step): QuorateError[] {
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
