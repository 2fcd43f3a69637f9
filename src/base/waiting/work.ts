import type { Cancel, Clock } from '../core/clock.js';
import { waitAtMost } from './limit.js';

/** How long background work gets to finish, in milliseconds. */
export const DRAIN_MS = 8000;

/** How long it then gets to close. Code that ignores its signal must not keep an engine open. */
export const CLOSE_MS = 1000;

/** A part with the label values of its metrics. */
export interface Measured {
  readonly part: object;
  readonly labels: readonly string[];
}

/** A part that runs the user's code. That code may call any engine, so it must end before one closes. */
export interface Work {
  /** Requests may wait for handlers, and both may wait for `background` work. */
  readonly kind: 'requests' | 'handlers' | 'background';
  /** The engine, store or coordinator that it runs on. */
  readonly owner?: object;
  readonly measured?: Measured;
  /** Work without this drains only with its app. */
  isBusy?(): boolean;
  /** Lets running code finish. Background work must go on until `handlersEnded` resolves. */
  drain(handlersEnded?: Promise<unknown>): Promise<unknown>;
  /** Ends the pause that `drain` began, unless the part or its engine was closed. */
  resume?(): void;
}

/** Weak, since a simulated crash closes nothing. */
const open = /* @__PURE__ */ new Set<WeakRef<Work>>();
/** Work that was drained so that an engine could close. */
const drained = /* @__PURE__ */ new Set<Work>();
/** How many engines stop functions are closing. */
let closingEngines = 0;
/** Set from the first signal on. */
let isInStopFunction: (() => boolean) | undefined;

/** Registers work until the returned function is called. The part must keep that function, which holds the work. */
export function addWork(work: Work): Cancel {
  // eslint-disable-next-line no-restricted-globals -- only work that can never run again is collected
  const reference = new WeakRef(work);
  open.add(reference);
  return Object.assign(() => void open.delete(reference), { work });
}

function openWork(): Work[] {
  for (const reference of open) if (reference.deref() === undefined) open.delete(reference);
  return Array.from(open, (reference) => reference.deref()!);
}

/** Drains requests, and then all the rest at once. Never rejects. */
export async function drainTogether(works: readonly Work[]): Promise<void> {
  const drain = (kind: Work['kind'], handlersEnded?: Promise<unknown>): Promise<unknown> =>
    Promise.allSettled(works.filter((work) => work.kind === kind).map((work) => work.drain(handlersEnded)));
  await drain('requests');
  const handlersEnded = drain('handlers');
  await Promise.all([handlersEnded, drain('background', handlersEnded)]);
}

/** Calls `finish` after the handlers, and `close` if that has not ended 8 s from now. */
export async function drainBackground(
  clock: Clock,
  handlersEnded: Promise<unknown> | undefined,
  { finish, close }: Record<'finish' | 'close', () => Promise<void>>,
): Promise<void> {
  const deadline = clock.now() + DRAIN_MS;
  await handlersEnded;
  const finished = finish().then(() => true);
  const hasFinished = await waitAtMost({ clock, timeoutMs: Math.max(deadline - clock.now(), 0) }, finished);
  if (hasFinished === undefined) await waitAtMost({ clock, timeoutMs: CLOSE_MS }, close());
}

/** The work that runs on one of `owners`. */
export function workOf(owners: readonly unknown[]): Work[] {
  return openWork().filter(({ owner }) => owner !== undefined && owners.includes(owner));
}

/** Notes that a signal stops the process. `isInside` tells whether its caller was called by a stop function. */
export function setStopping(isInside: () => boolean): void {
  isInStopFunction = isInside;
}

/** For tests that share a process: forgets all work, and the signal. */
export function resetWork(): void {
  open.clear();
  drained.clear();
  isInStopFunction = undefined;
}

/** Whether a signal stops the process. */
export function isProcessStopping(): boolean {
  return isInStopFunction !== undefined;
}

/**
 * Compatibility: serves programs that register each engine with `stopOnSignals`, where an app would order its parts.
 * Add no further kind of work to it.
 *
 * Calls `close`, usually at once. But if a stop function calls this while other work is busy, the work of the whole
 * process drains first. An idle process is left alone, since a later stop function may need its workers.
 *
 * @param owner - whose work `close` ends by itself
 * @param ofApp - the work of the app that closes
 */
export function afterOtherWork(
  owner: object | null,
  close: () => Promise<void>,
  ofApp: readonly Work[] = [],
): Promise<void> {
  if (isInStopFunction?.() !== true) return close();
  const works = openWork().filter((work) => 'isBusy' in work || ofApp.includes(work));
  const isBusy = works.some((work) => work.owner !== owner && work.isBusy?.());
  if (isBusy) for (const work of works) drained.add(work);
  closingEngines++;
  return (isBusy ? drainTogether(works).then(close) : close()).finally(() => closingEngines--);
}

/** Resumes drained work, since a slow stop function may be waiting for it. Does nothing while an engine closes. */
export function resumeWork(): void {
  if (closingEngines > 0) return;
  for (const work of drained) work.resume?.();
  drained.clear();
}
