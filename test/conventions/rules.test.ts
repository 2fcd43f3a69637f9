import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';
import { processHolds } from '../../src/core/waiting/process-hold.ts';
import { systemClock, type Clock } from '../../src/entries/core.ts';
import { VirtualClock } from '../../src/tools/testing/virtual-clock.ts';
import { nextTurn } from '../support/next-turn.ts';
import { isHandle, createFixture, type ExportFactory, createWith, collectErrorSinks, allRows } from './rules-setup.ts';
import type { WaitCheck } from './table.ts';

function testFactory(make: ExportFactory, securityOptions: readonly string[]): void {
  for (const name of securityOptions) {
    it(`refuses a misspelling of the ${name} option without revealing its value`, async () => {
      const error = await createWith(make, { [`${name}x`]: 'swordfish' }).catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({ code: 'unknown-option', message: expect.stringContaining(`mean ${name}?`) });
      expect((error as Error).message).not.toContain('swordfish');
    });
  }

  it('has finished every overlapping closing when the first one resolves', async () => {
    const handle = await createWith(make, {});
    if (!isHandle(handle)) return;
    const dispose: (() => unknown) | undefined = handle[Symbol.asyncDispose] ?? handle[Symbol.dispose];
    const closings = [handle.close(), dispose!.call(handle), handle.close()];
    await Promise.race(closings);
    expect(await Promise.race([Promise.all(closings).then(() => 'closed'), nextTurn()])).toBe('closed');
  });

  it('tolerates disposal and repeated `close`, and then lets the process exit', async () => {
    const holds = processHolds();
    const handle = await createWith(make, {});
    if (isHandle(handle)) {
      const dispose: (() => unknown) | undefined = handle[Symbol.asyncDispose] ?? handle[Symbol.dispose];
      await dispose!.call(handle);
      await Promise.all([handle.close(), handle.close()]);
    }
    await expect.poll(processHolds).toBeLessThanOrEqual(holds);
  });
}

function testBlockingCall({ prepare, timesOut }: WaitCheck): void {
  const reason = new Error('given up');

  it('keeps the process alive until its signal aborts, then removes its abort listener', async () => {
    const { call } = await prepare(createFixture());
    const [holds, controller] = [processHolds(), new AbortController()];
    const ended = call({ signal: controller.signal }).catch((error: unknown) => error);
    await nextTurn();
    expect(processHolds()).toBeGreaterThan(0);
    await expect.poll(processHolds).toBeGreaterThan(holds);
    controller.abort(reason);
    expect(await ended).toBe(reason);
    await expect.poll(processHolds).toBeLessThanOrEqual(holds);
    expect(getEventListeners(controller.signal, 'abort')).toEqual([]);
  });

  it('rejects with the abort reason if the signal is already aborted', async () => {
    const { call } = await prepare(createFixture());
    await expect(call({ signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
  });

  if (timesOut === undefined) return;

  it('includes the caller in the stack of a timeout', async () => {
    const { call } = await prepare(createFixture());
    const placeOrder = async () => void (await call({ timeoutMs: 20 }));
    await expect(placeOrder()).rejects.toHaveProperty('stack', expect.stringContaining('placeOrder'));
  });

  it('rejects after `timeoutMs`', async () => {
    const { call } = await prepare(createFixture());
    await expect(call({ timeoutMs: 5 })).rejects.toMatchObject({ code: timesOut });
  });

  it('does not time out if the response arrived while the event loop was blocked', async () => {
    const { clock, fireTimers } = blockingClock();
    const { call, answer } = await prepare(createFixture(clock));
    if (answer === undefined) return;
    const ended = call({ timeoutMs: MARKER_TIMEOUT_MS }).then(
      () => 'answered',
      (error: unknown) => error,
    );
    await nextTurn();
    fireTimers();
    await answer();
    expect(await ended).toBe('answered');
  });
}

/** A timeout that no other timer uses, and that is shorter than the library's defaults. */
const MARKER_TIMEOUT_MS = 777.25;

/**
 * The real clock, except that the test fires timers of {@link MARKER_TIMEOUT_MS} itself, to simulate a blocked event
 * loop.
 */
function blockingClock(): { clock: Clock; fireTimers: () => void } {
  const virtual = new VirtualClock();
  const clock: Clock = {
    ...systemClock,
    now: () => systemClock.now() + virtual.now(),
    after: (ms, callback) =>
      (ms <= MARKER_TIMEOUT_MS && ms > MARKER_TIMEOUT_MS - 200 ? virtual : systemClock).after(ms, callback),
  };
  return { clock, fireTimers: () => virtual.advance(MARKER_TIMEOUT_MS) };
}

for (const { title, make, protects: securityOptions = [], waits = {}, fails } of allRows) {
  if (typeof make === 'function') describe(title, () => testFactory(make, securityOptions));
  if (typeof fails === 'function')
    describe(title, () => {
      it('sends a background error only to `onError` when `log` is also set', async () =>
        expect(await collectErrorSinks(fails, ['onError', 'log'])).toEqual(['onError']));
    });
  for (const [method, wait] of Object.entries(waits)) {
    if (typeof wait === 'object') describe(`${title}: ${method}`, () => testBlockingCall(wait));
  }
}
