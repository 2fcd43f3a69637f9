import { describe, expect, it, vi } from 'vitest';
import { RoundRobin, type Balancer } from 'quorate/balancer';
import { VirtualClock } from 'quorate/testing';
import { HttpAttempts } from '../../../src/traffic/http/attempts.ts';
import type { ServersOptions } from '../../../src/traffic/http/server-options.ts';
import { ServerPool } from '../../../src/traffic/http/server-pool.ts';
import { Backups, ConnectionLimits, PriorityLevels } from 'quorate/balancer/layers';
import { DOWN } from '../../../src/balancer/reasons.ts';

const GET = { url: '/', method: 'GET', headers: {}, canRepeat: true };

function setUp(servers = ['a.test', 'b.test', 'c.test']) {
  const options = { servers, clock: new VirtualClock(), timeoutMs: 900, attemptTimeoutMs: 70, random: () => 0 };
  const pool = new ServerPool(options, {
    name: 'the pool',
    checks: undefined,
  });
  return { pool, turn: pool.pick(GET) };
}

it('re-adding a server updates its weight but keeps its in-flight count and drain state', async () => {
  const { pool, turn } = setUp(['a.test']);
  const drained = pool.drain('a.test');
  pool.setServers([{ url: 'a.test', weight: 3 }]);
  expect(pool.status()).toMatchObject([{ weight: 3, inFlight: 1, state: 'draining' }]);
  expect(() => pool.pick(GET)).toThrow('is draining');
  turn.done();
  await drained;
});

it("`attemptMs` never exceeds the request's remaining time", () => {
  const { pool } = setUp();
  expect([pool.attemptMs(GET, 30), pool.attemptMs(GET, 300), pool.attemptMs({ ...GET, method: 'POST' }, 300)]).toEqual([
    30, 70, 300,
  ]);
});

describe('a request that may have arrived', () => {
  function afterReset() {
    const { pool, turn } = setUp();
    const attempts = new HttpAttempts(pool, GET, 900, turn);
    return { attempts, second: attempts.afterError(turn, new Error('reset'), false) as typeof turn };
  }

  it('keeps the outcome `unknown` after a later attempt that was never sent', () => {
    const { attempts, second } = afterReset();
    void attempts.afterError(second, new Error('refused'), true);
    expect(attempts.error()).toMatchObject({ outcome: 'unknown', cause: { message: 'refused' } });
  });

  it('keeps the outcome `unknown` after a later attempt is refused', () => {
    const { attempts, second } = afterReset();
    attempts.afterAnswer(second, 503, 'draining; failed');
    expect(attempts.errorField('draining; failed')).toBe('draining; unknown');
  });
});

it.each([true, false])('a refused POST is retried only if its body can be resent: %s', (canRepeat) => {
  const { pool, turn } = setUp();
  const attempts = new HttpAttempts(pool, { ...GET, method: 'POST', canRepeat }, 900, turn);
  expect(attempts.afterAnswer(turn, 503, 'draining; failed') !== undefined).toBe(canRepeat);
});

it('a GET is retried on another server only for the statuses 502 to 504', () => {
  const repeated = [501, 502, 503, 504, 505].filter((status) => {
    const { pool, turn } = setUp();
    return new HttpAttempts(pool, GET, 900, turn).afterAnswer(turn, status) !== undefined;
  });
  expect(repeated).toEqual([502, 503, 504]);
});

function poolWith(options: Partial<ServersOptions> = {}) {
  const clock = new VirtualClock();
  const config = { name: 'the pool', checks: undefined };
  const pool = new ServerPool({ servers: ['a'], clock, random: () => 0, ...options }, config);
  const begin = (name = 'a') =>
    Object.assign(pool.wrapLease(pool.balancer.pickNode(`http://${name}`)!), { abort: vi.fn() });
  const fail = (names: string): void => {
    for (const name of names)
      for (const lease of Array.from({ length: 10 }, () => begin(name))) lease.done({ failed: true });
  };
  return { pool, clock, begin, fail, states: () => pool.status().map(({ state }) => state) };
}

describe('draining a pooled server', () => {
  it('aborts all of its requests at the timeout, and none on other servers', async () => {
    const { pool, clock, begin } = poolWith({ servers: ['a', 'b'] });
    const leases = [...'aaab'].map(begin);
    void pool.drain('a', { timeoutMs: 100 });
    await clock.run(200);
    expect(leases.map(({ abort }) => abort.mock.calls.length)).toEqual([1, 1, 1, 0]);
  });

  it('keeps its timeout when the server is removed and added back with `autoDrainMs`', async () => {
    const { pool, clock, begin } = poolWith({ autoDrainMs: 5000 });
    const { abort } = begin();
    void pool.drain('a', { timeoutMs: 100 });
    for (const servers of [[], ['a']]) pool.setServers(servers);
    await clock.run(200);
    expect(abort).toHaveBeenCalledOnce();
  });

  it('has its timeout cancelled by resume(), while `autoDrainMs` still applies', async () => {
    const { pool, clock, begin } = poolWith({ autoDrainMs: 300 });
    const { abort } = begin();
    void pool.drain('a', { timeoutMs: 100 });
    pool.setServers([]);
    pool.resume('a');
    await clock.run(299);
    expect(abort).not.toHaveBeenCalled();
    await clock.run(100);
    expect(abort).toHaveBeenCalledOnce();
  });

  it('does not abort requests sent after resume() when the timeout of a completed drain expires', async () => {
    const { pool, clock, begin } = poolWith();
    const first = begin();
    void pool.drain('a', { timeoutMs: 100 });
    first.done();
    await clock.run(10);
    pool.resume('a');
    const { abort } = begin();
    await clock.run(200);
    expect(abort).not.toHaveBeenCalled();
  });

  it('also waits for requests from before the server was removed and added back', async () => {
    const { pool, clock, begin } = poolWith();
    const old = begin();
    for (const servers of [[], ['a']]) pool.setServers(servers);
    clock.after(70, () => old.done());
    const drainedAt = pool.drain('a').then(() => clock.now());
    await clock.run(100);
    expect(await drainedAt).toBe(70);
  });

  it('works for a removed server only if it is among the 1000 most recently removed', async () => {
    const { pool, clock } = poolWith();
    for (const name of ['b', 'a', ...Array.from({ length: 1000 }, (_, i) => `s${i}`)]) pool.setServers([name]);
    await clock.run(0);
    await Promise.all([pool.drain('a'), pool.drain('s998')]);
    await expect(pool.drain('b')).rejects.toMatchObject({ code: 'invalid-option' });
  });
});

describe('ejection from a pool', () => {
  const withStandby = [...'abcd'].map((node) => ({ node, priority: Number(node === 'd') }));

  it('is limited to half of the servers again once there is no standby', () => {
    const { pool, fail, states } = poolWith({ servers: withStandby });
    pool.setServers([...'abcd']);
    fail('abc');
    expect(states()).toEqual(['ejected', 'ejected', 'up', 'up']);
  });

  it("may take all primaries if the standby is a backup in the user's balancer", () => {
    const balancer = new Backups({ make: () => new RoundRobin(), isBackup: (url) => url === 'http://d' });
    const { fail, states } = poolWith({ servers: [...'abcd'], balancer });
    fail('abc');
    expect(states()).toEqual(['ejected', 'ejected', 'ejected', 'up']);
  });

  it('keeps an explicit `maxEjected` when there is a standby', () => {
    const { fail, states } = poolWith({ servers: withStandby, ejection: { maxEjected: 0.25 } });
    fail('abc');
    expect(states()).toEqual(['ejected', 'up', 'up', 'up']);
  });

  it('uses an ejected server as a last resort when the others are drained, even with explicit `ejection` options', async () => {
    const { pool, fail } = poolWith({ servers: ['a', 'b'], ejection: { maxEjected: 0.5 } });
    fail('a');
    await pool.drain('b');
    expect(pool.pick(GET).server.host).toBe('a');
  });
});

it('`autoDrainMs` spares the requests of a server that becomes healthy again in time', async () => {
  const clock = new VirtualClock();
  const checks = {
    isHealthy: (url: string) => url === 'http://a' && clock.now() > 1000,
    intervalMs: 100,
    onError() {},
  };
  const pool = new ServerPool(
    { servers: ['a', 'b'], clock, autoDrainMs: 2000, log() {} },
    { name: 'the pool', checks },
  );
  const leases = [pool.pick(GET), pool.pick(GET)];
  await clock.run(4000);
  expect(pool.status().map(({ inFlight }) => inFlight)).toEqual([1, 0]);
  for (const lease of leases) lease.done();
  await pool.close();
});

it('a request that a drain aborts does not count as a failure of its server', async () => {
  const { pool, clock, begin } = poolWith();
  const lease = begin();
  lease.abort.mockImplementation(() => lease.done({ failed: true }));
  await Promise.all([pool.drain('a', { timeoutMs: 100 }), clock.run(200)]);
  expect(pool.status()).toMatchObject([{ inFlight: 0, failures: 0 }]);
});

it('a pool without available servers ends the ejection of only a server whose weight is above 0', async () => {
  const { pool, fail, states } = poolWith({ servers: [...'abcd'] });
  fail('ab');
  pool.setServers([{ url: 'a', weight: 0 }, ...'bcd']);
  await Promise.all([pool.drain('c'), pool.drain('d')]);
  for (let i = 0; i < 5; i++) pool.pick(GET).done();
  pool.setServers([...'abcd']);
  expect(states()).toEqual(['ejected', 'up', 'draining', 'draining']);
});

it('the default timeout of a pool rises to the queue timeout of its balancer', () => {
  const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, queueTimeoutMs: 90_000 });
  expect(poolWith({ balancer }).pool.timeoutMs).toBe(90_000);
});

describe('a pool with priority levels', () => {
  const config = { name: 'the pool', checks: undefined };

  it.each([
    ['does not use a drained server in panic mode', 'a', 'bcd', 'bcd'],
    ['does not panic because servers are drained', 'ab', 'c', 'd'],
  ])('%s', async (_, drained, down, used) => {
    const urls = (names: string): string[] => [...names].map((name) => `http://${name}.test`);
    const balancer = new PriorityLevels({ make: (): Balancer => new RoundRobin(), priorityOf: () => 0 });
    const pool = new ServerPool({ servers: urls('abcd'), balancer, clock: new VirtualClock() }, config);
    for (const url of urls(drained)) await pool.drain(url);
    for (const url of urls(down)) pool.balancer.setAvailable(url, false, DOWN);
    expect(new Set(Array.from({ length: 8 }, () => pool.balancer.pick().node))).toEqual(new Set(urls(used)));
  });

  it('fails over to a standby when `ejection` only sets a listener', () => {
    const servers = ['a.test', 'b.test', { node: 'standby.test', priority: 1 }];
    const pool = new ServerPool({ servers, ejection: { onEjection: vi.fn() }, clock: new VirtualClock() }, config);
    for (let i = 0; i < 10; i++) pool.balancer.pick(GET).done({ failed: true });
    expect(pool.balancer.pick(GET).node).toBe('http://standby.test');
  });
});

it.each([
  { callMs: 10, silentMs: 1001, picks: 0 },
  { callMs: 10, silentMs: 1000, picks: 15 },
  { callMs: 30_000, silentMs: 60_000, picks: 15 },
])(
  'a server of weight 3 with $callMs ms calls gets $picks of 20 requests after $silentMs ms without a response',
  (row) => {
    const clock = new VirtualClock();
    const servers = [{ url: 'heavy.test', weight: 3 }, 'light.test'];
    const pool = new ServerPool({ servers, clock }, { name: 'the pool', checks: undefined });
    const sendToHeavy = () =>
      Array.from({ length: 20 }).flatMap(() => {
        const lease = pool.pick(GET);
        if (lease.server.host === 'heavy.test') return [lease];
        lease.done();
        return [];
      });
    const answered = sendToHeavy();
    clock.advance(row.callMs);
    for (const lease of answered) lease.done();
    clock.advance(600_000);
    expect(sendToHeavy()).toHaveLength(15);
    clock.advance(row.silentMs);
    expect(sendToHeavy()).toHaveLength(row.picks);
  },
);

describe.each([{}, false as const])("a change on the user's balancer, with `ejection: %o`,", (ejection) => {
  it('to weight 0 outlasts the next list, and shows in the status', async () => {
    const balancer = new RoundRobin();
    async function* servers() {
      yield ['a', 'b'];
      balancer.add('http://a', 0);
      yield ['a', 'b', 'c'];
    }
    const { pool, clock } = poolWith({ servers: servers(), balancer, ejection });
    await clock.run(1);
    expect(balancer.stateOf('http://a')!.weight).toBe(0);
    expect(pool.status().map(({ weight }) => weight)).toEqual([0, 1, 1]);
    balancer.add('http://a', 1);
    expect(pool.status()[0]!.weight).toBe(1);
  });

  it('by `setAvailable(url, false)` shows as draining', () => {
    const balancer = new RoundRobin();
    const { states } = poolWith({ servers: ['a', 'b'], balancer, ejection });
    balancer.setAvailable('http://a', false);
    expect(states()).toEqual(['draining', 'up']);
  });
});
