import { EventEmitter } from 'node:events';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { systemClock } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import type * as Shutdown from '../../../src/base/waiting/shutdown.js';
import { catchWarnings } from '../../warnings.js';

const STOP_MS = 700;
let copies = 0;

afterEach(() => void vi.restoreAllMocks());

/** Signals a mock of the process. The module stops only once, so each call loads a copy. */
async function signalled(parts: readonly Shutdown.StopOnSignalsOptions[], listen: 'on' | 'once') {
  const url = new URL(`../../../src/base/waiting/shutdown.ts?copy=${++copies}`, import.meta.url);
  const { stopOnSignals } = (await import(url.href)) as typeof Shutdown;
  const clock = new VirtualClock();
  const events = new EventEmitter();
  for (const name of ['on', 'once', 'off', 'prependListener', 'listenerCount', 'rawListeners'] as const)
    vi.spyOn(process, name).mockImplementation(events[name].bind(events) as never);
  vi.spyOn(systemClock, 'after').mockImplementation((ms, callback) => clock.after(ms, callback));
  const exit = vi.spyOn(process, 'exit').mockReturnValue(undefined as never);
  catchWarnings();
  events[listen]('SIGTERM', () => {});
  for (const options of parts)
    stopOnSignals(() => new Promise<void>((resolve) => clock.after(STOP_MS, resolve)), options);
  events.emit('SIGTERM', 'SIGTERM');
  return async function exitsWithin(ms: number): Promise<boolean> {
    await clock.run(ms);
    await new Promise(setImmediate);
    return exit.mock.calls.length > 0;
  };
}

describe.each(['on', 'once'] as const)('a process with a signal handler added by %s', (listen) => {
  it.each([
    [30_000, [{}, {}, {}]],
    [50, [{}, { exitAfterMs: 50 }, {}]],
    [45_000, [{ exitAfterMs: 1 }, { exitAfterMs: 45_000 }, { exitAfterMs: 2 }]],
  ])('is ended %d ms after the parts %j have stopped', async (ms, parts) => {
    const exitsWithin = await signalled(parts, listen);
    expect(await exitsWithin(3 * STOP_MS + ms - 1)).toBe(false);
    expect(await exitsWithin(1)).toBe(true);
  });

  it('is left to that handler with exitAfterMs: Infinity', async () => {
    const exitsWithin = await signalled([{ exitAfterMs: Infinity }], listen);
    expect(await exitsWithin(2 ** 32)).toBe(false);
  });
});
