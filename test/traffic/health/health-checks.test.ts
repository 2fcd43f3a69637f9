import { describe, expect, it, onTestFinished } from 'vitest';
import { ClosedError, InvalidOptionError, OverloadedError, seededRandom, TimeoutError } from 'quorate/core';
import { HealthChecks, type HealthChecksOptions } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';
import { CountingClock } from '../../host/driver/counting-clock.ts';
import { BusyLoop } from './busy-loop.ts';

/** Runs `HealthChecks` with scripted results, and records check times and health changes. */
class Harness {
  readonly clock = new VirtualClock();
  readonly timers = new CountingClock(this.clock);
  readonly made: number[] = [];
  readonly changes: string[] = [];
  /** The result of each upcoming check. Checks succeed once the list is empty. */
  results: (boolean | 'hang')[] = [];
  underWay = 0;
  mostUnderWay = 0;
  readonly aborted: unknown[] = [];
  readonly reports: string[] = [];
  readonly checks: HealthChecks;

  constructor(options: Partial<HealthChecksOptions> = {}) {
    this.checks = new HealthChecks({
      clock: this.timers,
      jitter: 0,
      random: () => 0,
      onError: (error, node) => this.reports.push(`${this.clock.now()} ${node} ${String(error)}`),
      check: async (_, { signal }) => {
        this.made.push(this.clock.now());
        const result = this.results.shift() ?? true;
        this.mostUnderWay = Math.max(this.mostUnderWay, ++this.underWay);
        signal.addEventListener('abort', () => this.aborted.push(signal.reason));
        try {
          if (result === 'hang') await new Promise((resolve) => signal.addEventListener('abort', resolve));
          if (result === false) throw new Error('refused');
        } finally {
          this.underWay--;
        }
      },
      ...options,
    });
    this.checks.subscribe((node, healthy) =>
      this.changes.push(`${this.clock.now()} ${node} ${healthy ? 'up' : 'down'}`),
    );
  }
}

describe('HealthChecks', () => {
  it('by default checks every 2 s, marks down after 3 failures and up after 2 successes', async () => {
    const harness = new Harness();
    harness.results = [true, false, false, true, false, false, false, true, true];
    harness.checks.add('a');
    await harness.clock.run(20_000);
    expect(harness.made).toEqual([0, 2000, 4000, 6000, 8000, 10_000, 12_000, 14_000, 16_000, 18_000, 20_000]);
    expect(harness.changes).toEqual(['12000 a down', '16000 a up']);
  });

  it('ignores failures caused by local file descriptor exhaustion', async () => {
    const cause = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
    const short = (): never => {
      throw new Error('a accepts no connection', { cause });
    };
    const harness = new Harness({ check: short, firstDecides: true });
    harness.checks.add('a');
    await harness.clock.run(20_000);
    expect(harness.changes).toEqual([]);
    expect(harness.checks.status()).toMatchObject([{ healthy: true, failures: 0, checks: 11, error: { cause } }]);
  });

  it("with `firstDecides`, ignores a local EMFILE error and uses the next check's result", async () => {
    const results = ['EMFILE', 'ECONNREFUSED'];
    const check = (): void => {
      const code = results.shift();
      if (code !== undefined) throw Object.assign(new Error(code), { code });
    };
    const harness = new Harness({ check, firstDecides: true });
    harness.checks.add('a');
    await harness.clock.run(2000);
    expect(harness.changes).toEqual(['2000 a down']);
  });

  it('updates isHealthy() before it calls listeners', async () => {
    const harness = new Harness();
    const seen: boolean[] = [];
    harness.checks.subscribe((node) => seen.push(harness.checks.isHealthy(node)));
    harness.results = [false, false, false];
    harness.checks.add('a');
    await harness.clock.run(10_000);
    expect(seen).toEqual([false, true]);
  });

  it('continues when a listener throws, which surfaces as an uncaught error', async () => {
    const uncaught: unknown[] = [];
    const listeners = process.listeners('uncaughtException');
    process.removeAllListeners('uncaughtException');
    process.on('uncaughtException', (error) => uncaught.push(error));
    onTestFinished(() => {
      process.removeAllListeners('uncaughtException');
      for (const listener of listeners) process.on('uncaughtException', listener);
    });
    const harness = new Harness();
    const events: string[] = [];
    harness.checks.subscribe(() => {
      throw new Error('mine');
    });
    harness.checks.subscribe((node, healthy) => events.push(`${node} ${healthy}`));
    harness.results = [false, false, false];
    harness.checks.add('a');
    await harness.clock.run(10_000);
    await new Promise((resolve) => setImmediate(resolve));
    expect(events).toEqual(['a false', 'a true']);
    expect(uncaught).toMatchObject([{ message: 'mine' }, { message: 'mine' }]);
  });

  it('delivers changes to all listeners in order, including changes made by a listener', async () => {
    const harness = new Harness();
    const events: string[] = [];
    harness.checks.subscribe((node, healthy) => {
      if (!healthy) harness.checks.remove(node);
    });
    harness.checks.subscribe((node, healthy) => events.push(`${node} ${healthy}`));
    harness.results = [false, false, false];
    harness.checks.add('a');
    await harness.clock.run(10_000);
    expect(events).toEqual(['a false', 'a true']);
  });

  it('skips a listener that an earlier listener has just unsubscribed', async () => {
    const harness = new Harness();
    const events: string[] = [];
    harness.checks.subscribe(() => unsubscribe());
    const unsubscribe = harness.checks.subscribe((node) => events.push(node));
    harness.results = [false, false, false];
    harness.checks.add('a');
    await harness.clock.run(10_000);
    expect(events).toEqual([]);
  });

  it('notifies a listener once per change, even if it resubscribes each time', async () => {
    const harness = new Harness();
    const events: string[] = [];
    const subscribe = (): void => {
      const unsubscribe = harness.checks.subscribe((node, healthy) => {
        unsubscribe();
        events.push(`${node} ${healthy}`);
        if (events.length < 10) subscribe();
      });
    };
    subscribe();
    harness.results = [false, false, false];
    harness.checks.add('a');
    await harness.clock.run(10_000);
    expect(events).toEqual(['a false', 'a true']);
  });

  it('stops notifying after unsubscribe, which is idempotent', async () => {
    const harness = new Harness();
    const events: string[] = [];
    const unsubscribe = harness.checks.subscribe((node) => events.push(node));
    unsubscribe();
    unsubscribe();
    harness.results = [false, false, false];
    harness.checks.add('a');
    await harness.clock.run(10_000);
    expect(events).toEqual([]);
  });

  it('uses `fastIntervalMs` during transitions, and `downIntervalMs` while a node is down', async () => {
    const harness = new Harness({ intervalMs: 2000, fastIntervalMs: 500, downIntervalMs: 5000 });
    harness.results = [true, false, false, false, false, true, true, true];
    harness.checks.add('a');
    await harness.clock.run(16_000);
    // The interval is 2000 while up, 500 while failing, 5000 while down, and 500 after the first success.
    expect(harness.made.slice(0, 8)).toEqual([0, 2000, 2500, 3000, 8000, 13_000, 13_500, 15_500]);
    expect(harness.changes).toEqual(['3000 a down', '13500 a up']);
  });

  it('aborts a check after `timeoutMs`, and counts it as failed', async () => {
    const harness = new Harness({ unhealthyThreshold: 1, timeoutMs: 1500 });
    harness.results = ['hang'];
    harness.checks.add('a');
    await harness.clock.run(1600);
    expect(harness.changes).toEqual(['1500 a down']);
    expect(harness.aborted[0]).toBeInstanceOf(TimeoutError);
    expect(harness.checks.status()[0]).toMatchObject({ checks: 1, failures: 1, checkedAt: 1500 });
    expect(harness.checks.status()[0]!.error).toBeInstanceOf(TimeoutError);
  });

  it('counts a result that arrived in time while the event loop was blocked', async () => {
    const loop = new BusyLoop();
    let answer = (): void => {};
    const check = (): Promise<void> => new Promise((resolve) => (answer = resolve));
    const checks = new HealthChecks({ check, clock: loop, timeoutMs: 100, firstCheckWithinMs: 0 });
    checks.add('a');
    await loop.turn(0);
    await loop.turn(200, () => answer());
    expect(checks.status()).toMatchObject([{ successes: 1, failures: 0 }]);
    await checks.close();
  });

  it.each([
    ['succeeds', true],
    ['fails', false],
  ])('ignores a check that %s after its timeout', async (_, late) => {
    const clock = new VirtualClock();
    const check = (): Promise<void> =>
      new Promise((resolve, reject) => clock.after(1800, () => (late ? resolve() : reject(new Error('late')))));
    const harness = new Harness({ clock, check, timeoutMs: 1500, intervalMs: 10_000 });
    harness.checks.add('a');
    await clock.run(5000);
    expect(harness.checks.status()).toMatchObject([{ successes: 0, failures: 1, checks: 1, checkedAt: 1500 }]);
    expect(harness.checks.status()[0]!.error).toBeInstanceOf(TimeoutError);
  });

  it("does not change a flapping node's health until a threshold is reached", async () => {
    const harness = new Harness({ intervalMs: 100 });
    harness.results = Array.from({ length: 300 }, (_, i) => i % 3 === 2);
    harness.checks.add('a');
    await harness.clock.run(29_900);
    expect(harness.changes).toEqual([]);
    harness.results = [false, false, false, ...Array.from({ length: 300 }, (_, i) => i % 2 === 0)];
    await harness.clock.run(30_000);
    expect(harness.changes).toEqual(['30200 a down']);
  });

  it('never overlaps checks of one node, even if a check outlasts the interval', async () => {
    const harness = new Harness({ intervalMs: 1000, timeoutMs: 3500 });
    harness.results = ['hang', 'hang', 'hang'];
    harness.checks.add('a');
    await harness.clock.run(10_000);
    expect(harness.mostUnderWay).toBe(1);
    expect(harness.made.slice(0, 3)).toEqual([0, 3500, 7000]);
  });

  it('counts a synchronous throw as a failure', async () => {
    const harness = new Harness({
      unhealthyThreshold: 1,
      check: () => {
        throw new Error('at once');
      },
    });
    harness.checks.add('a');
    await harness.clock.run(1);
    expect(harness.checks.isHealthy('a')).toBe(false);
    expect(harness.checks.status()[0]!.error).toMatchObject({ message: 'at once' });
  });

  it.each([undefined, null, 0])('counts a rejection with %s as failed', async (reason) => {
    const harness = new Harness({ unhealthyThreshold: 1, check: () => Promise.reject(reason) });
    harness.checks.add('a');
    await harness.clock.run(1);
    expect(harness.checks.isHealthy('a')).toBe(false);
  });

  it.each([1, 2, 3])(
    'seed %d: spreads first checks over the interval, and keeps later gaps within `jitter`',
    async (seed) => {
      const harness = new Harness({ random: seededRandom(seed), jitter: 0.2, intervalMs: 1000 });
      const firsts = new Set<number>();
      for (let i = 0; i < 20; i++) harness.checks.add(`n${i}`);
      await harness.clock.run(999);
      for (const at of harness.made) firsts.add(Math.floor(at / 100));
      expect(firsts.size).toBeGreaterThan(5);
      for (const node of harness.checks.nodes.slice(1)) harness.checks.remove(node);
      await harness.clock.run(60_000);
      const gaps = harness.made.slice(21).map((at, i) => at - harness.made[20 + i]!);
      expect(Math.min(...gaps)).toBeGreaterThanOrEqual(800);
      expect(Math.max(...gaps)).toBeLessThanOrEqual(1200);
      expect(Math.max(...gaps) - Math.min(...gaps)).toBeGreaterThan(200);
    },
  );

  it('starts all first checks within `firstCheckWithinMs`', async () => {
    const harness = new Harness({ random: seededRandom(1), firstCheckWithinMs: 100, intervalMs: 60_000 });
    for (let i = 0; i < 20; i++) harness.checks.add(`n${i}`);
    await harness.clock.run(100);
    expect(harness.made).toHaveLength(20);
    expect(new Set(harness.made).size).toBe(20);
  });

  it('marks a new node as down until it passes when `initiallyHealthy` is false', async () => {
    const harness = new Harness({ initiallyHealthy: false });
    harness.checks.add('a');
    expect(harness.checks.isHealthy('a')).toBe(false);
    await harness.clock.run(2000);
    expect(harness.changes).toEqual(['0 a down', '2000 a up']);
  });

  it('resets a removed node to healthy, and notifies listeners', async () => {
    const harness = new Harness({ unhealthyThreshold: 1 });
    harness.results = [false];
    for (const node of ['a', 'b']) harness.checks.add(node);
    await harness.clock.run(10);
    for (const node of ['a', 'b']) harness.checks.remove(node);
    expect(harness.checks.isHealthy('a')).toBe(true);
    expect(harness.changes).toEqual(['0 a down', '10 a up']);
  });

  it("lets a node's first result decide its health with `firstDecides`", async () => {
    const harness = new Harness({ firstDecides: true });
    harness.results = [false, true];
    harness.checks.add('a');
    await harness.clock.run(2000);
    expect(harness.changes).toEqual(['0 a down']);
    await harness.clock.run(2000);
    expect(harness.changes).toEqual(['0 a down', '4000 a up']);
  });

  it('treats unknown nodes as healthy', () => {
    expect(new Harness().checks.isHealthy('x')).toBe(true);
  });

  it('runs at most `maxConcurrent` checks, and starts the rest in order', async () => {
    const order: string[] = [];
    const harness = new Harness({
      maxConcurrent: 2,
      timeoutMs: 1000,
      check: (node, { signal }) => {
        order.push(node);
        return new Promise((resolve) => signal.addEventListener('abort', resolve));
      },
    });
    for (const node of ['a', 'b', 'c', 'd', 'e']) harness.checks.add(node);
    await harness.clock.run(999);
    expect(order).toEqual(['a', 'b']);
    await harness.clock.run(1000);
    expect(order).toEqual(['a', 'b', 'c', 'd']);
  });

  it("aborts and ignores a removed node's check, and frees its concurrency slot", async () => {
    const harness = new Harness({ maxConcurrent: 1, unhealthyThreshold: 1 });
    harness.results = ['hang', false];
    harness.checks.add('a');
    harness.checks.add('b');
    await harness.clock.run(10);
    expect(harness.checks.remove('a')).toBe(true);
    expect(harness.checks.remove('a')).toBe(false);
    await harness.clock.run(0);
    expect(harness.aborted).toHaveLength(1);
    expect(harness.aborted[0]).toBeInstanceOf(ClosedError);
    expect(harness.changes).toEqual(['10 b down']);
    expect(harness.checks.nodes).toEqual(['b']);
    expect(harness.timers.armed).toBe(1); // b's timer
  });

  it("resets a node's state when it is removed and re-added during a check", async () => {
    const harness = new Harness({ unhealthyThreshold: 1 });
    harness.results = ['hang', true];
    harness.checks.add('a');
    await harness.clock.run(100);
    harness.checks.remove('a');
    harness.checks.add('a');
    await harness.clock.run(1000);
    expect(harness.checks.status()).toEqual([
      { node: 'a', healthy: true, successes: 1, failures: 0, checks: 1, checkedAt: 100, error: null },
    ]);
  });

  it('close() aborts checks, clears timers, starts no more checks, and is idempotent', async () => {
    const harness = new Harness({ maxConcurrent: 1 });
    harness.results = [true, 'hang'];
    for (const node of ['a', 'b', 'c']) harness.checks.add(node);
    await harness.clock.run(10);
    await harness.checks.close();
    await harness.checks[Symbol.asyncDispose]();
    expect(harness.timers.armed).toBe(0);
    expect(harness.aborted).toHaveLength(1);
    await harness.clock.run(100_000);
    expect(harness.made).toEqual([0, 0]);
    expect(harness.underWay).toBe(0);
  });

  it('keeps the last health states after close(), and rejects new nodes', async () => {
    const harness = new Harness({ unhealthyThreshold: 1 });
    harness.results = [false, 'hang'];
    for (const node of ['a', 'b']) harness.checks.add(node);
    await harness.clock.run(10);
    await harness.checks.close();
    expect([harness.checks.isHealthy('a'), harness.checks.isHealthy('b')]).toEqual([false, true]);
    expect(harness.changes).toEqual(['0 a down']);
    expect(() => harness.checks.add('c')).toThrow(ClosedError);
  });

  it('arms one timer per idle node and one per running check', async () => {
    const harness = new Harness({ maxConcurrent: 2 });
    harness.results = ['hang', 'hang'];
    for (const node of ['a', 'b', 'c']) harness.checks.add(node);
    expect(harness.timers.armed).toBe(3);
    await harness.clock.run(10);
    expect(harness.timers.armed).toBe(2); // the third node is queued, and needs no timer
    await harness.clock.run(60_000);
    expect(harness.timers.armed).toBe(3);
  });

  it('allows remove() inside a check, and close() inside a listener', async () => {
    let made = 0;
    const harness = new Harness({
      unhealthyThreshold: 1,
      check: (node) => {
        made++;
        if (node === 'a') return void harness.checks.remove('a');
        throw new Error('refused');
      },
    });
    harness.checks.subscribe(() => void harness.checks.close());
    for (const node of ['a', 'b', 'c']) harness.checks.add(node);
    await harness.clock.run(60_000);
    expect(harness.changes).toHaveLength(1);
    expect(harness.checks.nodes).toEqual(['b', 'c']);
    expect(made).toBe(2);
    expect(harness.timers.armed).toBe(0);
  });

  it('ignores a duplicate add(), and enforces `maxNodes`', () => {
    const harness = new Harness({ maxNodes: 2 });
    for (const node of ['a', 'b', 'a']) harness.checks.add(node);
    expect(() => harness.checks.add('c')).toThrow(OverloadedError);
    harness.checks.remove('a');
    harness.checks.add('c');
    expect(harness.checks.nodes).toEqual(['b', 'c']);
  });

  it.each([undefined, '', 7])('refuses a node named %s', (node) => {
    expect(() => new Harness().checks.add(node as string)).toThrow(InvalidOptionError);
  });

  it.each([
    ['intervalMs', 0, 'intervalMs is 0; it must be a whole number from 1 to 86400000'],
    ['intervalMs', 86_400_001, 'intervalMs is 86400001'],
    ['fastIntervalMs', 0, 'fastIntervalMs is 0'],
    ['downIntervalMs', Infinity, 'downIntervalMs is Infinity'],
    ['firstCheckWithinMs', -1, 'firstCheckWithinMs is -1; it must be a whole number from 0'],
    ['timeoutMs', -1, 'timeoutMs is -1'],
    ['healthyThreshold', 0, 'healthyThreshold is 0'],
    ['unhealthyThreshold', 1.5, 'unhealthyThreshold is 1.5'],
    ['jitter', 0.6, 'jitter is 0.6; it must be a number from 0 to 0.5'],
    ['maxConcurrent', 0, 'maxConcurrent is 0'],
    ['maxNodes', NaN, 'maxNodes is NaN'],
  ])('rejects the option %s set to %s', (option, value, message) => {
    const options = { check: () => {}, [option]: value } as HealthChecksOptions;
    expect(() => new HealthChecks(options)).toThrow(InvalidOptionError);
    expect(() => new HealthChecks(options)).toThrow(message);
  });
});

describe('HealthChecks reporting', () => {
  const run = async (results: string, options: Partial<HealthChecksOptions> = {}): Promise<Harness> => {
    const harness = new Harness({ intervalMs: 1, ...options });
    harness.results = Array.from(results, (result) => result === '+');
    harness.checks.add('a');
    await harness.clock.run(results.length);
    return harness;
  };

  it('calls `onError` once per outage, but not for failures below the threshold', async () => {
    expect((await run('--+----+----++---')).reports).toEqual(['5 a Error: refused', '16 a Error: refused']);
  });

  it('calls `onError` for a server that was never healthy, or that fails with `firstDecides`', async () => {
    expect((await run('-----', { initiallyHealthy: false })).reports).toEqual(['2 a Error: refused']);
    expect((await run('-----', { firstDecides: true })).reports).toEqual(['0 a Error: refused']);
  });

  it('calls `onRecovery` listeners after enough consecutive successful checks', async () => {
    const harness = new Harness({ intervalMs: 1 });
    harness.results = Array.from('+++-+-+++-++', (result) => result === '+');
    const times: number[] = [];
    const remove = harness.checks.onRecovery(() => times.push(harness.clock.now()));
    harness.checks.add('a');
    await harness.clock.run(9);
    remove();
    await harness.clock.run(9);
    expect(times).toEqual([1, 7]);
  });
});
