import { describe, expect, it, vi } from 'vitest';
import { seededRandom } from 'quorate/core';
import { HealthChecks, rollingRestart } from 'quorate/health';
import { dnsEndpoints } from 'quorate/health/node';
import { VirtualClock } from 'quorate/testing';

const never = () => new Promise<never>(() => {});

describe('`dnsEndpoints` in an outage of ten minutes', () => {
  async function countQueries(code: string, refreshes: boolean, onError = () => {}): Promise<number> {
    const clock = new VirtualClock();
    let queries = 0;
    const resolve4 = () =>
      queries++ === 0
        ? Promise.resolve([{ address: '10.0.0.1', ttl: 5 }])
        : Promise.reject(Object.assign(new Error(code), { code }));
    const resolver = { resolve4, resolve6: resolve4, resolveSrv: never };
    await using source = dnsEndpoints({
      name: 'api.example',
      port: 80,
      resolver,
      clock,
      random: seededRandom(1),
      onError,
    });
    await source.next();
    for (let second = 0; second < 600; second++) {
      if (refreshes) source.refresh();
      await clock.run(1000);
    }
    return queries;
  }

  it.each([
    ['ENOTFOUND', false],
    ['ESERVFAIL', true],
  ])('queries about every `minIntervalMs` after %s, with `refresh`: %s', async (code, refreshes) => {
    expect([19, 20, 21]).toContain(await countQueries(code, refreshes));
  });

  it.each([
    ['ENOTFOUND', false],
    ['ESERVFAIL', true],
  ])('backs off its reports of %s, with `refresh`: %s', async (code, refreshes) => {
    const onError = vi.fn();
    await countQueries(code, refreshes, onError);
    expect([3, 4, 5]).toContain(onError.mock.calls.length);
  });

  it('backs off further while DNS fails', async () => {
    expect(await countQueries('ESERVFAIL', false)).toBeLessThan(10);
  });
});

describe('`HealthChecks` with 500 hung servers', () => {
  async function run(options: { maxConcurrent?: number }) {
    const clock = new VirtualClock();
    let [open, mostOpen] = [0, 0];
    const check = (_: string, { signal }: { signal: AbortSignal }) => {
      mostOpen = Math.max(mostOpen, ++open);
      signal.addEventListener('abort', () => open--);
      return never();
    };
    await using checks = new HealthChecks({ check, clock, random: seededRandom(1), onError() {}, ...options });
    for (let i = 0; i < 500; i++) checks.add(`n${i}`);
    await clock.run(18_000);
    return { down: checks.status().filter(({ healthy }) => !healthy).length, mostOpen };
  }

  it('marks them all down as quickly as one by default', async () => {
    expect((await run({})).down).toBe(500);
  });

  it('runs at most `maxConcurrent` checks at a time', async () => {
    expect((await run({ maxConcurrent: 100 })).mostOpen).toBeLessThanOrEqual(101); // one is being aborted
  });
});

describe('`rollingRestart`', () => {
  it('stops an idle server 7 s after `drain` by default', async () => {
    const clock = new VirtualClock();
    const times: number[] = [];
    const record = () => times.push(clock.now());
    const actions = { drain: record, inFlight: () => 0, stop: record, start() {}, isHealthy: () => true };
    await Promise.all([rollingRestart(['a'], actions, { clock }), clock.run(200_000)]);
    expect(times[1]! - times[0]!).toBe(7000);
  });

  it('with a `noticeMs` of 7 s, stops a server only after default checks have marked it down', async () => {
    const clock = new VirtualClock();
    const drained = new Set<string>();
    const isHealthy = (node: string) => !drained.has(node);
    await using checks = new HealthChecks({ isHealthy, clock, random: seededRandom(1), onError() {} });
    const nodes = Array.from({ length: 20 }, (_, i) => `n${i}`);
    for (const node of nodes) checks.add(node);
    const wasInUse: boolean[] = [];
    const actions = {
      drain: (node: string) => drained.add(node),
      inFlight: () => 0,
      stop: (node: string) => wasInUse.push(checks.isHealthy(node)),
      start: (node: string) => drained.delete(node),
      isHealthy,
    };
    await Promise.all([rollingRestart(nodes, actions, { clock, noticeMs: 7000 }), clock.run(200_000)]);
    expect(wasInUse).toEqual(nodes.map(() => false));
  });

  async function restart(isHealthy: (call: number, clock: VirtualClock) => boolean | Promise<boolean>) {
    const clock = new VirtualClock();
    let calls = 0;
    const actions = {
      drain() {},
      inFlight: () => 0,
      stop() {},
      start() {},
      isHealthy: () => isHealthy(++calls, clock),
    };
    await Promise.all([rollingRestart(['a'], actions, { clock }), clock.run(200_000)]);
    return calls;
  }

  it('asks again if a health request is lost', async () => {
    expect(await restart((call) => call > 1 || never())).toBe(2);
  });

  it('ignores a repeated health request that fails while the first is still running', async () => {
    const slowly = (clock: VirtualClock) => new Promise<boolean>((resolve) => clock.after(20_000, () => resolve(true)));
    expect(await restart((call, clock) => (call === 1 ? slowly(clock) : Promise.reject(new Error('busy'))))).toBe(2);
  });

  it('accepts a slow answer to an earlier health request', async () => {
    expect(await restart((_, clock) => new Promise((resolve) => clock.after(50_000, () => resolve(true))))).toBe(4);
  });
});
