import { EventEmitter } from 'node:events';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ClosedError, systemClock } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { closeOnSignals } from '../../../src/core/waiting/close-on-signals.ts';
import type * as Shutdown from '../../../src/core/waiting/shutdown.ts';
import { addWork, closeAfterDrain, resetWork } from '../../../src/core/waiting/work.ts';
import { catchWarnings } from '../../support/warnings.ts';

const STOP_MS = 700;
let copies = 0;

afterEach(() => {
  vi.restoreAllMocks();
  resetWork();
});

/** Mocks the process. The module stops only once, so each call loads a copy. */
async function mockProcess() {
  const url = new URL(`../../../src/core/waiting/shutdown.ts?copy=${++copies}`, import.meta.url);
  const { stopOnSignals, stopBeforeDefaultExit } = (await import(url.href)) as typeof Shutdown;
  const clock = new VirtualClock();
  const events = new EventEmitter();
  for (const name of ['on', 'once', 'off', 'prependListener', 'listenerCount', 'rawListeners'] as const) {
    const real = process[name].bind(process);
    // Node.js holds back the test runner's messages while it counts no listener for them.
    const route = (...args: unknown[]) => Reflect.apply(args[0] === 'message' ? real : events[name], events, args);
    vi.spyOn(process, name).mockImplementation(route as never);
  }
  vi.spyOn(systemClock, 'after').mockImplementation((ms, callback) => clock.after(ms, callback));
  vi.spyOn(systemClock, 'now').mockImplementation(() => clock.now());
  vi.spyOn(systemClock, 'soon').mockImplementation(queueMicrotask);
  const exit = vi.spyOn(process, 'exit').mockReturnValue(undefined as never);
  catchWarnings();
  const exitsWithin = async (ms: number): Promise<boolean> => {
    await clock.run(ms);
    await new Promise(setImmediate);
    return exit.mock.calls.length > 0;
  };
  const stopSlowly = () => new Promise<void>((resolve) => clock.after(STOP_MS, resolve));
  const terminate = () => events.emit('SIGTERM', 'SIGTERM');
  return { stopOnSignals, stopBeforeDefaultExit, events, exit, exitsWithin, stopSlowly, terminate };
}

async function startShutdown(parts: readonly Shutdown.StopOnSignalsOptions[], listen: 'on' | 'once') {
  const { stopOnSignals, events, exitsWithin, stopSlowly, terminate } = await mockProcess();
  events[listen]('SIGTERM', () => {});
  for (const options of parts) stopOnSignals(stopSlowly, options);
  terminate();
  return exitsWithin;
}

describe.each(['on', 'once'] as const)('a process with a signal handler added by `%s`', (listen) => {
  it.each([
    [30_000, [{}, {}, {}]],
    [50, [{}, { exitAfterMs: 50 }, {}]],
    [45_000, [{ exitAfterMs: 1 }, { exitAfterMs: 45_000 }, { exitAfterMs: 2 }]],
  ])('exits %d ms after components with the options %j have stopped', async (ms, parts) => {
    const exitsWithin = await startShutdown(parts, listen);
    expect(await exitsWithin(3 * STOP_MS + ms - 1)).toBe(false);
    expect(await exitsWithin(1)).toBe(true);
  });

  it('does not exit automatically with `exitAfterMs: Infinity`', async () => {
    const exitsWithin = await startShutdown([{ exitAfterMs: Infinity }], listen);
    expect(await exitsWithin(2 ** 32)).toBe(false);
  });
});

describe('a process without a signal handler of its own', () => {
  it.each([
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ])('stops its components in reverse order on %s, and exits with code %i', async (signal, code) => {
    const { stopOnSignals, events, exit, exitsWithin, stopSlowly } = await mockProcess();
    const stopped: string[] = [];
    for (const name of 'abc') stopOnSignals(() => stopSlowly().then(() => stopped.push(name)));
    events.emit(signal, signal);
    expect(await exitsWithin(3 * STOP_MS - 1)).toBe(false);
    await exitsWithin(1);
    expect([stopped.join(''), exit.mock.calls, events.listenerCount(signal)]).toEqual(['cba', [[code]], 0]);
  });

  it('stops the remaining components when a component fails or times out, and reports the errors', async () => {
    const { stopOnSignals, terminate, exitsWithin, stopSlowly } = await mockProcess();
    const onError = vi.fn();
    const last = vi.fn();
    stopOnSignals(last);
    stopOnSignals(() => Promise.reject(new Error('stuck')), { onError });
    stopOnSignals(stopSlowly, { timeoutMs: 100, onError });
    terminate();
    expect(await exitsWithin(STOP_MS - 1)).toBe(false);
    expect(onError.mock.calls).toMatchObject([[{ code: 'timeout' }], [{ message: 'stuck' }]]);
    expect(last).toHaveBeenCalledOnce();
    expect(await exitsWithin(1)).toBe(true);
  });

  it.each([
    ['SIGTERM', 999, false],
    ['SIGTERM', 1001, true],
    ['SIGINT', 1, true],
  ])('on %s %d ms after SIGTERM, exits before its parts have stopped: %s', async (signal, ms, exits) => {
    const { stopOnSignals, events, terminate, exitsWithin } = await mockProcess();
    stopOnSignals(() => new Promise(() => {}));
    terminate();
    await exitsWithin(ms);
    events.emit(signal, signal);
    expect(await exitsWithin(0)).toBe(exits);
  });

  it('`closeAfterDrain` waits for running work only when called from a `stopOnSignals` callback', async () => {
    const { stopOnSignals, terminate, exitsWithin, stopSlowly } = await mockProcess();
    const seen: string[] = [];
    const close = (name: string) => closeAfterDrain(null, async () => void seen.push(name));
    onTestFinished(addWork({ kind: 'handlers', isBusy: () => true, drain: async () => seen.push('drain') }));
    stopOnSignals(() => stopSlowly().then(() => close('inside')));
    terminate();
    await close('outside');
    await exitsWithin(STOP_MS);
    expect(seen).toEqual(['outside', 'drain', 'inside']);
  });

  it('exits immediately on a second signal', async () => {
    const { stopOnSignals, events, terminate, exit, stopSlowly } = await mockProcess();
    const cancel = stopOnSignals(stopSlowly);
    terminate();
    cancel(); // as a component does when it closes
    events.emit('SIGINT', 'SIGINT');
    expect(exit).toHaveBeenCalledOnce();
  });

  it('listens for SIGTERM until every registration is cancelled, ignoring repeated cancels', async () => {
    const { stopOnSignals, events } = await mockProcess();
    const cancels = [0, 1, 2].map(() => stopOnSignals(() => {}));
    expect([0, 0, 1, 2].map((at) => (cancels[at]!(), events.listenerCount('SIGTERM')))).toEqual([1, 1, 1, 0]);
  });

  it('ignores an uncaught ClosedError during shutdown, but no other error', async () => {
    const { stopOnSignals, terminate, events, stopSlowly } = await mockProcess();
    stopOnSignals(stopSlowly);
    terminate();
    expect(events.emit('uncaughtException', new ClosedError('the queue'))).toBe(true);
    expect(events.emit('uncaughtException', new Error('aborted', { cause: new ClosedError('the lock') }))).toBe(true);
    expect(() => events.emit('uncaughtException', new Error('a bug'))).toThrow('a bug');
  });

  it('does not wait for the handler of the signal-exit package', async () => {
    const { stopOnSignals, terminate, events, exitsWithin, stopSlowly } = await mockProcess();
    vi.stubGlobal(Symbol.for('signal-exit emitter'), { count: 1 });
    onTestFinished(() => void vi.unstubAllGlobals());
    events.on('SIGTERM', () => {});
    stopOnSignals(stopSlowly);
    terminate();
    expect(await exitsWithin(STOP_MS)).toBe(true);
  });
});

it('a handler that removes itself and re-raises the signal does not cut the shutdown short', async () => {
  const { stopOnSignals, terminate, events, exitsWithin, stopSlowly } = await mockProcess();
  events.on('SIGTERM', function raiseAgain() {
    events.off('SIGTERM', raiseAgain);
    terminate();
  });
  stopOnSignals(stopSlowly);
  terminate();
  expect([await exitsWithin(STOP_MS - 1), await exitsWithin(1)]).toEqual([false, true]);
});

it('two copies of the module share one signal listener', async () => {
  const { stopOnSignals, events } = await mockProcess();
  const url = new URL(`../../../src/core/waiting/shutdown.ts?copy=${++copies}`, import.meta.url);
  stopOnSignals(() => {});
  ((await import(url.href)) as typeof Shutdown).stopOnSignals(() => {});
  expect(events.listenerCount('SIGTERM')).toBe(1);
});

it.each([
  ['linux', [[process.pid, 'SIGTERM']]],
  ['win32', []],
] as const)('the stop signal is raised again at exit, except on Windows (platform: %s)', async (platform, calls) => {
  const { stopOnSignals, events, exitsWithin, terminate } = await mockProcess();
  vi.spyOn(process, 'platform', 'get').mockReturnValue(platform);
  const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
  stopOnSignals(() => {});
  terminate();
  await exitsWithin(1);
  events.emit('exit');
  expect(kill.mock.calls).toEqual(calls);
});

describe('a part that stops by default', () => {
  const options = { timeoutMs: 5000, onError() {} };

  it('stops before the process exits', async () => {
    const { stopBeforeDefaultExit, terminate, exitsWithin, stopSlowly } = await mockProcess();
    stopBeforeDefaultExit(stopSlowly, options);
    terminate();
    expect([await exitsWithin(STOP_MS - 1), await exitsWithin(1)]).toEqual([false, true]);
  });

  it('stops after the parts that the program has registered, even earlier ones', async () => {
    const { stopOnSignals, stopBeforeDefaultExit, terminate, exitsWithin } = await mockProcess();
    const stopped: string[] = [];
    stopOnSignals(() => stopped.push('server'));
    stopBeforeDefaultExit(() => stopped.push('app'), options);
    terminate();
    await exitsWithin(1);
    expect(stopped).toEqual(['server', 'app']);
  });

  it('does not keep the process from exiting if it hangs', async () => {
    const { stopBeforeDefaultExit, terminate, exitsWithin } = await mockProcess();
    stopBeforeDefaultExit(() => new Promise(() => {}), options);
    terminate();
    expect(await exitsWithin(options.timeoutMs)).toBe(true);
  });

  it.each(['on', 'once'] as const)('leaves the signal to a handler that was added by `%s`', async (listen) => {
    const { stopBeforeDefaultExit, events, terminate, exitsWithin } = await mockProcess();
    const stop = vi.fn();
    events[listen]('SIGTERM', () => {});
    stopBeforeDefaultExit(stop, options);
    terminate();
    expect([await exitsWithin(60_000), stop.mock.calls]).toEqual([false, []]);
    expect(events.listenerCount('SIGTERM')).toBe(listen === 'on' ? 1 : 0);
  });

  it('keeps running for a handler of the program while the registered parts stop', async () => {
    const { stopOnSignals, stopBeforeDefaultExit, events, terminate, exitsWithin } = await mockProcess();
    const [stopApp, stopServer] = [vi.fn(), vi.fn()];
    events.on('SIGTERM', () => {});
    stopBeforeDefaultExit(stopApp, options);
    stopOnSignals(stopServer);
    terminate();
    await exitsWithin(1000);
    expect([stopApp.mock.calls.length, stopServer.mock.calls.length]).toEqual([0, 1]);
  });

  it('stops on SIGTERM if the program handles only SIGINT', async () => {
    const { stopBeforeDefaultExit, events, terminate, exitsWithin } = await mockProcess();
    const stop = vi.fn();
    events.on('SIGINT', () => {});
    stopBeforeDefaultExit(stop, options);
    events.emit('SIGINT', 'SIGINT');
    terminate();
    expect([await exitsWithin(1), stop.mock.calls.length]).toEqual([true, 1]);
  });
});

it('parts that stop by default do so in reverse order of registration', async () => {
  const { stopBeforeDefaultExit, terminate, exitsWithin } = await mockProcess();
  const stopped: string[] = [];
  for (const name of ['store', 'jobs']) stopBeforeDefaultExit(() => stopped.push(name), { timeoutMs: 5000 });
  terminate();
  await exitsWithin(1);
  expect(stopped).toEqual(['jobs', 'store']);
});

it.each([
  [{}, 0],
  [{ stopOnSignals: true }, 1],
])('if the program handles SIGTERM, a part with the options %j is closed %i times', async (options, closes) => {
  const { stopOnSignals, events, terminate, exitsWithin } = await mockProcess();
  const close = vi.fn(async () => {});
  events.on('SIGTERM', () => {});
  stopOnSignals(() => {}); // the part registers with the listener of this copy of the module
  closeOnSignals({ close }, options);
  terminate();
  await exitsWithin(1000);
  expect(close).toHaveBeenCalledTimes(closes);
});
