import { getEventListeners } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { reasonOf } from '../../src/base/core/reason.js';
import { forgetWarnings } from '../../src/base/core/report.js';
import { processHolds } from '../../src/base/waiting/process-hold.js';
import { systemClock, type Clock } from '../../src/entries/core.js';
import { VirtualClock } from '../../src/tools/testing/virtual-clock.js';
import { catchWarnings, type Warning } from '../warnings.js';
import { loadTables } from './tables.js';
import type { Row, Scene, Wait } from './table.js';

type Handle = { close(): unknown } & Partial<AsyncDisposable & Disposable>;

const isHandle = (value: unknown): value is Handle => typeof (Object(value) as Handle).close === 'function';
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Each warning is printed once in a process, so each test has an option of its own. */
let unknownOptions = 0;
const unknownOption = (): string => `zzz${++unknownOptions}`;

function newScene(clock: Clock = systemClock): Scene {
  const ends: (() => unknown)[] = [];
  onTestFinished(async () => {
    for (const end of ends.reverse()) await end();
  });
  return {
    clock,
    keep: (handle) => (ends.push(() => handle.close()), handle),
    folder() {
      const folder = mkdtempSync(join(tmpdir(), 'quorate-house-'));
      ends.push(() => rmSync(folder, { recursive: true, force: true }));
      return folder;
    },
  };
}

/** The calls that refused a misspelt protection in every release. All others warn. */
const REFUSING =
  /^(connect|openMember(On)?|(open|connect)(Store|Jobs|Streams)|open(Inspection|GrpcServer|EtcdServer))$/;

function testMaking(
  make: (more: object, scene: Scene) => unknown,
  protects: readonly string[],
  refuses: boolean,
): void {
  const made = async (more: object): Promise<unknown> => {
    const scene = newScene();
    const result = await make(more, scene);
    return isHandle(result) ? scene.keep(result) : result;
  };

  it('warns once of an unknown option, and of no other', async () => {
    const [warnings, option] = [catchWarnings(), unknownOption()];
    await made({ [option]: 1 });
    const unknown = warnings.filter(({ code }) => code === 'unknown-option');
    expect(unknown.map(({ message }) => message.split(' ')[0])).toEqual([option]);
  });

  for (const name of protects) {
    it(`${refuses ? 'refuses' : 'warns of'} a near miss of ${name}, and does not show the value`, async () => {
      forgetWarnings(); // two import paths may have a call of one name
      const warnings = catchWarnings();
      const error = await made({ [`${name}x`]: 'swordfish' }).catch((thrown: unknown) => thrown);
      const told = refuses ? (error as Error) : warnings.find(({ code }) => code === 'unknown-option');
      expect(told).toMatchObject({ code: 'unknown-option', message: expect.stringContaining(`mean ${name}?`) });
      expect(told!.message).not.toContain('swordfish');
    });
  }

  it('can be closed twice and by using, and then lets the process end, if it lives long', async () => {
    const holds = processHolds();
    const handle = await made({});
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
    await turn();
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

  it('warns of an unknown option', async () => {
    const { call } = await prepare(newScene());
    const [warnings, option, controller] = [catchWarnings(), unknownOption(), new AbortController()];
    const ended = call({ signal: controller.signal, [option]: 1 }).catch(() => {});
    controller.abort(reason);
    await ended;
    expect(warnings.map(({ message }) => message.split(' ')[0])).toContain(option);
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
    await turn();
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

function testReporting(fail: Exclude<Row['fails'], string | undefined>): void {
  const listen = async (to: readonly ('onError' | 'log')[]): Promise<string[]> => {
    const [warnings, onError, log] = [catchWarnings(), vi.fn(), vi.fn()];
    const heard = (): string[] => {
      const given = onError.mock.calls.map(([error]: unknown[]) => error);
      const logged = log.mock.calls.flatMap(([, , fields]) => (Object(fields) as { error?: Error }).error ?? []);
      // Files share their process, so a warning may come from an earlier test.
      const isOwn = ({ message }: Warning): boolean =>
        to.length === 0 || [...given, ...logged].some((error) => message.includes(reasonOf(error)));
      return Object.entries({ onError: given, log: logged, warning: warnings.filter(isOwn) })
        .filter(([, all]) => all.length > 0)
        .map(([who]) => who);
    };
    await fail({ ...(to.includes('onError') && { onError }), ...(to.includes('log') && { log }) }, newScene());
    await expect.poll(heard).not.toEqual([]);
    return heard();
  };
  it('reports a failure to onError alone', async () => expect(await listen(['onError', 'log'])).toEqual(['onError']));
  it('reports a failure to log, without onError', async () => expect(await listen(['log'])).toEqual(['log']));
  it('reports a failure as a warning, without both', async () => expect(await listen([])).toEqual(['warning']));
}

for (const [subpath, { rows }] of Object.entries(await loadTables())) {
  for (const [name, { make, protects = [], waits = {}, fails }] of Object.entries(rows)) {
    const title = `${name} of ${subpath}`;
    if (typeof make === 'function') describe(title, () => testMaking(make, protects, REFUSING.test(name)));
    if (typeof fails === 'function') describe(title, () => testReporting(fails));
    for (const [method, wait] of Object.entries(waits)) {
      if (typeof wait === 'object') describe(`${title}: ${method}`, () => testWaiting(wait));
    }
  }
}
