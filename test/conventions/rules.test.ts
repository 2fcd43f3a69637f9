import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';
import { forgetWarnings } from '../../src/base/core/report.js';
import { processHolds } from '../../src/base/waiting/process-hold.js';
import { systemClock, type Clock } from '../../src/entries/core.js';
import { VirtualClock } from '../../src/tools/testing/virtual-clock.js';
import { nextTurn } from '../support/next-turn.js';
import { catchWarnings } from '../support/warnings.js';
import type { Wait } from './table.js';
import { isHandle, newScene, type Make, made, listen, allRows } from './rules-setup.js';

/** The calls that refused a misspelt protection in every release. All others warn. */
const REFUSING =
  /^(connect|openMember(On)?|(open|connect)(Store|Jobs|Streams)|open(App|Inspection|GrpcServer|EtcdServer))$/;

function testMaking(make: Make, protects: readonly string[], refuses: boolean): void {
  for (const name of protects) {
    it(`${refuses ? 'refuses' : 'warns of'} a near miss of ${name}, and does not show the value`, async () => {
      forgetWarnings(); // two import paths may have a call of one name
      const warnings = catchWarnings();
      const error = await made(make, { [`${name}x`]: 'swordfish' }).catch((thrown: unknown) => thrown);
      const told = refuses ? (error as Error) : warnings.find(({ code }) => code === 'unknown-option');
      expect(told).toMatchObject({ code: 'unknown-option', message: expect.stringContaining(`mean ${name}?`) });
      expect(told!.message).not.toContain('swordfish');
    });
  }

  it('can be closed twice and by using, and then lets the process end, if it lives long', async () => {
    const holds = processHolds();
    const handle = await made(make, {});
    if (isHandle(handle)) {
      const dispose: (() => unknown) | undefined = handle[Symbol.asyncDispose] ?? handle[Symbol.dispose];
      await dispose!.call(handle);
      await Promise.all([handle.close(), handle.close()]);
    }
    await expect.poll(processHolds).toBeLessThanOrEqual(holds);
  });
}

function testWaiting({ prepare, timesOut }: Wait): void {
  const reason = new Error('given up');

  it('keeps the process alive until its signal aborts, and leaves nothing behind', async () => {
    const { call } = await prepare(newScene());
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

  it('rejects with the reason of a signal that has aborted before', async () => {
    const { call } = await prepare(newScene());
    await expect(call({ signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
  });

  if (timesOut === undefined) return;

  it('gives up after timeoutMs', async () => {
    const { call } = await prepare(newScene());
    await expect(call({ timeoutMs: 5 })).rejects.toMatchObject({ code: timesOut });
  });

  it('counts an answer that came while the process was busy, if one can be given', async () => {
    const { clock, fireTimers } = blockingClock();
    const { call, answer } = await prepare(newScene(clock));
    if (answer === undefined) return;
    const ended = call({ timeoutMs: ODD_MS }).then(
      () => 'answered',
      (error: unknown) => error,
    );
    await nextTurn();
    fireTimers();
    await answer();
    expect(await ended).toBe('answered');
  });
}

/** A time limit that nothing else has, and that is shorter than those of the library. */
const ODD_MS = 777.25;

/** The real clock, except that the test fires the timers of {@link ODD_MS}: as if the process had been busy for that long. */
function blockingClock(): { clock: Clock; fireTimers: () => void } {
  const held = new VirtualClock();
  const clock: Clock = {
    ...systemClock,
    now: () => systemClock.now() + held.now(),
    after: (ms, callback) => (ms <= ODD_MS && ms > ODD_MS - 200 ? held : systemClock).after(ms, callback),
  };
  return { clock, fireTimers: () => held.advance(ODD_MS) };
}

for (const { name, title, make, protects = [], waits = {}, fails } of allRows) {
  if (typeof make === 'function') describe(title, () => testMaking(make, protects, REFUSING.test(name)));
  if (typeof fails === 'function')
    describe(title, () => {
      it('reports a failure to onError alone', async () =>
        expect(await listen(fails, ['onError', 'log'])).toEqual(['onError']));
    });
  for (const [method, wait] of Object.entries(waits)) {
    if (typeof wait === 'object') describe(`${title}: ${method}`, () => testWaiting(wait));
  }
}
