/**
 * Helpers that watch and combine abort signals without leaking listeners. A signal can also carry the latest error of a
 * retry loop, so that a timeout can report why the attempts failed.
 */
import type { Cancel } from '../clock.ts';

/** Holds the latest retry error within a `withTimeout` call, so that a timeout can report it. */
export interface LastError {
  error?: unknown;
  /** The holder of the enclosing call. */
  readonly outer: LastError | undefined;
}

const listeners = new WeakMap<AbortSignal, Set<() => void>>();
/** The error holder of each wait. It is keyed by the wait's signal, because that signal is passed to every attempt. */
const lastErrors = new WeakMap<AbortSignal, LastError>();

/** Returns a call's signal. `null` means no signal, as for `fetch`. @throws `signal.reason` if it has aborted */
export function checkSignal(signal: AbortSignal | null | undefined): AbortSignal | undefined {
  signal?.throwIfAborted();
  return signal ?? undefined;
}

/**
 * Calls `listener` when the signal aborts, until the returned function is called. All listeners share one event
 * listener: thousands of calls may have the same signal, and Node.js warns of more than ten. That event listener is
 * removed with the last listener, so that the signal can be garbage collected.
 */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const callbacks = listeners.get(signal) ?? new Set();
  listeners.set(signal, callbacks);
  if (callbacks.size === 0) signal.addEventListener('abort', dispatchAbort, { once: true });
  callbacks.add(listener);
  return () => {
    callbacks.delete(listener);
    if (callbacks.size === 0) signal.removeEventListener('abort', dispatchAbort);
  };
}

/**
 * Creates a controller whose signal many calls watch, one after another. Its event listener stays attached, so that a
 * lone call does not add and remove it.
 */
export function longLivedController(): AbortController {
  const controller = new AbortController();
  onAbort(controller.signal, () => {});
  return controller;
}

function dispatchAbort(this: AbortSignal): void {
  const callbacks = listeners.get(this)!;
  for (const listener of callbacks) listener();
  callbacks.clear();
}

/**
 * Aborts a controller as soon as any of the signals aborts, until the returned function is called. `AbortSignal.any`
 * cannot be unlinked, so a listener on its result lives as long as the sources.
 */
export function linkAbort(controller: AbortController, signals: readonly (AbortSignal | undefined)[]): Cancel {
  const sources = signals.filter((signal) => signal !== undefined);
  const unwatch = sources.map((signal) => onAbort(signal, () => controller.abort(signal.reason)));
  for (const signal of sources) {
    if (signal.aborted) controller.abort(signal.reason);
    if (lastErrors.has(signal)) lastErrors.set(controller.signal, lastErrors.get(signal)!);
  }
  return () => {
    for (const end of unwatch) end();
  };
}

/**
 * Keeps the abort chain of `linkAbortToBody` from being garbage-collected while a result is in use. Maps a result to
 * its signal, and a signal to its controller and its parent signal.
 */
const retained = new WeakMap<object, object>();
/* eslint-disable no-restricted-globals -- only links that nobody can observe any more are collected */
let unlinkRegistry: FinalizationRegistry<WeakRef<Cancel>> | undefined;

/**
 * Whether a value is a `Response`, a stream or its reader. Sockets are excluded, because a socket outlives its call.
 */
function isBody(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return (
    'bodyUsed' in value ||
    'getReader' in value ||
    'releaseLock' in value ||
    (Symbol.asyncIterator in value && !('remoteAddress' in value))
  );
}

/**
 * Whether a result is or contains a streaming body. Clients such as undici and axios return the body as a field.
 * Getters are not called.
 */
export function hasStreamingBody(result: unknown): result is object {
  if (typeof result !== 'object' || result === null) return false;
  if (Array.isArray(result)) return result.some(isBody);
  if (ArrayBuffer.isView(result)) return false;
  return (
    isBody(result) || Object.keys(result).some((key) => isBody(Object.getOwnPropertyDescriptor(result, key)?.value))
  );
}

/**
 * Keeps forwarding aborts from the caller's `signal` to `controller` after a user's function has returned, if its
 * result has a streaming body. As with `fetch`, the caller can then still abort reading the body. The link is weak: it
 * ends when the result and the controller's signal are garbage-collected.
 *
 * Other results are not linked, since a late abort could undo finished work.
 */
export function linkAbortToBody(result: unknown, controller: AbortController, signal: AbortSignal | undefined): void {
  if (signal === undefined || !hasStreamingBody(result)) return;
  if (signal.aborted) return controller.abort(signal.reason);
  // In nested calls, keep the first (innermost) signal, which references the outer ones.
  if (!retained.has(result)) retained.set(result, controller.signal);
  retained.set(controller.signal, [controller, signal]);
  const target = new WeakRef(controller);
  const unlink = onAbort(signal, () => {
    unlink(); // this reference also keeps `unlink` alive for as long as the signal
    target.deref()?.abort(signal.reason);
  });
  unlinkRegistry ??= new FinalizationRegistry((collected) => collected.deref()?.());
  // Remove the abort listener once the controller is garbage-collected. The registry holds `unlink` weakly: `unlink`
  // references the signal, whose other listeners could reference the result and so prevent its collection.
  unlinkRegistry.register(controller, new WeakRef(unlink));
}
/* eslint-enable no-restricted-globals */

/** Runs an action with a signal that aborts as soon as any of the given signals does. */
export async function withAnySignal<Result>(
  signals: readonly (AbortSignal | undefined)[],
  action: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const sources = signals.filter((signal) => signal !== undefined);
  if (sources.length === 1) return action(sources[0]!);
  const combined = new AbortController();
  const unlink = linkAbort(combined, sources);
  try {
    return await action(combined.signal);
  } finally {
    unlink();
  }
}

/**
 * Creates the holder to which {@link recordLastError} writes for this signal, and chains it to the holder of `outer`.
 */
export function trackLastError(signal: AbortSignal, outer: AbortSignal | undefined): LastError {
  const holder = { outer: outer && lastErrors.get(outer) };
  lastErrors.set(signal, holder);
  return holder;
}

/** Passes the errors that are recorded for a signal to a listener, for work that serves several callers. */
export function forwardLastError(signal: AbortSignal, listener: (error: unknown) => void): void {
  lastErrors.set(signal, {
    outer: undefined,
    set error(error: unknown) {
      listener(error);
    },
  });
}

/**
 * Records an attempt's error, so that all enclosing timeouts can report it. Omit `error` to clear it after a success.
 */
export function recordLastError(signal: AbortSignal | undefined, error?: unknown): void {
  for (let holder = signal && lastErrors.get(signal); holder; holder = holder.outer) holder.error = error;
}
