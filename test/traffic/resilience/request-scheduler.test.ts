import { describe, expect, it } from 'vitest';
import { ClosedError, InvalidOptionError, OverloadedError, TimeoutError } from 'quorate/core';
import { RequestScheduler } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { Load } from './request-scheduler-fixtures.ts';

describe('RequestScheduler', () => {
  it('enforces `maxConcurrent`, and serves by priority and then in FIFO order', async () => {
    const load = new Load({ maxConcurrent: 2 });
    for (const [name, priority] of [
      ['a', 5],
      ['b', 5],
      ['c', 5],
      ['d', 0],
      ['e', 5],
      ['f', 0],
    ] as const)
      load.request(name, priority, 10);
    await load.clock.run(5);
    expect([load.scheduler.underWay, load.scheduler.queued]).toEqual([2, 4]);
    await load.clock.run(1000);
    expect(load.served.join('')).toBe('abdfce');
    expect(load.scheduler.underWay).toBe(0);
  });

  it('releases the slot when a task rejects or throws synchronously', async () => {
    const { scheduler } = new Load();
    await expect(scheduler.run(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
    await expect(
      scheduler.run(() => {
        throw new Error('at once');
      }),
    ).rejects.toThrow('at once');
    expect(scheduler.underWay).toBe(0);
  });

  it('rejects the lowest-priority requests when the queue is full', async () => {
    const load = new Load({ maxQueued: 2 });
    for (const [name, priority] of [
      ['a', 0],
      ['b', 7],
      ['c', 3],
      ['d', 3],
      ['e', 0],
    ] as const)
      load.request(name, priority, 10);
    await load.clock.run(1000);
    expect(load.served.join('')).toBe('aec');
    expect(load.refused.map(({ name }) => name).sort()).toEqual(['b', 'd']);
    for (const { error } of load.refused) expect(error).toBeInstanceOf(OverloadedError);
  });

  it('sheds nothing during a burst that drains within `intervalMs`', async () => {
    const load = new Load({ targetDelayMs: 100, intervalMs: 1000 });
    for (let i = 0; i < 50; i++) load.request(`${i}`, 0, 10);
    await load.clock.run(10_000);
    expect(load.refused).toEqual([]);
  });

  it('rejects queued requests on timeout, abort or close()', async () => {
    const load = new Load();
    load.request('a', 0, 1000);
    load.request('b', 0, 10, 100);
    await load.clock.run(200);
    expect(load.refused[0]!.error).toBeInstanceOf(TimeoutError);
    const controller = new AbortController();
    const waiting = load.scheduler.acquire({ signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(waiting).rejects.toThrow('enough');
    const closed = load.scheduler.acquire();
    await load.scheduler.close();
    await load.scheduler[Symbol.asyncDispose]();
    await expect(closed).rejects.toThrow(ClosedError);
    await load.clock.run(2000);
    expect([load.served.join(''), load.scheduler.underWay]).toEqual(['a', 0]);
  });

  it('releases a slot only once, even if the release function is called twice', async () => {
    const { scheduler } = new Load();
    const done = await scheduler.acquire();
    done();
    done();
    expect(scheduler.underWay).toBe(0);
  });

  it.each([
    ['maxConcurrent', 0],
    ['maxQueued', -1],
    ['targetDelayMs', NaN],
    ['intervalMs', 0],
  ])('rejects the option %s set to %d', (option, value) => {
    expect(() => new Load({ [option]: value })).toThrow(InvalidOptionError);
  });

  it.each([8, -1, 0.5])('refuses a priority of %d', async (priority) => {
    const { scheduler } = new Load();
    await scheduler.acquire();
    await expect(scheduler.acquire({ priority })).rejects.toThrow(`priority is ${priority}`);
  });
});

describe('a full RequestScheduler', () => {
  it('admits a call only by shedding a lower-priority call, and rejects all calls after close()', async () => {
    const scheduler = new RequestScheduler({ maxConcurrent: 1, maxQueued: 2, clock: new VirtualClock() });
    const ask = (priority: number): Promise<unknown> =>
      scheduler.acquire({ priority }).catch(({ code }: { code: string }) => code);
    await ask(0);
    const [older, newer] = [ask(3), ask(3)];
    expect([await ask(3), await ask(4)]).toEqual(['overloaded', 'overloaded']);
    const important = ask(2);
    expect([await newer, scheduler.status()]).toEqual(['overloaded', { underWay: 1, queued: 2 }]);
    await scheduler.close();
    expect([await older, await important, await ask(0)]).toEqual(['closed', 'closed', 'closed']);
  });

  it('times out each call at its own deadline, even after many calls were served', async () => {
    const clock = new VirtualClock();
    const scheduler = new RequestScheduler({ maxConcurrent: 1, clock });
    await Promise.all(Array.from({ length: 100 }, () => scheduler.run(() => {}, { timeoutMs: 10 })));
    await scheduler.acquire();
    const ends = [50, 20, 30].map((timeoutMs) => scheduler.acquire({ timeoutMs }).catch(() => clock.now()));
    await clock.run(50);
    expect([await Promise.all(ends), scheduler.queued]).toEqual([[50, 20, 30], 0]);
  });
});

it('a scheduler resets its shedding rate between overloads', async () => {
  const clock = new VirtualClock();
  const scheduler = new RequestScheduler({ maxConcurrent: 1, queueTimeoutMs: 60_000, clock });
  const overload = async (): Promise<number> => {
    const done = await scheduler.acquire();
    const calls: Promise<unknown>[] = [];
    for (let i = 0; i < 40; i++) {
      calls.push(scheduler.run(() => {}).catch(() => {}));
      clock.advance(100);
    }
    const { queued } = scheduler;
    done();
    await Promise.all(calls);
    return queued;
  };
  const first = await overload();
  expect(first).toBeLessThan(40);
  expect(await overload()).toBe(first);
});

it.each([
  [{ queueTimeoutMs: Infinity }, false],
  [{ queueTimeoutMs: 600_000, targetDelayMs: Infinity }, false],
  [{ queueTimeoutMs: Infinity, targetDelayMs: 100 }, true],
  [{ queueTimeoutMs: 600_000 }, true],
])('whether a RequestScheduler with %o sheds calls of a long batch is %s', async (options, sheds) => {
  const clock = new VirtualClock();
  const scheduler = new RequestScheduler({ maxConcurrent: 5, maxQueued: Infinity, clock, ...options });
  const call = () => new Promise<void>((resolve) => clock.after(100, resolve));
  const results = Promise.allSettled(Array.from({ length: 1500 }, () => scheduler.run(call)));
  await clock.run(60_000);
  expect((await results).some(({ status }) => status === 'rejected')).toBe(sheds);
});
