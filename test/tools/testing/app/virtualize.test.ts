import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { SimulatedProcess } from '../../../../src/tools/testing/app/process.ts';
import {
  virtualizeImmediate,
  virtualizeRequest,
  virtualizeTimeout,
  virtualizeWork,
} from '../../../../src/tools/testing/app/virtualize.ts';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.ts';

const { setTimeout: realTimeout, setInterval: realInterval, setImmediate: realImmediate } = globalThis;

function fakeProcess() {
  const clock = new VirtualClock();
  const world = {
    holds: 0,
    hold: () => (world.holds++, () => world.holds--),
    timeline: { clock },
    driver: { pauseUntil: vi.fn<(work: Promise<unknown>) => void>() },
    faultPoints: { timer: (_: unknown, callback: unknown) => callback },
  };
  const callback = vi.fn((..._args: unknown[]) => clock.now());
  const times = () => callback.mock.results.map(({ value }) => value as number);
  return { clock, world, callback, times, simProcess: { clock, world } as unknown as SimulatedProcess };
}

describe('a real timer that is moved to the virtual clock', () => {
  function start(create: (callback: (...args: unknown[]) => void) => NodeJS.Timeout) {
    const fake = fakeProcess();
    const timer = create(fake.callback);
    onTestFinished(() => clearTimeout(timer));
    virtualizeTimeout(fake.simProcess, timer);
    return { ...fake, timer };
  }

  it('fires once with its arguments, and not in real time', async () => {
    const { clock, callback } = start((fire) => realTimeout(fire, 1, 'a', 'b'));
    await new Promise((resolve) => realTimeout(resolve, 1));
    expect(callback).not.toHaveBeenCalled();
    await clock.run(10);
    expect(callback.mock.calls).toEqual([['a', 'b']]);
  });

  it('repeats until it is cleared if it is an interval', async () => {
    const { clock, timer, times } = start((fire) => realInterval(fire, 100));
    await clock.run(350);
    clearInterval(timer);
    await clock.run(350);
    expect(times()).toEqual([100, 200, 300]);
  });

  it('does not fire if it is cleared at once', async () => {
    const { clock, timer, times } = start((fire) => realTimeout(fire, 100));
    clearTimeout(timer);
    await clock.run(200);
    expect(times()).toEqual([]);
  });

  it('is postponed by `refresh`', async () => {
    const { clock, timer, times } = start((fire) => realTimeout(fire, 100));
    await clock.run(60);
    timer.refresh();
    await clock.run(200);
    expect(times()).toEqual([160]);
  });

  it.each([true, false])(
    'keeps the simulation running only while it is referenced (initial `hasRef`: %s)',
    async (hasRef) => {
      const { clock, world, timer } = start((fire) => realTimeout(fire, 100, 'a')[hasRef ? 'ref' : 'unref']());
      await clock.run(0);
      expect(world.holds).toBe(Number(hasRef));
      timer[hasRef ? 'unref' : 'ref']();
      expect([world.holds, timer.hasRef()]).toEqual([Number(!hasRef), !hasRef]);
    },
  );

  it('stays real if it looks like an internal timer of Node.js', async () => {
    const { clock, times } = start((fire) => realTimeout(fire, 100).unref());
    await clock.run(200);
    expect(times()).toEqual([]);
  });
});

it('a real immediate that is moved to the virtual clock fires once, unless it is cleared', async () => {
  const { clock, simProcess, callback } = fakeProcess();
  const immediates = ['early', 'late', 'kept'].map((name) => realImmediate(() => callback(name)));
  for (const immediate of [...immediates, realImmediate(callback, 'argument')])
    virtualizeImmediate(simProcess, immediate);
  clearImmediate(immediates[0]);
  await new Promise((resolve) => realImmediate(resolve));
  clearImmediate(immediates[1]);
  await clock.run(1);
  expect(callback.mock.calls).toEqual([['kept'], ['argument']]);
});

it('work in the thread pool keeps the simulation running until its result is delivered', async () => {
  const { clock, world, simProcess, callback } = fakeProcess();
  void virtualizeWork(simProcess, Promise.resolve(7)).then(callback);
  await clock.run(0);
  expect([world.holds, callback.mock.calls]).toEqual([1, []]);
  await clock.run(1);
  expect([world.holds, callback.mock.calls]).toEqual([0, [[7]]]);
});

it('the simulation pauses until a crypto request is done', async () => {
  const { clock, world, callback } = fakeProcess();
  const request = { ondone() {} };
  world.driver.pauseUntil.mockImplementation((work) => void work.then(callback));
  virtualizeRequest({ world, clock: new VirtualClock() } as unknown as SimulatedProcess, request);
  await clock.run(1);
  expect(callback).not.toHaveBeenCalled();
  request.ondone();
  await clock.run(0);
  expect(callback).toHaveBeenCalledOnce();
});

it("a crypto request's callback gets its results in the caller's async context", () => {
  const { clock, simProcess, callback } = fakeProcess();
  const context = new AsyncLocalStorage<string>();
  const request = { ondone: (...results: unknown[]) => void callback(context.getStore(), ...results) };
  context.run('caller', () => virtualizeRequest(simProcess, request));
  request.ondone(null, 7);
  clock.advance(1);
  expect(callback.mock.calls).toEqual([['caller', null, 7]]);
});
