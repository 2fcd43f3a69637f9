import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ClosedError, isQuorateError, seededRandom } from 'quorate/core';
import { NoNodeError, RoundRobin, type Lease } from 'quorate/balancer';
import {
  HealthGate,
  LayerOrderError,
  pickExcept,
  RetryBudget,
  retrying,
  SessionTable,
  type SessionTableOptions,
} from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';
import { seedsFor } from '../../../support/budget.ts';

type Options = Partial<SessionTableOptions<string | undefined>>;

/** Creates a SessionTable over round robin, with a manual clock. The context is the session key. */
function tableOf(nodes: readonly string[], options: Options = {}) {
  const time = { now: 0 };
  const key = (context: string | undefined): string | undefined => context;
  const table = new SessionTable(new RoundRobin(), { key, now: () => time.now, ...options });
  for (const node of nodes) table.add(node);
  const pick = (...keys: (string | undefined)[]): string => keys.map((k) => table.pick(k).node).join('');
  return { table, time, pick };
}

describe('SessionTable', () => {
  it('routes a key to the node that first served it', () => {
    const { pick } = tableOf(['a', 'b', 'c']);
    expect(pick('x', 'y', 'x', 'z', 'y', 'x')).toBe('abacba');
  });

  it.each([undefined, ''])('creates no session for the key %j', (key) => {
    const { table, pick } = tableOf(['a', 'b']);
    expect(pick(key, key, key)).toBe('aba');
    expect(table.status().sessions).toBe(0);
  });

  it('keeps a session for each key of more than 1024 characters', () => {
    const { table, pick } = tableOf(['a', 'b']);
    const [x, y] = [`${'k'.repeat(2000)}x`, `${'k'.repeat(2000)}y`];
    expect(pick(x, x, y, y, x)).toBe('aabba');
    table.bind(x, 'b');
    expect([table.nodeOf(x), table.forget(y), table.nodeOf(y)]).toEqual(['b', true, undefined]);
  });

  it('`bind` sends the next request of a session to the node that issued its id', () => {
    const { table, pick } = tableOf(['a', 'b', 'c']);
    table.bind('x', 'c');
    table.bind(7, 'b');
    expect(pick('x', '7', 'x')).toBe('cbc');
    table.bind('x', 'b');
    expect([pick('x'), table.activeSessions('b'), table.activeSessions('c')]).toEqual(['b', 2, 0]);
    expect(table.status()).toMatchObject({ started: 2, moved: 1 });
  });

  it('a bound session returns with its node, and moves only if that node is removed', () => {
    const { table, pick } = tableOf(['a', 'b']);
    table.bind('x', 'b');
    table.setAvailable('b', false);
    expect([pick('x'), table.nodeOf('x')]).toEqual(['a', 'b']);
    table.remove('b');
    expect([pick('x'), table.nodeOf('x')]).toEqual(['a', 'a']);
  });

  it('`bind` ignores an empty key and an unknown node, and respects `maxSessions`', () => {
    const { table } = tableOf(['a'], { maxSessions: 2 });
    for (const key of ['', null, undefined]) table.bind(key, 'a');
    table.bind('x', 'gone');
    expect(table.status().sessions).toBe(0);
    for (const key of 'xyz') table.bind(key, 'a');
    expect([table.nodeOf('x'), table.status().sessions]).toEqual([undefined, 2]);
  });

  it('`bind` renews a session, and keeps it from moving back after a failure', () => {
    const { table, time, pick } = tableOf(['a', 'b'], { idleMs: 100 });
    pick('x');
    table.setAvailable('a', false);
    const moved = table.pick('x');
    time.now = 99;
    table.bind('x', moved.node);
    moved.done({ failed: true });
    time.now = 150;
    expect(table.nodeOf('x')).toBe('b');
  });

  it('accepts a key of 1024 characters', () => {
    expect(tableOf(['a', 'b']).pick('k'.repeat(1024), 'k'.repeat(1024))).toBe('aa');
  });

  it('expires a session exactly `idleMs` after its last request', () => {
    const { table, time, pick } = tableOf(['a', 'b'], { idleMs: 100 });
    pick('x');
    time.now = 99;
    expect(pick('x')).toBe('a');
    time.now = 198; // counted from the last request
    expect(pick('x')).toBe('a');
    time.now = 298;
    expect(table.nodeOf('x')).toBeUndefined();
    expect(pick('x')).toBe('b');
    expect(table.status()).toEqual({ sessions: 1, started: 2, moved: 0, expired: 1, evicted: 0 });
  });

  it('defaults `idleMs` to 30 minutes', () => {
    const { table, time, pick } = tableOf(['a']);
    pick('x');
    time.now = 1_799_999;
    expect(table.nodeOf('x')).toBe('a');
    time.now = 1_800_000;
    expect(table.nodeOf('x')).toBeUndefined();
  });

  it('evicts the least recently used session beyond `maxSessions`', () => {
    const { table, pick } = tableOf(['a', 'b', 'c', 'd'], { maxSessions: 3 });
    pick('x', 'y', 'z', 'x', 'w');
    expect(['x', 'y', 'z', 'w'].map((key) => table.nodeOf(key))).toEqual(['a', undefined, 'c', 'd']);
    expect(table.status()).toMatchObject({ sessions: 3, evicted: 1 });
  });

  it('does not count `nodeOf` as a use for eviction', () => {
    const { table, pick } = tableOf(['a', 'b', 'c'], { maxSessions: 2 });
    pick('x', 'y');
    table.nodeOf('x');
    pick('z');
    expect(table.nodeOf('x')).toBeUndefined();
  });

  it('never holds more than `maxSessions` sessions', () => {
    const { table } = tableOf(['a', 'b'], { maxSessions: 50 });
    for (let i = 0; i < 5000; i++) {
      table.pick(`key ${i}`);
      expect(table.status().sessions).toBeLessThanOrEqual(50);
    }
    expect(table.activeSessions('a') + table.activeSessions('b')).toBe(50);
  });

  it('purges expired sessions while other keys are picked', () => {
    const { table, time, pick } = tableOf(['a'], { idleMs: 100 });
    for (let i = 0; i < 10; i++) pick(`old ${i}`);
    time.now = 100;
    for (let i = 0; i < 5; i++) pick('new');
    time.now = 0; // so that `status` itself expires nothing
    expect(table.status()).toMatchObject({ sessions: 1, expired: 10 });
  });

  describe('with keepWhileOpen', () => {
    const options = { keepWhileOpen: true, idleMs: 100, maxSessions: 2 };

    it('a session does not expire while any of its requests is open', () => {
      const { table, time } = tableOf(['a', 'b'], options);
      const open = [table.pick('x'), table.pick('x')];
      time.now = 1000;
      open[0]!.done();
      time.now = 2000;
      expect([table.pick('x').node, table.activeSessions('a')]).toEqual(['a', 1]);
    });

    it('`idleMs` counts from the end of the last request', () => {
      const { table, time } = tableOf(['a', 'b'], options);
      const { done } = table.pick('x');
      time.now = 1000;
      done();
      time.now = 1099;
      expect(table.nodeOf('x')).toBe('a');
      time.now = 1100;
      expect([table.nodeOf('x'), table.activeSessions('a')]).toEqual([undefined, 0]);
    });

    it('idle sessions are evicted first, then the least recently used session', () => {
      const { table } = tableOf(['a', 'b'], options);
      table.pick('x');
      table.pick('y').done();
      table.pick('z');
      expect(['x', 'y', 'z'].map((key) => table.nodeOf(key))).toEqual(['a', undefined, 'a']);
      table.pick('w');
      expect(['x', 'z', 'w'].map((key) => table.nodeOf(key))).toEqual([undefined, 'a', 'b']);
    });

    it('a request that ends after `forget` does not restore its session', () => {
      const { table } = tableOf(['a', 'b'], options);
      const { done } = table.pick('x');
      table.forget('x');
      done();
      expect(table.status().sessions).toBe(0);
    });
  });

  it('moves a session off a node that is down, and does not move it back on recovery', () => {
    const { table, pick } = tableOf(['a', 'b']);
    pick('x');
    table.setAvailable('a', false);
    expect(pick('x')).toBe('b');
    table.setAvailable('a', true);
    expect(pick('x', 'x', 'x')).toBe('bbb');
    expect(table.status()).toMatchObject({ started: 1, moved: 1 });
    expect([table.activeSessions('a'), table.activeSessions('b')]).toEqual([0, 1]);
  });

  it('moves a session off a node that an inner layer marks unhealthy', () => {
    const gate = new HealthGate<string>(new RoundRobin());
    const table = new SessionTable(gate, { key: (key: string) => key });
    for (const node of ['a', 'b']) table.add(node);
    table.pick('x');
    gate.setHealthy('a', false);
    expect(table.pick('x').node).toBe('b');
  });

  it('with `whenUnavailable: refuse`, throws while the node is down and keeps the session', () => {
    const { table, pick } = tableOf(['a', 'b'], { whenUnavailable: 'refuse' });
    pick('x');
    table.setAvailable('a', false);
    try {
      pick('x');
      expect.unreachable();
    } catch (error) {
      expect(isQuorateError(error, 'session-unavailable')).toBe(true);
      expect(error).toMatchObject({ node: 'a', outcome: 'failed' });
    }
    table.setAvailable('a', true);
    expect(pick('x')).toBe('a');
  });

  it('moves a session off a removed node, even with `whenUnavailable: refuse`', () => {
    const { table, pick } = tableOf(['a', 'b'], { whenUnavailable: 'refuse' });
    pick('x');
    table.remove('a');
    expect(pick('x')).toBe('b');
  });

  it('keeps a session while all nodes are down', () => {
    const { table, pick } = tableOf(['a', 'b']);
    pick('x');
    for (const node of ['a', 'b']) table.setAvailable(node, false);
    expect(() => pick('x')).toThrow(NoNodeError);
    expect(() => pick('y')).toThrow(NoNodeError);
    for (const node of ['b', 'a']) table.setAvailable(node, true);
    expect(pick('x')).toBe('a');
    expect(table.nodeOf('y')).toBeUndefined();
  });

  it('keeps sessions on a draining node until they expire, and assigns it no new sessions', () => {
    const { table, time, pick } = tableOf(['a', 'b'], { idleMs: 100 });
    pick('x');
    table.add('a', 0);
    expect(pick('x', 'y', 'z', 'x')).toBe('abba');
    expect(table.activeSessions('a')).toBe(1);
    time.now = 100;
    expect(table.activeSessions('a')).toBe(0);
  });

  it('moves a session when pickExcept excludes its node', () => {
    const { table, pick } = tableOf(['a', 'b']);
    pick('x');
    expect(pickExcept(table, 'x', ['a']).node).toBe('b');
    expect(pick('x')).toBe('b');
  });

  it.each([{ failed: true }, { aborted: true }])(
    'returns a session to its original node when the failover request ends with %j',
    (result) => {
      const { table, pick } = tableOf(['a', 'b']);
      pick('x');
      table.setAvailable('a', false);
      const { node, done } = table.pick('x');
      table.setAvailable('a', true);
      expect([node, table.nodeOf('x')]).toEqual(['b', 'b']);
      done(result);
      expect([table.nodeOf('x'), table.activeSessions('a'), table.activeSessions('b')]).toEqual(['a', 1, 0]);
    },
  );

  it('keeps a session on its failover node once it is used again or the original node is removed', () => {
    const { table, pick } = tableOf(['a', 'b']);
    pick('x', 'y');
    table.setAvailable('a', false);
    const { done } = table.pick('x');
    pick('x');
    done({ failed: true });
    expect(table.nodeOf('x')).toBe('b');
    table.setAvailable('a', true);
    table.setAvailable('b', false);
    const late = table.pick('y');
    table.remove('b');
    late.done({ failed: true });
    expect(table.nodeOf('y')).toBe('a');
  });

  it('ignores a late failure from a request whose session has expired', () => {
    const { table, time, pick } = tableOf(['a', 'b'], { idleMs: 100 });
    pick('x');
    table.setAvailable('a', false);
    const { done } = table.pick('x');
    table.setAvailable('a', true);
    time.now = 100;
    pick('x');
    done({ failed: true });
    expect([table.activeSessions('a'), table.activeSessions('b')]).toEqual([1, 0]);
  });

  it("moves a session to a retry's node only once the retry succeeds", async () => {
    const { table, pick } = tableOf(['a', 'b', 'c']);
    pick('x');
    const seen: (string | undefined)[] = [];
    const send = (node: string): string => {
      seen.push(node, table.nodeOf('x'));
      if (node !== 'c') throw new ClosedError('the connection');
      return node;
    };
    await retrying(table, 'x', send, { budget: new RetryBudget() });
    expect(seen).toEqual(['a', 'a', 'b', 'a', 'c', 'a']);
    expect(table.nodeOf('x')).toBe('c');
  });

  it('`forget` ends a session, and returns whether it existed', () => {
    const { table, pick } = tableOf(['a', 'b']);
    pick('x');
    expect([table.forget('x'), table.forget('x')]).toEqual([true, false]);
    expect(pick('x')).toBe('b');
  });

  it('returns working leases from the inner balancer', () => {
    const { table } = tableOf(['a']);
    table.pick('x').done();
    table.pick('x').done({ failed: true });
    expect(table.pickNode('a')!.node).toBe('a');
  });

  it('rejects a nested SessionTable', () => {
    const inner = new SessionTable<string>(new RoundRobin(), { key: (key) => key });
    expect(() => new SessionTable(new HealthGate(inner), { key: (key: string) => key })).toThrow(LayerOrderError);
  });

  it.each([
    [{ idleMs: 0 }, 'idleMs is 0; it must be a number at least 1'],
    [{ maxSessions: 0 }, 'maxSessions is 0; it must be a whole number at least 1'],
  ])('names the invalid option in %j', (options, message) => {
    expect(() => tableOf([], options)).toThrow(message);
  });

  it('`forget` returns false for an expired session', () => {
    const clock = new VirtualClock();
    const table = new SessionTable<void>(new RoundRobin(), { key: () => 'ann', idleMs: 10, now: () => clock.now() });
    table.add('a');
    table.pick().done();
    clock.advance(10);
    expect(table.forget('ann')).toBe(false);
    expect(table.status()).toMatchObject({ sessions: 0, expired: 1 });
  });
});

describe('a session table', () => {
  const IDLE_MS = 10;
  const MAX_SESSIONS = 3;
  const event = fc.oneof(
    { weight: 6, arbitrary: fc.record({ pick: fc.constantFrom('u', 'v', 'w', 'x', 'y', '') }) },
    { weight: 2, arbitrary: fc.record({ wait: fc.nat({ max: 6 }) }) },
    { weight: 1, arbitrary: fc.record({ node: fc.constantFrom('a', 'b', 'c'), available: fc.boolean() }) },
    { weight: 1, arbitrary: fc.record({ node: fc.constantFrom('a', 'b', 'c'), draining: fc.boolean() }) },
    { weight: 1, arbitrary: fc.record({ forget: fc.constantFrom('u', 'v', 'w') }) },
  );

  it('matches a list-based reference model under random events', async () => {
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 100 }), (events) => {
        const { table, time } = tableOf(['a', 'b', 'c'], { idleMs: IDLE_MS, maxSessions: MAX_SESSIONS });
        let sessions: { key: string; node: string; usedAt: number }[] = [];
        const down = new Set<string>();
        const draining = new Set<string>();
        for (const what of events) {
          sessions = sessions.filter(({ usedAt }) => time.now - usedAt < IDLE_MS);
          if ('wait' in what) time.now += what.wait;
          else if ('forget' in what) {
            table.forget(what.forget);
            sessions = sessions.filter(({ key }) => key !== what.forget);
          } else if ('available' in what) {
            table.setAvailable(what.node, what.available);
            if (what.available) down.delete(what.node);
            else down.add(what.node);
          } else if ('draining' in what) {
            table.add(what.node, what.draining ? 0 : 1);
            if (what.draining) draining.add(what.node);
            else draining.delete(what.node);
          } else {
            const known = sessions.find(({ key }) => key === what.pick);
            const free = ['a', 'b', 'c'].filter((node) => !down.has(node) && !draining.has(node));
            if (free.length === 0 && (known === undefined || down.has(known.node))) {
              expect(() => table.pick(what.pick)).toThrow(NoNodeError);
              continue;
            }
            const { node } = table.pick(what.pick);
            if (known !== undefined && !down.has(known.node)) expect(node).toBe(known.node);
            else expect(free).toContain(node);
            if (what.pick === '') continue;
            sessions = sessions.filter(({ key }) => key !== what.pick);
            sessions.push({ key: what.pick, node, usedAt: time.now });
            sessions = sessions.slice(-MAX_SESSIONS);
          }
        }
        sessions = sessions.filter(({ usedAt }) => time.now - usedAt < IDLE_MS);
        for (const key of ['u', 'v', 'w', 'x', 'y'])
          expect(table.nodeOf(key)).toBe(sessions.find((session) => session.key === key)?.node);
        for (const node of ['a', 'b', 'c'])
          expect(table.activeSessions(node)).toBe(sessions.filter((session) => session.node === node).length);
        expect(table.status().sessions).toBe(sessions.length);
      }),
    );
  });
});

it('`activeSessions` stays correct across moves, evictions and open requests', () => {
  const nodes = ['a', 'b', 'c'];
  const keys = [...'tuvwxyz'];
  for (const seed of seedsFor(3, 100)) {
    const random = seededRandom(seed);
    const below = (count: number): number => Math.floor(random() * count);
    let now = 0;
    const options = { key: (key: string) => key, now: () => now, idleMs: 9.5, maxSessions: 5, keepWhileOpen: true };
    const table = new SessionTable<string>(new RoundRobin(), options);
    for (const node of nodes) table.add(node);
    const open: Lease[] = [];
    for (let step = 0; step < 100; step++) {
      now += 3 * random();
      table.setAvailable(nodes[below(2)]!, random() < 0.6);
      open.push(table.pick(keys[below(7)]!));
      while (open.length > below(12)) open.splice(below(open.length), 1)[0]!.done({ failed: random() < 0.3 });
      const counted = nodes.map((node) => keys.filter((key) => table.nodeOf(key) === node).length);
      expect(nodes.map((node) => table.activeSessions(node)).join(), `seed ${seed}`).toBe(counted.join());
    }
  }
});

it('a session moves to whichever of two concurrent retries succeeds first', () => {
  const { table, pick } = tableOf(['a', 'b', 'c']);
  pick('x');
  table.setAvailable('a', false);
  const leases = [1, 2].map(() => table.pick('x', { excluded: new Set(), isRetry: true }));
  for (const { done } of leases) done();
  expect([leases.map(({ node }) => node), table.nodeOf('x')]).toEqual([['b', 'c'], 'b']);
});
