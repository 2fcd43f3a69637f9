import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OverloadedError, TimeoutError } from 'quorate/core';
import { Bulkhead, CircuitBreaker, type CircuitBreakerOptions } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { uncaughtDuring } from '../../../raft/node-cluster.ts';
import { NaiveBreaker } from './naive-breaker.ts';

function setUp(options: CircuitBreakerOptions = {}): { clock: VirtualClock; breaker: CircuitBreaker } {
  const clock = new VirtualClock();
  return { clock, breaker: new CircuitBreaker({ minCalls: 2, openMs: 1000, random: () => 0, clock, ...options }) };
}

const fail = (): Promise<never> => Promise.reject(new Error('no'));

async function failTwice(breaker: CircuitBreaker): Promise<void> {
  for (let i = 0; i < 2; i++) await expect(breaker.run(fail)).rejects.toThrow('no');
  expect(breaker.status().state).toBe('open');
}

describe('CircuitBreaker', () => {
  it.each([{ windowCalls: 5 }, { windowMs: 100 }])('matches the reference model with %o', async (window) => {
    const settings = fc.record({
      failureRate: fc.constantFrom(0.25, 0.5, 1),
      minCalls: fc.integer({ min: 1, max: 5 }),
      probes: fc.integer({ min: 1, max: 3 }),
    });
    const steps = fc.array(
      fc.record({
        pause: fc.nat(30),
        begin: fc.boolean(),
        which: fc.nat(5),
        // Keep failures rare, or the breaker would be open most of the time.
        result: fc.constantFrom('succeeded', 'succeeded', 'succeeded', 'succeeded', 'failed', 'ignored'),
      }),
      { maxLength: 150, size: 'max' },
    );
    await fc.assert(
      fc.property(settings, steps, (drawn, all) => {
        const options = { ...drawn, ...window, openMs: 50, maxOpenMs: 1e9, probeTimeoutMs: 60 };
        const { clock, breaker } = setUp(options);
        const twin = new NaiveBreaker(options);
        const open: (readonly [number, NonNullable<ReturnType<NaiveBreaker['enter']>>])[] = [];
        for (const { pause, begin, which, result } of all) {
          clock.advance(pause);
          if (begin) {
            const [pass, call] = [breaker.enter(), twin.enter(clock.now())];
            expect(pass !== 0).toBe(call !== null);
            if (call !== null) open.push([pass, call]);
          } else if (open.length > 0) {
            const [[pass, call]] = open.splice(which % open.length, 1) as [(typeof open)[number]];
            breaker.leave(pass, result);
            twin.leave(call, result, clock.now());
          }
          expect(breaker.status().state).toBe(twin.state);
        }
      }),
    );
  });

  it("rethrows the task's error even if `onStateChange` throws", async () => {
    const onStateChange = (): never => {
      throw new Error('listener');
    };
    const { breaker } = setUp({ onStateChange });
    expect(await uncaughtDuring(() => failTwice(breaker))).toMatchObject([{ message: 'listener' }]);
  });

  it('rejects with `retryAfterMs` while open, and closes after one successful probe', async () => {
    const { clock, breaker } = setUp();
    await failTwice(breaker);
    clock.advance(400);
    await expect(breaker.run(() => 1)).rejects.toMatchObject({
      code: 'circuit-open',
      outcome: 'failed',
      retryAfterMs: 600,
    });
    clock.advance(600);
    expect(await breaker.run(() => 1)).toBe(1);
    expect(breaker.status()).toEqual({
      state: 'closed',
      forced: false,
      calls: 0,
      failures: 0,
      refused: 1,
      retryAfterMs: 0,
    });
  });

  it('doubles the open time after each failed probe, minus up to 20 % jitter', async () => {
    const { clock, breaker } = setUp({ maxOpenMs: 3000, random: () => 0.5 });
    await failTwice(breaker);
    for (const ms of [900, 1800, 2700, 2700]) {
      expect(breaker.status().retryAfterMs).toBeCloseTo(ms);
      clock.advance(ms + 0.001);
      await expect(breaker.run(fail)).rejects.toThrow('no');
    }
  });

  it('counts calls slower than `slowCallMs` as failures', async () => {
    const { clock, breaker } = setUp({ slowCallMs: 100 });
    for (let i = 0; i < 2; i++) await breaker.run(() => clock.advance(101));
    expect(breaker.status().state).toBe('open');
  });

  it('counts tasks that throw before they return a promise', async () => {
    const { breaker } = setUp();
    const task = (): never => {
      throw new Error('no');
    };
    for (let i = 0; i < 2; i++) await expect(breaker.run(task)).rejects.toThrow('no');
    expect(breaker.status().state).toBe('open');
  });

  it('ignores a probe if `judge` throws on its error', async () => {
    const judge = (error: unknown): 'failed' => {
      if ((error as Error).message === 'no') return 'failed';
      throw new Error('what is this?');
    };
    const { clock, breaker } = setUp({ judge });
    await failTwice(breaker);
    clock.advance(1000);
    await expect(breaker.run(() => Promise.reject(new Error('odd')))).rejects.toThrow('what is this?');
    expect(await breaker.run(() => 1)).toBe(1);
  });

  it('can be forced open or closed, and reports state changes', async () => {
    const states: string[] = [];
    const { clock, breaker } = setUp({ onStateChange: (state) => states.push(state) });
    breaker.force('open');
    clock.advance(1e9);
    await expect(breaker.run(() => 1)).rejects.toThrow('the circuit breaker is open');
    breaker.force('closed');
    for (let i = 0; i < 5; i++) await expect(breaker.run(fail)).rejects.toThrow('no');
    expect(breaker.status()).toMatchObject({ state: 'closed', forced: true, failures: 5 });
    breaker.force(null);
    await failTwice(breaker);
    expect(states).toEqual(['open', 'closed', 'closed', 'open']);
  });

  it('opens at exactly 7 failures in 100 calls with a `failureRate` of 0.07', () => {
    const { breaker } = setUp({ windowCalls: 100, minCalls: 100, failureRate: 0.07 });
    for (let i = 0; i < 100; i++) breaker.leave(breaker.enter(), i < 7 ? 'failed' : 'succeeded');
    expect(breaker.status().state).toBe('open');
  });

  it.each([
    [{ failureRate: 0 }, 'failureRate is 0'],
    [{ windowMs: 1, windowCalls: 1 }, 'windowCalls is 1; it must be left out'],
    [{ windowCalls: 5, minCalls: 6 }, 'minCalls is 6'],
    [{ openMs: 100, maxOpenMs: 50 }, 'maxOpenMs is 50'],
  ])('rejects the invalid options %o', (options, message) => {
    expect(() => setUp(options as CircuitBreakerOptions)).toThrow(message);
  });
});

describe('which results a breaker counts', () => {
  it('reopens when a probe hangs for `probeTimeoutMs`', async () => {
    const { clock, breaker } = setUp({ probeTimeoutMs: 500 });
    await failTwice(breaker);
    clock.advance(1000);
    void breaker.run(() => new Promise(() => {}));
    clock.advance(499);
    await expect(breaker.run(() => 1)).rejects.toMatchObject({ code: 'circuit-open', retryAfterMs: 1 });
    clock.advance(1);
    await expect(breaker.run(() => 1)).rejects.toMatchObject({ retryAfterMs: 2000 });
    clock.advance(2000);
    expect(await breaker.run(() => 1)).toBe(1);
    expect(breaker.status().state).toBe('closed');
  });

  it('admits another probe after a probe is rejected by an inner limit', async () => {
    const { clock, breaker } = setUp();
    await failTwice(breaker);
    clock.advance(1000);
    await expect(breaker.run(() => Promise.reject(new OverloadedError('a limit', 1)))).rejects.toThrow('a limit');
    expect(breaker.status().state).toBe('half-open');
    expect(await breaker.run(() => 1)).toBe(1);
    expect(breaker.status().state).toBe('closed');
  });

  it('ignores the results of calls started before it opened', async () => {
    for (const result of ['succeeded', 'failed'] as const) {
      const { clock, breaker } = setUp();
      const old = breaker.enter();
      await failTwice(breaker);
      clock.advance(1000);
      const probe = breaker.enter();
      breaker.leave(old, result);
      expect(breaker.status().state).toBe('half-open');
      breaker.leave(probe, 'succeeded');
      breaker.leave(old, result);
      expect(breaker.status()).toMatchObject({ state: 'closed', calls: 0 });
    }
  });

  it('ignores a probe that the caller aborts, but fails a probe that times out', async () => {
    const giveUp = async (reason: Error): Promise<string> => {
      const { clock, breaker } = setUp();
      await failTwice(breaker);
      clock.advance(1000);
      const controller = new AbortController();
      const { signal } = controller;
      const task = (): Promise<never> => {
        controller.abort(reason);
        return Promise.reject(reason);
      };
      await expect(breaker.run(task, { signal })).rejects.toBe(reason);
      return breaker.status().state;
    };
    expect(await giveUp(new Error('enough'))).toBe('half-open');
    expect(await giveUp(new TimeoutError('the call', 10))).toBe('open');
  });

  it('does not count rejections by an inner bulkhead as failures', async () => {
    const { breaker } = setUp();
    const bulkhead = new Bulkhead({ maxConcurrent: 1 });
    const call = (): Promise<unknown> => breaker.run(() => bulkhead.run(() => new Promise(() => {})));
    void call();
    for (let i = 0; i < 4; i++) await expect(call()).rejects.toThrow('the bulkhead');
    expect(breaker.status()).toMatchObject({ state: 'closed', failures: 0 });
  });

  it.each([0, -400_000, -100_000])(
    'forgets failures after five minutes, with a clock that starts at %d',
    async (startMs) => {
      const clock = new VirtualClock(startMs);
      const { breaker } = setUp({ minCalls: 3, clock });
      for (let i = 0; i < 2; i++) await expect(breaker.run(fail)).rejects.toThrow('no');
      clock.advance(300_000);
      await expect(breaker.run(fail)).rejects.toThrow('no');
      expect(breaker.status()).toMatchObject({ state: 'closed', calls: 1 });
    },
  );
});

it("force(null) resets a breaker's open time to `openMs`", async () => {
  const { breaker } = setUp({ maxOpenMs: 60_000 });
  await failTwice(breaker);
  breaker.force(null);
  await failTwice(breaker);
  expect(breaker.status().retryAfterMs).toBe(1000);
});

it('CircuitBreaker honours an `openMs` above one minute, using the time passed to `enter`', async () => {
  const { breaker } = setUp({ openMs: 90_000 });
  await failTwice(breaker);
  expect([89_999, 90_000].map((now) => breaker.enter(now) !== 0)).toEqual([false, true]);
});

it('CircuitBreaker keeps recorded failures when `status` is called at an earlier clock time', () => {
  const { breaker } = setUp();
  breaker.leave(breaker.enter(), 'failed', 3000);
  expect(breaker.status().failures).toBe(1);
  breaker.leave(breaker.enter(), 'failed', 3000);
  expect(breaker.status().state).toBe('open');
});

describe('a probe that ends after its timeout', () => {
  async function timeOutProbes(options: CircuitBreakerOptions) {
    const { clock, breaker } = setUp(options);
    await failTwice(breaker);
    clock.advance(1000);
    const passes = Array.from({ length: options.probes ?? 1 }, () => breaker.enter());
    clock.advance(10_000);
    expect(breaker.enter()).toBe(0);
    return { clock, breaker, passes };
  }

  it.each([
    ['closed', ['succeeded'], {}],
    ['open', ['failed'], {}],
    ['open', ['ignored'], {}],
    ['closed', ['succeeded'], { probeTimeoutMs: 10_000 }],
    ['open', ['succeeded', 'failed'], { probes: 2 }],
    ['closed', ['succeeded', 'succeeded'], { probes: 2 }],
  ] as const)(
    'leaves the circuit %s after the late probe results %j, with the options %j',
    async (state, results, options) => {
      const { breaker, passes } = await timeOutProbes(options);
      results.forEach((result, i) => breaker.leave(passes[i]!, result));
      expect(breaker.status().state).toBe(state);
    },
  );

  it('does not close a circuit that is forced open', async () => {
    const { breaker, passes } = await timeOutProbes({});
    breaker.force('open');
    breaker.leave(passes[0]!, 'succeeded');
    expect(breaker.status().state).toBe('open');
  });

  it('does not close the circuit after a newer probe has failed', async () => {
    const { clock, breaker, passes } = await timeOutProbes({});
    clock.advance(2000);
    breaker.leave(breaker.enter(), 'failed');
    breaker.leave(passes[0]!, 'succeeded');
    expect(breaker.status().state).toBe('open');
  });
});

it('CircuitBreaker counts a late success only from a probe of the current outage', async () => {
  const { clock, breaker } = setUp();
  const earlyCall = breaker.enter();
  await failTwice(breaker);
  const [first, , second] = Array.from({ length: 4 }, () => (clock.advance(10_000), breaker.enter()));
  breaker.leave(earlyCall, 'succeeded');
  expect(breaker.status().state).toBe('open');
  breaker.leave(first!, 'succeeded');
  await failTwice(breaker);
  breaker.leave(second!, 'succeeded');
  expect(breaker.status().state).toBe('open');
});

describe.each([10, 400, 1000, 60_000, 3_600_000])('a default breaker with a call every %i ms', (intervalMs) => {
  /** Returns the number of the call that opens the circuit; 0 if none of 200 does. */
  function openingCall(fails: (call: number) => boolean): number {
    const breaker = new CircuitBreaker({ clock: new VirtualClock() });
    for (let call = 1; call <= 200; call++) {
      breaker.leave(breaker.enter(), fails(call) ? 'failed' : 'succeeded', call * intervalMs);
      if (breaker.status().state === 'open') return call;
    }
    return 0;
  }

  it('opens after 20 calls to a dead dependency', () => {
    expect(openingCall(() => true)).toBe(20);
  });

  it('stays closed if every third call fails', () => {
    expect(openingCall((call) => call % 3 === 0)).toBe(0);
  });
});
