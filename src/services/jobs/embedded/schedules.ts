/**
 * Stores and queries schedules in the embedded job engine. A schedule's `text` is its serialized definition, which the
 * engine does not interpret.
 */
import { MAX_RESPONSE_BYTES, type ScheduleChange, type StoredSchedule } from '../engine.ts';
import { bytesOf } from './read.ts';
import { sortableInt, indexKey, statsOf, prefixRange, type ReadableState } from './rows.ts';
import { ENTRY_BYTES, type JobWriter } from './write.ts';

/** A list of schedules, with the engine's current time. */
export interface Schedules {
  readonly now: number;
  readonly schedules: readonly StoredSchedule[];
}

/** Sets or deletes a schedule. */
export function setSchedule(writer: JobWriter, queue: string, { name, text, dueAt }: ScheduleChange): void {
  const { schedules } = writer.state;
  const key = indexKey(queue, name);
  const previous = schedules.get(key) ?? null;
  if (text === null) schedules.delete(key);
  else schedules.set(key, text);
  const countDelta = Number(text !== null) - Number(previous !== null);
  writer.stats(queue).schedules += countDelta;
  writer.growth += countDelta * ENTRY_BYTES + (text?.length ?? 0) - (previous?.length ?? 0);
  setDueAt(writer, queue, name, text === null ? undefined : dueAt);
}

/** The largest number that `sortableInt` can encode. As a time, it is in the year 10889. */
const MAX_TIME = 2 ** 48 - 1;

function setDueAt(writer: JobWriter, queue: string, name: string, dueAt: number | undefined): void {
  const { due, dueTimes } = writer.state;
  const key = indexKey(queue, name);
  const dueKey = (time: number): string => indexKey(queue, sortableInt(Math.min(time, MAX_TIME)), name);
  const previous = dueTimes.get(key);
  if (previous !== undefined) due.delete(dueKey(previous));
  if (dueAt === undefined) return void dueTimes.delete(key);
  dueTimes.set(key, dueAt);
  due.set(dueKey(dueAt), name);
  if (dueAt < (previous ?? Infinity)) writer.wake(queue, 'due');
}

/** Reads the schedule named `onlyName`, or all of the queue's schedules if that is `null`. */
export function schedulesOf({ schedules, context }: ReadableState, queue: string, onlyName: string | null): Schedules {
  const range =
    onlyName === null ? prefixRange(queue) : { from: indexKey(queue, onlyName), to: indexKey(queue, `${onlyName}\0`) };
  const found = Array.from(schedules.entries(range), ([key, text]) => ({ name: key.slice(queue.length + 1), text }));
  return { now: context.time, schedules: found };
}

export function listSchedules(
  state: ReadableState,
  queue: string,
  after: string | null,
  limit: number,
  maxBytes?: number,
): Schedules & { readonly count: number } {
  const page = new SchedulePage(limit, maxBytes);
  for (const [key, text] of state.schedules.entries(prefixRange(queue, after === null ? '' : `${after}\0`)))
    if (!page.add(key.slice(queue.length + 1), text)) break;
  return { now: state.context.time, schedules: page.schedules, count: statsOf(state, queue).schedules };
}

export function dueSchedules(
  state: ReadableState,
  queue: string,
  limit: number,
  maxBytes?: number,
): Schedules & { readonly nextAt: number | null } {
  const now = state.context.time;
  const page = new SchedulePage(limit, maxBytes);
  for (const name of state.due.values(prefixRange(queue))) {
    const text = state.schedules.get(indexKey(queue, name));
    if (text === undefined) continue;
    const dueAt = state.dueTimes.get(indexKey(queue, name))!;
    if (dueAt > now || !page.add(name, text)) return { now, schedules: page.schedules, nextAt: dueAt };
  }
  return { now, schedules: page.schedules, nextAt: null };
}

/** Collects schedules up to a response's count and size limits. */
class SchedulePage {
  readonly schedules: StoredSchedule[] = [];
  readonly #limit: number;
  #freeBytes: number;

  constructor(limit: number, maxBytes = MAX_RESPONSE_BYTES) {
    this.#limit = limit;
    this.#freeBytes = maxBytes;
  }

  /** Adds a schedule, or returns false if the page is full. */
  add(name: string, text: string): boolean {
    const { length } = this.schedules;
    this.#freeBytes -= bytesOf(['name', name, 'text', text]);
    if (length >= this.#limit || (length > 0 && this.#freeBytes < 0)) return false;
    this.schedules.push({ name, text });
    return true;
  }
}
