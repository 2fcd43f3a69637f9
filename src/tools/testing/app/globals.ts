/* eslint-disable no-restricted-syntax -- this file replaces the timers and Math.random */
import nodeCrypto from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import timers from 'node:timers';
import promises from 'node:timers/promises';
import util from 'node:util';
import type { Cancel } from '../../../core/clock.ts';
import { checkFunction } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import { createTemporalClock } from '../../../core/temporal-now.ts';
import { trackFill, resetIdPackages } from './id-packages.ts';
import { processes, type SimulatedProcess } from './process.ts';
import { detectRealIo, refuseRealClock } from './real-io.ts';
import { Replacements } from './replace.ts';
import { delayOf, IMMEDIATE_MS, sleep, ticks, timeoutSignal, VirtualTimer, type SleepOptions } from './timers.ts';
import { virtualizeWork } from './virtualize.ts';
import type { AppWorld } from './world.ts';

type PlatformFunction = (...args: unknown[]) => unknown;

/**
 * The simulated environments ("worlds") of the open test apps, oldest first. Code that runs outside any simulated
 * process is treated as test code of the newest app.
 */
const worlds: AppWorld[] = [];
const replacements = new Replacements();

const currentProcess = (): SimulatedProcess | undefined =>
  worlds.length === 0 ? undefined : (processes.getStore() ?? worlds.at(-1)!.test);

/**
 * Replaces the global timers, clocks and random generators with those of the simulation, until the returned function is
 * called.
 */
export function simulateGlobals(world: AppWorld): Cancel {
  if (worlds.push(world) === 1) {
    replaceTimers();
    replaceClocks();
    replacePerformance();
    replaceDateFormats();
    replaceRandomness();
    replaceWebCrypto();
    replaceOutput();
    resetIdPackages(replacements);
    detectRealIo(replacements);
    syncBuiltinESMExports();
  }
  return () => {
    if (!worlds.includes(world)) return;
    worlds.splice(worlds.indexOf(world), 1);
    if (worlds.length > 0) return;
    replacements.undo();
    syncBuiltinESMExports();
  };
}

/**
 * Replaces `object[name]` with a simulated version. If code keeps a reference to it after the test, its calls fall
 * through to the real function. Skips a function that the runtime lacks: minor releases of Node.js add some.
 */
function replace<Args extends unknown[]>(
  object: object,
  name: string,
  simulated: (simProcess: SimulatedProcess, ...args: Args) => unknown,
): void {
  if (!(name in object)) return;
  const apply = (real: PlatformFunction, _: unknown, args: Args): unknown => {
    const simProcess = currentProcess();
    return simProcess === undefined ? real.apply(object, args) : simulated(simProcess, ...args);
  };
  replacements.set(object, name, new Proxy(Reflect.get(object, name) as PlatformFunction, { apply }));
}

function replaceTimers(): void {
  for (const object of [globalThis, timers]) {
    for (const name of ['setTimeout', 'setInterval'])
      replace(object, name, (simProcess, callback: () => void, ms, ...args: unknown[]) => {
        return new VirtualTimer(simProcess, delayOf(ms), callback, args, name === 'setInterval');
      });
    replace(object, 'setImmediate', (simProcess, callback: () => void, ...args: unknown[]) => {
      return new VirtualTimer(simProcess, IMMEDIATE_MS, callback, args);
    });
    for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate'] as const) {
      const clear = object[name] as PlatformFunction;
      replace(object, name, (_, handle) => void (VirtualTimer.of(handle)?.close() ?? clear(handle)));
    }
  }
  type Rest = [value?: unknown, options?: SleepOptions];
  replace(promises, 'setTimeout', (simProcess, ms, ...rest: Rest) => sleep(simProcess, delayOf(ms), ...rest));
  replace(promises, 'setInterval', (simProcess, ms, ...rest: Rest) => ticks(simProcess, delayOf(ms), ...rest));
  replace(promises, 'setImmediate', (simProcess, ...rest: Rest) => sleep(simProcess, IMMEDIATE_MS, ...rest));
  replace(promises.scheduler, 'wait', (simProcess, ms, options?: SleepOptions) =>
    sleep(simProcess, delayOf(ms), undefined, options),
  );
  replace(promises.scheduler, 'yield', (simProcess) => sleep(simProcess, IMMEDIATE_MS));
  replace(AbortSignal, 'timeout', timeoutSignal);
  // These two read the clocks of libuv and V8, which cannot be replaced.
  replace(util, 'throttle', (simProcess) => refuseRealClock(simProcess, 'util.throttle'));
  replace(Atomics, 'waitAsync', (simProcess) => refuseRealClock(simProcess, 'Atomics.waitAsync'));
  // The real `hold()` keeps Node.js from exiting until it is released. A crashed simulated process never releases its
  // holds, so simulate them too; otherwise the test run would never exit.
  replacements.set(systemClock, 'hold', () => currentProcess()!.world.hold());
}

function replaceClocks(): void {
  const nanoseconds = ({ clock }: SimulatedProcess): bigint => BigInt(Math.round(clock.now() * 1e6));
  for (const object of [process, os]) replace(object, 'uptime', ({ clock }) => clock.now() / 1000);
  replace(process.hrtime, 'bigint', nanoseconds);
  replace(process, 'hrtime', (simProcess, [seconds, rest]: [number, number] = [0, 0]) => {
    const elapsed = nanoseconds(simProcess) - BigInt(seconds) * 1_000_000_000n - BigInt(rest);
    return [Number(elapsed / 1_000_000_000n), Number(elapsed % 1_000_000_000n)];
  });
  replace(Date, 'now', ({ clock }) => clock.wall());
  const date = new Proxy(Date, {
    construct: (real, args, target) => Reflect.construct(real, args.length > 0 ? args : [real.now()], target) as Date,
    apply: (Real) => new Real(Real.now()).toString(),
  });
  replacements.set(globalThis, 'Date', date);
  for (const [name, read] of Object.entries(createTemporalClock(() => currentProcess()!.clock.wall())))
    replace(Temporal.Now, name, (_, zone?: Temporal.TimeZoneLike) => read(zone));
}

function replacePerformance(): void {
  replace(performance, 'now', ({ clock }) => clock.now());
  // The real `mark` and `measure` do not call `performance.now`, so they get the virtual time as an argument.
  const mark = Reflect.get(performance, 'mark') as PlatformFunction;
  const measure = Reflect.get(performance, 'measure') as PlatformFunction;
  replace(performance, 'mark', ({ clock }, name: string, options?: PerformanceMarkOptions) =>
    mark.call(performance, name, { ...options, startTime: options?.startTime ?? clock.now() }),
  );
  replace(performance, 'measure', ({ clock }, name: string, from?: string | PerformanceMeasureOptions, to?: string) => {
    const options: PerformanceMeasureOptions = typeof from === 'string' ? { start: from } : { ...from };
    const hasEnd = (to ?? options.end ?? options.duration) !== undefined;
    return measure.apply(performance, hasEnd ? [name, from, to] : [name, { ...options, end: clock.now() }]);
  });
  replacements.setGetter(performance, 'timeOrigin', () => {
    const { clock } = currentProcess()!.world.test; // as on a real machine, setting the clock does not move it
    return clock.wall() - Math.floor(clock.now());
  });
}

/** Patches the `Intl.DateTimeFormat` methods, which read the real clock when called without a date. */
function replaceDateFormats(): void {
  const { prototype } = Intl.DateTimeFormat;
  const format = Object.getOwnPropertyDescriptor(prototype, 'format');
  if (format?.get === undefined) return; // fake timers have already replaced these methods
  const withDefaultDate = (real: PlatformFunction): PlatformFunction =>
    new Proxy(real, { apply: (_, self, [date = Date.now()]: unknown[]) => real.call(self, date) });
  replacements.set(
    prototype,
    'formatToParts',
    withDefaultDate(Reflect.get(prototype, 'formatToParts') as PlatformFunction),
  );
  replacements.setGetter(prototype, 'format', function (this: object) {
    return withDefaultDate(format.get!.call(this) as PlatformFunction);
  });
}

function replaceWebCrypto(): void {
  const { subtle } = crypto;
  for (const name of Object.keys(Object.getPrototypeOf(subtle) as object)) {
    const real = (Reflect.get(subtle, name) as PlatformFunction).bind(subtle);
    replace(subtle, name, (simProcess, ...args) => {
      // Run the real function outside any simulated process. Otherwise `detectRealIo` would also move its thread pool
      // request to the virtual clock.
      return virtualizeWork(simProcess, Promise.resolve(processes.run(undefined as never, real, ...args)));
    });
  }
}

/**
 * Makes `fs.write` to stdout and stderr synchronous, for loggers such as pino. The callback runs even if the simulated
 * process has crashed, since other processes may share the logger.
 */
function replaceOutput(): void {
  const write = fs.write as PlatformFunction;
  replace(fs, 'write', (_, ...args) => {
    const [fd, data] = args;
    const callback = args.at(-1);
    if ((fd !== 1 && fd !== 2) || typeof callback !== 'function') return write(...args);
    for (;;) {
      try {
        return process.nextTick(callback, null, (fs.writeSync as PlatformFunction)(...args.slice(0, -1)), data);
      } catch (error) {
        // Retry immediately while the pipe is full (EAGAIN). If the logger saw the error, it would set a retry timer,
        // which would make the run nondeterministic.
        if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') return process.nextTick(callback, error, 0, data);
      }
    }
  });
}

function replaceRandomness(): void {
  replace(Math, 'random', ({ random }) => random());
  replace(crypto, 'getRandomValues', fillBuffer);
  const { randomFillSync } = nodeCrypto;
  replace(nodeCrypto, 'randomFillSync', (simProcess, ...args: [NodeJS.ArrayBufferView, number?, number?]) => {
    randomFillSync(...args); // checks the arguments
    return fillBuffer(simProcess, ...args);
  });
  replace(nodeCrypto, 'randomFill', (simProcess, ...args) => {
    const callback = checkFunction('callback', args.pop() as PlatformFunction);
    return returnOrCallBack(simProcess, (nodeCrypto.randomFillSync as PlatformFunction)(...args), callback);
  });
  for (const object of [crypto, nodeCrypto])
    replace(object, 'randomUUID', ({ random }) => fillDigits(random, 'xxxxxxxx-xxxx-4xxx-axxx-xxxxxxxxxxxx'));
  replace(nodeCrypto, 'randomUUIDv7', ({ clock, random }) => {
    const time = Math.floor(clock.wall()).toString(16).padStart(12, '0');
    return fillDigits(random, `${time.slice(0, 8)}-${time.slice(8)}-7xxx-axxx-xxxxxxxxxxxx`);
  });
  replace(nodeCrypto, 'randomBytes', (simProcess, size: number, callback?: unknown) => {
    return returnOrCallBack(simProcess, fill(simProcess.random, Buffer.alloc(size)), callback);
  });
  for (const alias of ['pseudoRandomBytes', 'prng', 'rng']) replacements.set(nodeCrypto, alias, nodeCrypto.randomBytes);
  replace(nodeCrypto, 'randomInt', (simProcess, ...args) => {
    const [max, min = 0] = args.filter((arg) => typeof arg === 'number').reverse();
    return returnOrCallBack(simProcess, min + Math.floor(simProcess.random() * (max! - min)), args.at(-1));
  });
}

/** Returns a value, or passes it to the callback if there is one. */
function returnOrCallBack(simProcess: SimulatedProcess, value: unknown, callback: unknown): unknown {
  if (typeof callback !== 'function') return value;
  return void new VirtualTimer(simProcess, IMMEDIATE_MS, callback as () => void, [null, value]);
}

/** Fills the caller's buffer with seeded bytes. `offset` and `size` are in elements, not bytes. */
function fillBuffer(
  simProcess: SimulatedProcess,
  target: ArrayBufferView | ArrayBuffer,
  offset = 0,
  size = Infinity,
): unknown {
  const view = ArrayBuffer.isView(target) ? target : new Uint8Array(target);
  const { BYTES_PER_ELEMENT: width = 1 } = view as Partial<Uint8Array>;
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  fill(
    trackFill(view) ? simProcess.world.poolRandom : simProcess.random,
    bytes.subarray(offset * width, (offset + size) * width),
  );
  return target;
}

function fill(random: () => number, bytes: Uint8Array): Uint8Array {
  for (let at = 0; at < bytes.length; at++) bytes[at] = random() * 256;
  return bytes;
}

/** Replaces each `x` with a random hexadecimal digit. */
function fillDigits(random: () => number, template: string): string {
  return template.replaceAll('x', () => Math.floor(random() * 16).toString(16));
}
