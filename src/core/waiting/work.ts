/**
 * A process-wide registry of the components that run user code, such as job workers. A graceful shutdown uses it to
 * drain those components, which lets running code finish, before the storage backends (engines) close.
 */
import type { Cancel, Clock } from '../clock.ts';
import { shared } from '../copies.ts';
import { waitAtMost } from './timeout.ts';

/** How long background work gets to finish during a graceful shutdown, in milliseconds. */
export const DRAIN_MS = 8000;

/**
 * How long to wait for a forced close after the graceful shutdown has timed out. The wait is bounded so that user code
 * that ignores its abort signal cannot block the shutdown.
 */
export const CLOSE_MS = 1000;

/** A component, with the label values of its metrics. */
export interface MetricsTarget {
  readonly part: object;
  readonly labels: readonly string[];
}

/**
 * A component that runs user code, such as a job worker. That code may use any engine (storage backend) in the process,
 * so on shutdown it must finish before any engine closes.
 */
export interface DrainableWork {
  /** Determines the drain order: requests may depend on handlers, and both may depend on background work. */
  readonly kind: 'requests' | 'handlers' | 'background';
  /** The engine, store or coordinator that the work runs on. */
  readonly owner?: object;
  /** The component whose metrics are exported for this work. */
  readonly measured?: MetricsTarget;
  /** Whether user code is running. Work without this method is drained only when its own app closes. */
  isBusy?(): boolean;
  /** Lets running code finish. Background work must continue until `handlersEnded` resolves. */
  drain(handlersEnded?: Promise<unknown>): Promise<unknown>;
  /** Resumes the work after `drain`, unless the component or its engine was closed. */
  resume?(): void;
}

/** The work of the whole process, whichever copy of the package runs it. */
interface ProcessWork {
  /**
   * All registered components. The references are weak, because a process that crashes in a simulation never
   * unregisters its components, which would leak.
   */
  readonly registry: Set<WeakRef<DrainableWork>>;
  /** The components that `closeAfterDrain` has paused, and that `resumeWork` may restart. */
  readonly drained: Set<DrainableWork>;
  /** The number of engines that are being closed from `stopOnSignals` callbacks. */
  closingEngines: number;
  /** Returns whether the caller runs inside a `stopOnSignals` callback. Undefined until the first signal arrives. */
  isInStopFunction?: (() => boolean) | undefined;
}

const all = /* @__PURE__ */ shared<ProcessWork>('work', {
  registry: /* @__PURE__ */ new Set(),
  drained: /* @__PURE__ */ new Set(),
  closingEngines: 0,
});

/**
 * Registers work until the returned function is called. The caller must retain that function, which protects the work
 * from garbage collection.
 */
export function addWork(work: DrainableWork): Cancel {
  // eslint-disable-next-line no-restricted-globals -- only work that can never run again is collected
  const reference = new WeakRef(work);
  all.registry.add(reference);
  return Object.assign(() => void all.registry.delete(reference), { work });
}

function registeredWork(): DrainableWork[] {
  for (const reference of all.registry) if (reference.deref() === undefined) all.registry.delete(reference);
  return Array.from(all.registry, (reference) => reference.deref()!);
}

/** Drains the components that serve requests first, then handlers and background work concurrently. Never rejects. */
export async function drainTogether(components: readonly DrainableWork[]): Promise<void> {
  const drain = (kind: DrainableWork['kind'], handlersEnded?: Promise<unknown>): Promise<unknown> =>
    Promise.allSettled(components.filter((work) => work.kind === kind).map((work) => work.drain(handlersEnded)));
  await drain('requests');
  const handlersEnded = drain('handlers');
  await Promise.all([handlersEnded, drain('background', handlersEnded)]);
}

/**
 * Shuts down background work. Waits for the handlers to end, then calls `finish` to stop gracefully. Falls back to
 * `close` if `finish` is not done `DRAIN_MS` after this call.
 */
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
export function workOf(owners: readonly unknown[]): DrainableWork[] {
  return registeredWork().filter(({ owner }) => owner !== undefined && owners.includes(owner));
}

/** Records that a shutdown signal has arrived. `isInside` returns whether it is called from within a stop function. */
export function setStopping(isInside: () => boolean): void {
  all.isInStopFunction = isInside;
}

/** Clears all registered work and the shutdown state, for tests that share a process. */
export function resetWork(): void {
  all.registry.clear();
  all.drained.clear();
  all.isInStopFunction = undefined;
}

/** Whether a shutdown signal has arrived. */
export function isProcessStopping(): boolean {
  return all.isInStopFunction !== undefined;
}

/**
 * Calls `close`, usually at once. The exception is a call from a `stopOnSignals` callback while user code is running on
 * another engine. That code may still use this engine, so all work in the process is drained first. If nothing is
 * running, workers stay active, since a later callback may need them.
 *
 * A program without an app registers each engine with `stopOnSignals`, so nothing else orders the shutdown.
 *
 * @param owner - the engine that is closing; `close` itself stops that engine's work
 * @param appWork - the work of the app that is closing
 */
export function closeAfterDrain(
  owner: object | null,
  close: () => Promise<void>,
  appWork: readonly DrainableWork[] = [],
): Promise<void> {
  if (all.isInStopFunction?.() !== true) return close();
  const components = registeredWork().filter((work) => 'isBusy' in work || appWork.includes(work));
  const isBusy = components.some((work) => work.owner !== owner && work.isBusy?.());
  if (isBusy) for (const work of components) all.drained.add(work);
  all.closingEngines++;
  return (isBusy ? drainTogether(components).then(close) : close()).finally(() => all.closingEngines--);
}

/**
 * Restarts the components that `closeAfterDrain` paused. This prevents a deadlock in which a later `stopOnSignals`
 * callback waits for a paused worker. Does nothing while an engine is closing.
 */
export function resumeWork(): void {
  if (all.closingEngines > 0) return;
  for (const work of all.drained) work.resume?.();
  all.drained.clear();
}
