/** Implementations of the Node.js timer APIs that run on a simulated process's virtual clock. */
import { AsyncResource } from 'node:async_hooks';
import type { Cancel } from '../../../core/clock.ts';
import { checkFunction } from '../../../core/options.ts';
import { onAbort } from '../../../core/waiting/index.ts';
import type { SimulatedProcess } from './process.ts';

/**
 * The virtual delay of `setImmediate`. It is above zero, so that virtual time still advances during an endless chain of
 * immediates.
 */
export const IMMEDIATE_MS = 1 / 64;

/** Normalizes a delay as Node.js does: a value out of range becomes 1 ms. */
export function delayOf(delay: unknown): number {
  const ms = Math.trunc(Number(delay));
  return ms >= 1 && ms < 2 ** 31 ? ms : 1;
}

/** The timers that were converted to numeric ids, so that `clearTimeout(+timer)` works. */
const timersById = new Map<unknown, VirtualTimer>();
let lastId = 2 ** 40; // above the ids of real timers

/** A timeout, interval or immediate of a simulated process, with the same methods as a Node.js timer. */
export class VirtualTimer {
  readonly #process: SimulatedProcess;
  readonly #ms: number;
  readonly #fire: () => void;
  readonly #id = ++lastId;
  #cancel: Cancel | undefined;
  #release: Cancel | undefined;
  #hasRef = true;
  // eslint-disable-next-line no-restricted-syntax -- it imitates a timer of Node.js
  #isClosed = false;

  constructor(simProcess: SimulatedProcess, ms: number, callback: () => void, args: unknown[] = [], repeats = false) {
    checkFunction('callback', callback); // as Node.js does
    const fire = (): void => {
      if (repeats) this.refresh();
      else this.#end();
      Reflect.apply(callback, this, args);
    };
    this.#process = simProcess;
    this.#ms = ms;
    // Bind the callback to the current async context, so that the user's `AsyncLocalStorage` values reach it as with a
    // real timer.
    this.#fire = simProcess.world.faultPoints.timer(simProcess, AsyncResource.bind(fire), repeats ? undefined : ms);
    this.refresh();
  }

  /** Returns the virtual timer for an argument of `clearTimeout`; `undefined` for a real timer. */
  static of(handle: unknown): VirtualTimer | undefined {
    return handle instanceof VirtualTimer ? handle : timersById.get(handle);
  }

  refresh(): this {
    if (this.#isClosed) return this;
    this.#cancel?.();
    this.#cancel = this.#process.clock.after(this.#ms, this.#fire);
    return this.#setRef(this.#hasRef);
  }

  ref(): this {
    return this.#setRef(true);
  }

  unref(): this {
    return this.#setRef(false);
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  close(): this {
    this.#isClosed = true;
    return this.#end();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [Symbol.toPrimitive](): number {
    timersById.set(this.#id, this);
    return this.#id;
  }

  #end(): this {
    timersById.delete(this.#id);
    this.#cancel?.();
    this.#cancel = undefined;
    return this.#setRef(this.#hasRef);
  }

  #setRef(hasRef: boolean): this {
    this.#hasRef = hasRef;
    this.#release?.();
    this.#release = hasRef && this.#cancel !== undefined ? this.#process.world.hold() : undefined;
    return this;
  }
}

/** The options of `node:timers/promises`. */
export interface SleepOptions {
  readonly signal?: AbortSignal;
  readonly ref?: boolean;
}

/** Simulates `setTimeout` from `node:timers/promises`. */
export function sleep(
  simProcess: SimulatedProcess,
  ms: number,
  value?: unknown,
  options?: SleepOptions,
): Promise<unknown> {
  const { signal, ref = true } = options ?? {};
  return new Promise((resolve, reject) => {
    const timer = new VirtualTimer(simProcess, ms, () => {
      unwatch?.();
      resolve(value);
    });
    const abort = (): void => {
      timer.close();
      const error = new Error('The operation was aborted', { cause: signal!.reason });
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }));
    };
    const unwatch = signal && onAbort(signal, abort);
    if (!ref) timer.unref();
    if (signal?.aborted === true) abort();
  });
}

/** Simulates `setInterval` from `node:timers/promises`. */
export async function* ticks(
  simProcess: SimulatedProcess,
  ms: number,
  value?: unknown,
  options?: SleepOptions,
): AsyncGenerator<unknown> {
  const { clock } = simProcess;
  for (let at = clock.now() + ms; ; at += ms)
    yield await sleep(simProcess, Math.max(at - clock.now(), 0), value, options);
}

/** Simulates `AbortSignal.timeout`. */
export function timeoutSignal(simProcess: SimulatedProcess, ms: number): AbortSignal {
  const controller = new AbortController();
  const abort = (): void => controller.abort(new DOMException('The operation timed out', 'TimeoutError'));
  new VirtualTimer(simProcess, delayOf(ms), abort).unref();
  return controller.signal;
}
