import type { Clock } from '../clock.ts';
import { holdProcessUntil } from './process-hold.ts';
import { onAbort } from './signals.ts';
import { after } from './timers.ts';

/** Waits for `ms` milliseconds, and keeps the process alive. @throws `signal.reason` if the signal aborts */
export async function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  await holdProcessUntil(clock, sleepInBackground(clock, ms, signal));
  signal?.throwIfAborted();
}

/**
 * Resolves after `ms` milliseconds, or as soon as the signal aborts; it never rejects. Use it in background loops: it
 * does not keep the process alive.
 */
export function sleepInBackground(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => (signal?.aborted ? resolve() : void startSleep(clock, ms, signal, resolve)));
}

/** Calls `onEnd` after `ms` milliseconds, when the signal aborts, or when the returned function is called. */
function startSleep(clock: Clock, ms: number, signal: AbortSignal | undefined, onEnd: () => void): () => void {
  const end = (): void => {
    cancel();
    unwatch?.();
    onEnd();
  };
  const cancel = after(clock, ms, end);
  const unwatch = signal && onAbort(signal, end);
  return end;
}

/** A sleep for one background loop, which new work can interrupt. It does not keep the process alive. */
export class WakeablePause {
  readonly #clock: Clock;
  #end: (() => void) | null = null;
  #isWoken = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves after `ms` milliseconds, on {@link wake}, or when the signal aborts. */
  wait(ms: number, signal?: AbortSignal): Promise<void> {
    const isOver = this.#isWoken || signal?.aborted === true;
    this.#isWoken = false;
    if (isOver) return Promise.resolve();
    return new Promise((resolve) => {
      this.#end = startSleep(this.#clock, ms, signal, () => {
        this.#end = null;
        resolve();
      });
    });
  }

  /** Ends the pause. If the loop is working now, its next pause is skipped. */
  wake(): void {
    if (this.#end === null) this.#isWoken = true;
    else this.#end();
  }
}
