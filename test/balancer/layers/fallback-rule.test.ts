import { describe, expect, it } from 'vitest';
import {
  AgentWeights,
  ConsistentHashing,
  LeastConnections,
  RoundRobin,
  SmoothWeightedRoundRobin,
} from 'quorate/balancer';
import type { Balancer } from 'quorate/balancer';
import { Backups, ConnectionLimits, CookieSessions, HealthGate, hedged, PreferLocal } from 'quorate/balancer/layers';
import { PriorityLevels, retrying, SessionTable, SlowStart, TwoLevels } from 'quorate/balancer/layers';
import { allOf, HealthChecks } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';
import { DOWN } from '../../../src/balancer/reasons.ts';
import { addNodes, onlyAvailable, shares, sweep } from './groups.ts';

type Options = { make: () => Balancer; waitWhenFull?: boolean };

const roundRobin = () => new RoundRobin();
const levelsOf = (options: Options = { make: roundRobin }) =>
  new PriorityLevels({ priorityOf: (node) => (node[0] === 'a' ? 0 : 1), random: sweep(100), ...options });

const tableOf = (inner: Balancer) =>
  new SessionTable(inner as Balancer<never> as Balancer<string>, { key: (key) => key });

/** Each layer prefers the servers whose names begin with `a`. */
const LAYERS: Record<string, (options: Options) => Balancer> = {
  PriorityLevels: levelsOf,
  Backups: (options) => new Backups({ isBackup: (node) => node[0] !== 'a', ...options }),
  PreferLocal: (options) => new PreferLocal({ zone: 'a', zoneOf: (node) => node[0]!, ...options }),
  TwoLevels: (options) =>
    new TwoLevels({
      groups: new SmoothWeightedRoundRobin(),
      groupOf: (node) => node[0]!,
      weightOf: (group) => (group === 'a' ? 1e6 : 1),
      ...options,
    }),
};

describe.each(Object.entries(LAYERS))('%s', (_, create) => {
  describe.each(['around the groups', 'in each group'])('with a limit %s', (where) => {
    function setUp(waitWhenFull: boolean) {
      const clock = new VirtualClock();
      const limit = (inner: Balancer) => new ConnectionLimits(inner, { maxPerNode: 1, clock });
      const balancer =
        where === 'in each group'
          ? create({ make: () => limit(roundRobin()), waitWhenFull })
          : limit(create({ make: roundRobin, waitWhenFull }));
      for (const node of ['a0', 'b0']) balancer.add(node);
      return { balancer, clock };
    }

    it('overflows from a full group by default', () => {
      const { balancer } = setUp(false);
      expect([balancer.pick().node, balancer.pick().node]).toEqual(['a0', 'b0']);
    });

    it('queues for a full group with `waitWhenFull`', async () => {
      const { balancer } = setUp(true);
      const first = balancer.pick();
      expect(() => balancer.pick()).toThrow(expect.objectContaining({ code: 'overloaded' }));
      const second = balancer.acquire!();
      first.done();
      expect((await second).node).toBe('a0');
    });

    it('moves queued requests on when their full group goes down', async () => {
      const { balancer, clock } = setUp(true);
      balancer.pick();
      const second = balancer.acquire!();
      balancer.setAvailable('a0', false);
      await clock.run(100);
      expect((await second).node).toBe('b0');
    });

    it('lets a retry leave a group whose servers it has tried', async () => {
      const { balancer, clock } = setUp(true);
      const send = (node: string) => (node === 'a0' ? Promise.reject(new Error('refused')) : node);
      expect(await retrying(balancer, send, { idempotent: true, clock })).toBe('b0');
    });

    it.each([
      [true, ['a0']],
      [false, ['a0', 'b0']],
    ])('with `waitWhenFull` %s, sends a slow request and its hedge to %j', async (waitWhenFull, expected) => {
      const { balancer, clock } = setUp(waitWhenFull);
      const nodes: string[] = [];
      const send = (node: string) => new Promise<void>((resolve) => clock.after(50 * nodes.push(node), resolve));
      await Promise.all([hedged(balancer, send, { idempotent: true, delayMs: 10, clock }), clock.run(100)]);
      expect(nodes).toEqual(expected);
    });
  });

  it("waits for a group that is at its strategy's own limit", () => {
    const make = () => new ConsistentHashing<void>([], { key: () => 'k', maxInFlight: 1 });
    const balancer = create({ make, waitWhenFull: true });
    for (const node of ['a0', 'b0']) balancer.add(node);
    const { node } = balancer.pick();
    expect(() => balancer.pick()).toThrow(`the group of ${node} reached its limit`);
  });
});

describe('with `waitWhenFull`', () => {
  it('`Backups` waits for its first healthy backup', () => {
    const balancer = new ConnectionLimits(LAYERS['Backups']!({ make: roundRobin, waitWhenFull: true }), {
      maxPerNode: 1,
    });
    addNodes(balancer, 'b', 2);
    expect(balancer.pick().node).toBe('b0');
    expect(() => balancer.pick()).toThrow(expect.objectContaining({ code: 'overloaded' }));
  });

  it('a request that waits for one group does not hold up the requests of another', async () => {
    const groups = new ConsistentHashing<string>([], { key: (key) => key });
    const inner = new TwoLevels<string>({ make: roundRobin, groups, groupOf: (node) => node, waitWhenFull: true });
    await using balancer = new ConnectionLimits(inner, { maxPerNode: 1, clock: new VirtualClock() });
    for (const node of 'ab') balancer.add(node);
    const keyOf = (node: string) => [...'0123456789'].find((key) => inner.pick(key).node === node)!;
    const [a, b] = [keyOf('a'), keyOf('b')];
    const [, onB] = [balancer.pick(a), balancer.pick(b)];
    balancer.acquire(a).catch(() => {});
    const waiting = balancer.acquire(b);
    onB.done();
    expect([(await waiting).node, balancer.queued]).toEqual(['b', 1]);
  });

  it('a free server is not refused because requests for another server fill the queue', async () => {
    const limits = new ConnectionLimits<string>(roundRobin(), {
      maxPerNode: 1,
      maxQueued: 1,
      clock: new VirtualClock(),
    });
    const table = new SessionTable(limits, { key: (key) => key });
    for (const node of 'ab') table.add(node);
    table.pick('stuck');
    const acquire = (key: string) => (table as Balancer<string>).acquire!(key);
    void acquire('stuck');
    for (let i = 0; i < 4; i++) (await acquire('free')).done();
    expect([table.nodeOf('free'), limits.queued]).toEqual(['b', 1]);
  });
});

describe.each(['PriorityLevels', 'PreferLocal', 'TwoLevels'])(
  '%s with `waitWhenFull` and two groups in use',
  (name) => {
    /** The group `a` gets 70 % of the requests. */
    function setUp(maxPerNode: number) {
      const clock = new VirtualClock();
      const extra =
        name === 'TwoLevels' ? { weightOf: (group: string) => (group === 'a' ? 7 : 3) } : { random: sweep(10) };
      const groups = LAYERS[name]!({ make: roundRobin, waitWhenFull: true, ...extra });
      const balancer = new ConnectionLimits(groups, { maxPerNode, clock });
      addNodes(balancer, 'a', 4);
      addNodes(balancer, 'b', 8);
      onlyAvailable(balancer, 'a', 2);
      return { balancer, clock };
    }

    it('keeps the shares of the groups in a burst', async () => {
      const { balancer, clock } = setUp(1);
      const send = async () => {
        const { node, done } = await balancer.acquire();
        clock.after(10, done);
        return node;
      };
      const nodes = Promise.all(Array.from({ length: 100 }, send));
      await clock.run(4000);
      expect((await nodes).filter((node) => node[0] === 'a')).toHaveLength(70);
    });

    it('sends each hedge to the group of its first attempt', async () => {
      const { balancer, clock } = setUp(10);
      const groups = new Set<string>();
      for (let i = 0; i < 10; i++) {
        let attempts = '';
        const send = (node: string) =>
          new Promise<void>((resolve) => clock.after(50 * (attempts += node[0]).length, resolve));
        await Promise.all([hedged(balancer, send, { idempotent: true, delayMs: 10, clock }), clock.run(100)]);
        groups.add(attempts);
      }
      expect(groups).toEqual(new Set(['aa', 'bb']));
    });
  },
);

describe('panic mode', () => {
  it('gives no overflow to an unhealthy level without load', () => {
    const balancer = new ConnectionLimits(levelsOf(), { maxPerNode: 1 });
    addNodes(balancer, 'a', 3);
    balancer.add('b0');
    for (const node of ['a2', 'b0']) balancer.setAvailable(node, false, DOWN);
    expect([balancer.pick().node, balancer.pick().node].sort()).toEqual(['a0', 'a1']);
    expect(() => balancer.pick()).toThrow(expect.objectContaining({ code: 'overloaded' }));
  });

  it('lets a retry use an unhealthy level without load once it has tried all healthy servers', async () => {
    const levels = levelsOf();
    for (const node of ['a0', 'a1', 'b0']) levels.add(node);
    for (const node of ['a1', 'b0']) levels.setAvailable(node, false, DOWN);
    const send = (node: string) => (node === 'b0' ? node : Promise.reject(new Error('down')));
    expect(await retrying(levels, send, { idempotent: true, backoffMs: 0 })).toBe('b0');
  });

  describe('with servers in maintenance', () => {
    function setUp(...inMaintenance: string[]) {
      const levels = levelsOf();
      const agents = new AgentWeights(levels);
      for (let i = 0; i < 5; i++) agents.add(`a${i}`);
      for (const node of inMaintenance) agents.report(node, 'maint');
      return { levels, agents, picked: () => new Set(Array.from({ length: 100 }, () => levels.pick().node)) };
    }

    it('does not begin because of them', () => {
      const { agents, picked } = setUp('a0', 'a1');
      agents.report('a2', 'down');
      expect(picked()).toEqual(new Set(['a3', 'a4']));
    });

    it('does not use them', () => {
      const { agents, picked } = setUp('a0', 'a1', 'a2');
      for (const node of ['a3', 'a4']) agents.report(node, 'down');
      expect(picked()).toEqual(new Set(['a3', 'a4']));
    });

    it('uses an unhealthy level if the first level is wholly in maintenance', () => {
      const { agents, picked } = setUp('a0', 'a1', 'a2', 'a3', 'a4');
      agents.add('b0');
      agents.report('b0', 'down');
      expect(picked()).toEqual(new Set(['b0']));
    });

    it('their load still moves to the next level', () => {
      const { agents, levels } = setUp('a0', 'a1', 'a2');
      agents.add('b0');
      expect(shares(levels, 100)).toEqual({ a: 0.56, b: 0.44 });
    });
  });

  describe('with sticky sessions', () => {
    it('leaves sessions on their servers while no server is healthy, and moves them once one is', () => {
      const table = tableOf(levelsOf());
      addNodes(table as never, 'a', 3);
      const before = [...'xyz'].map((key) => table.pick(key).node);
      onlyAvailable(table as never, 'a', 0);
      expect([...'zyx'].map((key) => table.pick(key).node).reverse()).toEqual(before);
      table.add('b0');
      expect(table.pick('x').node).toBe('b0');
    });

    it('moves a session off an unhealthy server while one server of its level is healthy', () => {
      const levels = levelsOf();
      const table = tableOf(levels);
      addNodes(table as never, 'a', 5);
      table.bind('x', 'a4');
      onlyAvailable(table as never, 'a', 1);
      expect([levels.levels[0]!.panics, table.pick('x').node]).toEqual([true, 'a0']);
    });

    it('lets a retry leave the server of a session', async () => {
      const table = tableOf(levelsOf());
      addNodes(table as never, 'a', 2);
      table.bind('x', 'a0');
      onlyAvailable(table as never, 'a', 0);
      const send = (node: string) => (node === 'a0' ? Promise.reject(new Error('down')) : node);
      expect(await retrying(table, 'x', send, { idempotent: true })).toBe('a1');
    });

    it('follows a cookie while no server is healthy', () => {
      const levels = levelsOf();
      addNodes(levels, 'a', 3);
      onlyAvailable(levels, 'a', 0);
      const sessions = new CookieSessions(levels, { name: 'SRV' });
      const nodes = [1, 2].map(() => sessions.pick({ headers: { cookie: 'SRV=a1' } }).node);
      expect(nodes).toEqual(['a1', 'a1']);
    });
  });
});

describe.each([
  ['PriorityLevels', false],
  ['PriorityLevels', true],
  ['PreferLocal', false],
])('%s with `initiallyHealthy: %s`', (name, initiallyHealthy) => {
  async function start(down: Set<string>) {
    const clock = new VirtualClock();
    const checks = new HealthChecks({
      isHealthy: (node) => !down.has(node),
      initiallyHealthy,
      clock,
      onError() {},
    });
    const balancer = new HealthGate(LAYERS[name]!({ make: roundRobin }), { source: allOf(checks) });
    const add = (...nodes: string[]) => nodes.forEach((node) => balancer.add(node));
    add('a0', 'a1', 'b0');
    await clock.run(10_000);
    return { balancer, clock, add };
  }

  it('spills load while added servers boot, and sends them none', async () => {
    const down = new Set(['a2', 'a3', 'a4']);
    const { balancer, clock, add } = await start(down);
    add(...down);
    await clock.run(20_000);
    expect(new Set(Array.from({ length: 100 }, () => balancer.pick().node))).toEqual(new Set(['a0', 'a1', 'b0']));
  });

  it('counts a server that is down when the client starts', async () => {
    expect(shares((await start(new Set(['a1']))).balancer, 100)).toHaveProperty('b');
  });
});

describe('`PriorityLevels` with servers that have not been healthy yet', () => {
  function setUp() {
    const [clock, down] = [new VirtualClock(), new Set<string>()];
    const isHealthy = (node: string) => !down.has(node);
    const checks = new HealthChecks({ isHealthy, initiallyHealthy: false, clock, onError() {} });
    const levels = levelsOf({ make: () => new LeastConnections() });
    const slowStart = new SlowStart(levels, { windowMs: 100_000, now: () => clock.now() });
    const balancer = new HealthGate(slowStart, { source: allOf(checks) });
    const add = (...nodes: string[]) => nodes.forEach((node) => balancer.add(node));
    const remove = (node: string) => balancer.remove(node);
    return { balancer, levels, clock, down, add, remove };
  }

  it('does not panic while added servers boot, but does once those have failed', async () => {
    const { levels, clock, down, add } = setUp();
    add('a0', 'a1');
    await clock.run(10_000);
    add(...down.add('a2').add('a3').add('a4'));
    await clock.run(20_000);
    expect(levels.levels).toMatchObject([{ available: 2, panics: false }]);
    down.clear();
    await clock.run(20_000);
    down.add('a2').add('a3').add('a4');
    await clock.run(20_000);
    expect(levels.levels).toMatchObject([{ available: 2, panics: true }]);
  });

  it.each(['before', 'after'])('counts them towards panic if their predecessors are removed %s', async (when) => {
    const { levels, clock, down, add, remove } = setUp();
    add('a0', 'a1', 'a2');
    await clock.run(10_000);
    if (when === 'before') ['a1', 'a2'].forEach(remove);
    add(...down.add('a3').add('a4'));
    await clock.run(20_000);
    ['a1', 'a2'].forEach(remove);
    expect(levels.levels).toMatchObject([{ available: 1, panics: true }]);
  });

  it('panics and uses them once the last running server is removed', async () => {
    const { balancer, clock, down, add } = setUp();
    add('a0');
    await clock.run(10_000);
    add(...down.add('a1'));
    await clock.run(10_000);
    balancer.remove('a0');
    expect(balancer.pick().node).toBe('a1');
  });

  it('moves no load to the next level during their slow start', async () => {
    const { balancer, levels, clock, add } = setUp();
    add('a0', 'b0');
    for (const ms of [10_000, 200_000]) {
      await clock.run(ms);
      balancer.pick().done();
    }
    add('a1', 'a2', 'a3');
    await clock.run(10_000);
    balancer.pick().done();
    expect(levels.levels).toMatchObject([{ available: 4, load: 100 }, { load: 0 }]);
  });
});

it('a deploy that replaces all servers of a level with servers in slow start moves no load to the next level', () => {
  const levels = levelsOf({ make: () => new LeastConnections() });
  const balancer = new SlowStart(levels, { windowMs: 30_000, now: () => 0 });
  for (const node of ['a-old', 'b0']) balancer.add(node);
  balancer.pick().done();
  addNodes(balancer, 'a', 2);
  balancer.remove('a-old');
  expect(levels.levels.map(({ load }) => load)).toEqual([100, 0]);
});

it('`TwoLevels.updateWeights` applies new results of `weightOf`', () => {
  const weights: Record<string, number> = { a: 3, b: 1 };
  const groups = new SmoothWeightedRoundRobin();
  const balancer = new TwoLevels({
    make: roundRobin,
    groups,
    groupOf: (node) => node,
    weightOf: (key) => weights[key]!,
  });
  for (const node of 'ab') balancer.add(node);
  expect(shares(balancer, 4)).toEqual({ a: 0.75, b: 0.25 });
  weights['a'] = 0;
  balancer.updateWeights();
  expect(shares(balancer, 4)).toEqual({ b: 1 });
});
