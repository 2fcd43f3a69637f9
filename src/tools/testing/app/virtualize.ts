/* eslint-disable no-restricted-syntax -- this file takes over real timers */
import { AsyncResource } from 'node:async_hooks';
import timers from 'node:timers';
import { inMicrotask } from '../../../core/microtask.ts';
import type { SimulatedProcess } from './process.ts';
import { delayOf, IMMEDIATE_MS, VirtualTimer } from './timers.ts';

const { clearTimeout: clearRealTimeout, clearImmediate: clearRealImmediate } = timers;

/**
 * The private fields of a real Node.js timer. This file reads them to move real timers to the simulation's virtual
 * clock, since there is no public API for that.
 */
interface RealTimeout extends NodeJS.Timeout {
  readonly _idleTimeout: number;
  readonly _repeat: number | null;
  readonly _timerArgs: unknown[] | undefined;
  readonly _destroyed: boolean;
  readonly _onTimeout: () => void;
}

interface RealImmediate extends NodeJS.Immediate {
  readonly _argv: unknown[] | undefined;
  readonly _destroyed: boolean;
  readonly _onImmediate: () => void;
}

/**
 * Moves a new real timer to the virtual clock. Such a timer comes from a function that was captured before the test app
 * opened, such as `promisify(setTimeout)`. Node.js is still constructing the timer, so the move waits for a microtask.
 */
export function virtualizeTimeout(simProcess: SimulatedProcess, resource: object): void {
  const real = resource as RealTimeout;
  // Skip Node.js's internal timers, such as the one that expires its cached Date header. They are the only timers that
  // start unreferenced and without arguments.
  if (!real.hasRef() && real._timerArgs === undefined) return;
  inMicrotask(() => {
    if (real._destroyed) return;
    const callback = real._onTimeout.bind(real);
    const timer = new VirtualTimer(
      simProcess,
      delayOf(real._idleTimeout),
      callback,
      real._timerArgs,
      real._repeat !== null,
    );
    if (!real.hasRef()) timer.unref();
    clearRealTimeout(real);
    for (const name of ['refresh', 'ref', 'unref', 'hasRef', Symbol.toPrimitive] as const)
      Reflect.set(real, name, () => timer[name]());
    // The real `clearTimeout` assigns `_onTimeout`. Intercept that assignment to cancel the virtual timer.
    Object.defineProperty(real, '_onTimeout', { get: () => callback, set: () => void timer.close() });
  });
}

/** As {@link virtualizeTimeout}, for an immediate. */
export function virtualizeImmediate(simProcess: SimulatedProcess, resource: object): void {
  const real = resource as RealImmediate;
  inMicrotask(() => {
    if (real._destroyed) return;
    const callback = real._onImmediate.bind(real);
    const timer = new VirtualTimer(simProcess, IMMEDIATE_MS, callback, real._argv);
    clearRealImmediate(real);
    Reflect.set(real, '_onImmediate', callback); // Node.js does not clear an immediate without a callback
    // The real `clearImmediate` first reads `_destroyed`. Intercept that read to cancel the virtual timer, and return
    // true so that it does nothing else.
    Object.defineProperty(real, '_destroyed', { get: () => Boolean(timer.close()) });
  });
}

/** Makes work in the thread pool take a fixed virtual time, so that results arrive in the order of the calls. */
export function virtualizeWork<Value>(simProcess: SimulatedProcess, work: Promise<Value>): Promise<Value> {
  return new Promise((resolve) => afterWork(simProcess, work, () => resolve(work)));
}

/** As {@link virtualizeWork}, for a request of `node:crypto` that has a callback. */
export function virtualizeRequest(
  simProcess: SimulatedProcess,
  request: { ondone?: (...args: unknown[]) => void },
): void {
  const callback = AsyncResource.bind(request.ondone!.bind(request));
  const done = Promise.withResolvers<void>();
  let results: unknown[];
  request.ondone = (...args) => {
    results = args;
    done.resolve();
  };
  afterWork(simProcess, done.promise, () => callback(...results));
}

/**
 * Runs the callback after a fixed virtual delay. At that time the simulation pauses until the real work has settled.
 */
function afterWork({ world, clock }: SimulatedProcess, work: Promise<unknown>, callback: () => void): void {
  const settled = Promise.allSettled([work]);
  const release = world.hold();
  world.timeline.clock.after(IMMEDIATE_MS, () => {
    world.driver.pauseUntil(settled);
    clock.after(0, () => {
      release();
      callback();
    });
  });
}
