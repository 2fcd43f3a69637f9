/**
 * Reads and writes the schedules in a job engine. A slot is a time at which a schedule is due, and an open run is a
 * slot's unfinished job.
 */
import { stringifyStored } from '../../../core/codec/stored-json.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { byteLength } from '../../../core/utf8.ts';
import { createDraft } from '../draft.ts';
import type { JobEngine, NewJob, ScheduleChange } from '../engine.ts';
import type { JobsLink } from '../link.ts';
import type { QueueRules } from '../rules.ts';
import type { Definition } from './definition.ts';
import type { ScheduleSnapshot } from './loop.ts';
import { MAX_REPLACED } from './plan.ts';
import { scheduleInfoOf, type OpenRuns, type ScheduleInfo, type ScheduleRecord } from './record.ts';
import { isoOf } from './timing.ts';

/** The largest schedule record that a job engine accepts. */
const MAX_RECORD_BYTES = 2048;

/**
 * The maximum number of entries in a record's `open` list. The record is too small to list every unfinished job, so
 * consecutive jobs are grouped. Jobs finish in order, so checking the last job of a group is enough.
 */
const MAX_GROUPS = 8;

/** The maximum size of a record without its definition: the fixed fields, `replaced` and `open`. */
const RESERVED_BYTES = 180 + 30 * MAX_REPLACED + 24 * MAX_GROUPS;

const UNPAUSED_CACHE_MS = 10_000;

/** Reads a page of schedules in name order, even if the engine does not support paging. An empty page is the end. */
export async function readPage<Input>(
  engine: JobEngine,
  queue: string,
  page: { readonly after: string | null; readonly limit: number },
  signal: AbortSignal,
): Promise<{ readonly now: number; readonly infos: ScheduleInfo<Input>[] }> {
  const paged = await engine.listSchedules?.(queue, page, { signal });
  const { now, schedules } = paged ?? (await engine.schedules(queue, null, { signal }));
  const later = schedules.filter(({ name }) => name > (page.after ?? '')).sort((a, b) => (a.name < b.name ? -1 : 1));
  return { now, infos: later.slice(0, page.limit).map(({ name, text }) => scheduleInfoOf(name, text, now)) };
}

/** The change that stores a record, or removes it. Only schedules that workers run enter the index of due times. */
export function createScheduleChange(
  name: string,
  expected: string | null,
  record: ScheduleRecord | null,
): ScheduleChange {
  const change = { name, expected, text: record && stringifyStored(record), jobs: [] };
  return record?.definition.runBy === 'workers' && record.next !== null ? { ...change, dueAt: record.next } : change;
}

/** Wraps a schedule that was just read, with the calls that check its open jobs and advance it. */
export function createScheduleSnapshot(
  link: JobsLink,
  rules: QueueRules,
  { name, text, now }: Pick<ScheduleSnapshot, 'text' | 'now'> & { readonly name: string },
  closed: AbortSignal,
): ScheduleSnapshot {
  const { engine } = link;
  const jobOf = ({ input, overlap }: Definition, slot: number): NewJob => {
    const key = overlap === 'allow' ? undefined : `schedule:${name}`;
    return createDraft(link, rules, input, { id: jobIdOf(name, slot), key }, { slot }).job;
  };
  return {
    now,
    text,
    async stillOpen({ definition, open }) {
      if (open.length === 0 || definition.overlap === 'allow') return [];
      const ids = open.map(([slot]) => jobIdOf(name, slot));
      const states = await link.attempt(closed, (signal) => engine.states(rules.name, ids, { signal }));
      return open.filter((_, index) => states[index] === 'waiting' || states[index] === 'running');
    },
    shouldSkipDueRuns: async ({ definition }) => definition.missed === 'skip' && isPaused(link, rules, closed),
    async replace(record, slots) {
      const jobs = slots.map((slot) => jobOf(record.definition, slot));
      const change = { ...createScheduleChange(name, text, { ...record, open: groupOpenRuns(record, slots) }), jobs };
      try {
        return await link.attempt(closed, (signal) => engine.changeSchedule(rules.name, change, { signal }));
      } catch (cause) {
        if (!isQuorateError(cause, 'queue-full')) throw cause;
        const message = `the slot ${isoOf(slots[0] ?? now)} of the schedule ${name} waits: ${cause.message}`;
        throw new QuorateError('queue-full', message, { cause });
      }
    },
  };
}

/**
 * Whether the queue is paused. Only `counts` reports that, and it may scan the queue, so a negative result is cached.
 */
async function isPaused(link: JobsLink, rules: QueueRules, closed: AbortSignal): Promise<boolean> {
  if (link.clock.now() < (link.unpausedUntil.get(rules.name) ?? -Infinity)) return false;
  const counts = await link.attempt(closed, (signal) => link.engine.counts(rules.name, { signal }));
  if (!counts.isPaused) link.unpausedUntil.set(rules.name, link.clock.now() + UNPAUSED_CACHE_MS);
  return counts.isPaused;
}

function jobIdOf(name: string, slot: number): string {
  return `${name}@${isoOf(slot)}`;
}

function groupOpenRuns({ open, definition }: ScheduleRecord, slots: readonly number[]): OpenRuns[] {
  const groups = [...open];
  const size = Math.ceil(definition.maxBacklog / MAX_GROUPS);
  for (const slot of slots) {
    const joinsLastGroup = groups.length >= MAX_GROUPS || (groups.at(-1)?.[1] ?? size) < size;
    groups.push([slot, joinsLastGroup ? groups.pop()![1] + 1 : 1]);
  }
  return groups;
}

/** Checks that a definition fits in a stored schedule record. @throws QuorateError with code `too-large` */
export function checkSize(definition: Definition): Definition {
  const bytes = byteLength(stringifyStored(definition));
  const maxBytes = MAX_RECORD_BYTES - RESERVED_BYTES;
  if (bytes <= maxBytes) return definition;
  const remedy = 'store the input elsewhere, and pass its name';
  throw new QuorateError(
    'too-large',
    `the schedule has ${bytes} bytes with its input, but the limit is ${maxBytes}; ${remedy}`,
  );
}
