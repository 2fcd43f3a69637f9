/** What holds up a wait besides other processes. */
export interface Setback {
  /** The last error of the store, until an attempt succeeds. */
  error?: Error | undefined;
}

/** By the signal of the wait, which reaches all its attempts. Only waits with a time limit have one. */
const setbacks = new WeakMap<AbortSignal, Setback>();

/** From now on the errors of attempts with this signal are noted there. */
export function keepSetback(signal: AbortSignal, setback: Setback): AbortSignal {
  setbacks.set(signal, setback);
  return signal;
}

/** Lets a signal that was made of another one belong to the same wait. */
export function partOf(whole: AbortSignal | undefined, part: AbortSignal): AbortSignal {
  const setback = whole && setbacks.get(whole);
  return setback === undefined ? part : keepSetback(part, setback);
}

/** Notes how the last attempt of a wait has ended: without an error when it succeeded. */
export function noteAttempt(signal: AbortSignal | undefined, error?: Error): void {
  const setback = signal && setbacks.get(signal);
  if (setback !== undefined) setback.error = error;
}
