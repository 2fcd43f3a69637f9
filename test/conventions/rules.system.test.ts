import { describe, expect, it, vi } from 'vitest';
import { isQuorateError } from '../../src/entries/core.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { nextTurn } from '../support/next-turn.ts';
import { catchWarnings } from '../support/warnings.ts';
import type { WaitCheck } from './table.ts';
import { createFixture, type ExportFactory, createWith, collectErrorSinks, allRows } from './rules-setup.ts';

/** Each warning is printed once per process, so each test uses a different option name. */
let unknownOptions = 0;
const unknownOption = (): string => `zzz${++unknownOptions}`;

/** The import paths of primitives without I/O, which leave option names to the types. */
const WITHOUT_IO = /quorate\/(balancer|clock|codec|detector|hashing|id|quorum\/analysis)(\/(layers|node|sharding))?$/;
/** The parts of those paths that have a queue, a `log` or a secret. */
const CHECKED_ANYWAY = /^(ConnectionLimits|CookieSessions|OutlierEjection|followEndpoints) /;

function testUnknownOption(make: ExportFactory): void {
  it('warns once about an unknown option, and not about valid options', async () => {
    const [warnings, option] = [catchWarnings(), unknownOption()];
    await createWith(make, { [option]: 1 });
    const unknown = warnings.filter(({ code }) => code === 'unknown-option');
    expect(unknown.map(({ message }) => message.split(' ')[0])).toEqual([option]);
  });
}

function testUnknownWaitOption({ prepare }: WaitCheck): void {
  it('warns about an unknown option, or refuses it in a stored definition', async () => {
    const { call } = await prepare(createFixture());
    const [warnings, option, controller] = [catchWarnings(), unknownOption(), new AbortController()];
    const ended = call({ signal: controller.signal, [option]: 1 }).catch((error: unknown) => error);
    controller.abort(new Error('given up'));
    const result = await ended;
    const reports = isQuorateError(result, 'unknown-option') ? [result] : warnings;
    expect(reports.map(({ message }) => message.split(' ')[0])).toContain(option);
  });
}

/** Advances the clock until the promise settles. Real I/O gets many turns of the event loop for each second. */
async function runUntilSettled<Result>(clock: VirtualClock, promise: Promise<Result>): Promise<Result> {
  const settled = vi.fn();
  promise.then(settled, settled);
  for (let ms = 0; ms < 40_000 && settled.mock.calls.length === 0; ms += 10) await nextTurn().then(() => clock.run(10));
  return promise;
}

function testClosingDuringWait({ prepare, outlivesClose }: WaitCheck): void {
  if (outlivesClose !== undefined) return;
  it('rejects with `closed` when its part closes, and when it is called afterwards', async () => {
    const clock = new VirtualClock(0, Date.now());
    const fixture = createFixture(clock);
    const { call } = await prepare(fixture);
    if (fixture.kept.length === 0) return;
    const codeOfCall = async (): Promise<unknown> =>
      call({}).then(
        () => 'resolved',
        ({ code }: { code: string }) => code,
      );
    const interrupted = codeOfCall();
    await nextTurn();
    for (const handle of [...fixture.kept].reverse()) await runUntilSettled(clock, Promise.resolve(handle.close()));
    const codes = [await runUntilSettled(clock, interrupted), await runUntilSettled(clock, codeOfCall())];
    expect(codes).toEqual(['closed', 'closed']);
  });
}

for (const { title, make, waits = {}, fails } of allRows) {
  const checksKeys = !WITHOUT_IO.test(title) || CHECKED_ANYWAY.test(title);
  if (typeof make === 'function' && checksKeys) describe(title, () => testUnknownOption(make));
  if (typeof fails === 'function')
    describe(title, () => {
      it('sends a background error to `log` when `onError` is not set', async () =>
        expect(await collectErrorSinks(fails, ['log'])).toEqual(['log']));
      it('emits a background error as a process warning when neither `onError` nor `log` is set', async () =>
        expect(await collectErrorSinks(fails, [])).toEqual(['warning']));
    });
  for (const [method, wait] of Object.entries(waits)) {
    if (typeof wait !== 'object') continue;
    describe(`${title}: ${method}`, () => {
      testUnknownWaitOption(wait);
      testClosingDuringWait(wait);
    });
  }
}
