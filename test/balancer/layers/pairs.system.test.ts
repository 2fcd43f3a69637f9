import { describe, expect, it } from 'vitest';
import { EarliestDeadlineFirst, type Balancer } from 'quorate/balancer';
import {
  Backups,
  ConnectionLimits,
  CookieSessions,
  HealthGate,
  hedged,
  Layer,
  LayerOrderError,
  OutlierEjection,
  PreferLocal,
  PriorityLevels,
  retrying,
  SessionTable,
  SlowStart,
  TwoLevels,
} from 'quorate/balancer/layers';
import { wasNotSent } from 'quorate/core';
import { balancedFetch } from 'quorate/http';
import { LeakyQueue, RequestScheduler } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { nextTurn } from '../../support/next-turn.ts';

const [A, B, C] = ['http://127.0.0.1:1', 'http://127.0.0.1:2', 'http://127.0.0.1:3'] as const;
const servers = [A, B, C];
const strategy = (): Balancer => new EarliestDeadlineFirst();
const random = (): number => 0.5;
const zoneOf = (node: string): string => (node === C ? 'far' : 'near');

class OwnLayer extends Layer {}

/** In the order that the guide recommends. The clock never advances, so no timer can hide a missed wake-up. */
const LAYERS = {
  SessionTable: (make) => new SessionTable<void>(make(), { key: () => 'ann' }),
  ConnectionLimits(make, limits) {
    limits.push(new ConnectionLimits(make(), { maxPerNode: 1, clock: new VirtualClock() }));
    return limits.at(-1)!;
  },
  OwnLayer: (make) => new OwnLayer(make()),
  HealthGate: (make) => new HealthGate(make()),
  OutlierEjection: (make) => new OutlierEjection(make()),
  SlowStart: (make) => new SlowStart(make()),
  PriorityLevels: (make) => new PriorityLevels({ make, priorityOf: (node) => Number(node === C), random }),
  Backups: (make) => new Backups({ make, isBackup: (node) => node === C }),
  PreferLocal: (make) => new PreferLocal({ make, zone: 'near', zoneOf, random }),
  TwoLevels: (make) => new TwoLevels({ make, groups: strategy(), groupOf: zoneOf }),
} satisfies Record<string, (make: () => Balancer, limits: ConnectionLimits[]) => Balancer>;
type Name = keyof typeof LAYERS;
const NAMES = Object.keys(LAYERS) as Name[];

function nest([outer, ...inner]: readonly Name[], limits: ConnectionLimits[] = []): Balancer {
  return outer === undefined ? strategy() : LAYERS[outer](() => nest(inner, limits), limits);
}

function orderErrorOf(order: readonly Name[]): string | undefined {
  try {
    return void nest(order);
  } catch (error) {
    if (error instanceof LayerOrderError) return error.message;
    throw error;
  }
}

function addServers<Filled extends Balancer>(balancer: Filled): Filled {
  for (const server of servers) balancer.add(server);
  return balancer;
}

const CALLERS: Record<
  string,
  (balancer: Balancer, send: (node: string) => Promise<Response>) => () => Promise<Response>
> = {
  retrying(balancer, send) {
    addServers(balancer);
    return () => retrying(balancer, send, { wasNotDone: wasNotSent });
  },
  hedged(balancer, send) {
    addServers(balancer);
    return () => hedged(balancer, send, { idempotent: true, delayMs: 1, clock: new VirtualClock() });
  },
  CookieSessions(balancer, send) {
    const sessions = new CookieSessions(addServers(balancer), { name: 's', idOf: (node) => node.slice(-1) });
    return () => retrying(sessions, { headers: { cookie: 's=1' } }, send, { wasNotDone: wasNotSent });
  },
  balancedFetch(balancer, send) {
    const fetch = (url: unknown): Promise<Response> => send(String(url).slice(0, -1));
    const api = balancedFetch({ servers, balancer, fetch, random, ejection: false, clock: new VirtualClock() });
    return () => api.fetch('/', { method: 'POST' });
  },
};

const pairs = NAMES.flatMap((outer) => NAMES.filter((inner) => inner !== outer).map((inner) => [outer, inner]));
/** Each pair of layers with ConnectionLimits outside, between and inside. */
const orders = pairs.flatMap((pair) =>
  pair.includes('ConnectionLimits') ? [pair] : [0, 1, 2].map((at) => pair.toSpliced(at, 0, 'ConnectionLimits')),
);
const allowed = [NAMES, ...orders.filter((order) => orderErrorOf(order) === undefined)];

const failure = (code: string, syscall: string): Error =>
  Object.assign(new TypeError(code), { code, syscall, address: '127.0.0.1', port: 1 });
const REFUSED = failure('ECONNREFUSED', 'connect');
const RESET = failure('ECONNRESET', 'read');
const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    ({ code }: { code: string }) => code,
  );

describe.each(Object.entries(CALLERS))('every allowed pair of layers, called through %s', (name, caller) => {
  function setUp(order: readonly Name[], errorOfA?: Error) {
    const limits: ConnectionLimits[] = [];
    const open = new Set<string>();
    const sent: string[] = [];
    const call = caller(nest(order, limits), async (node) => {
      sent.push(node);
      if (node === A && errorOfA !== undefined) throw errorOfA;
      if (open.has(node)) throw new Error('above the limit');
      open.add(node);
      await nextTurn();
      open.delete(node);
      return new Response(null);
    });
    return { limits, sent, calls: (length: number) => Promise.all(Array.from({ length }, () => outcomeOf(call()))) };
  }

  it('queues requests while all servers are full', async () => {
    for (const order of allowed) {
      const { calls, sent } = setUp(order);
      expect(await calls(5), order.join()).toEqual(Array(5).fill('ok'));
      expect(sent, order.join()).toHaveLength(5);
    }
  });

  it('finishes requests in flight after close, and rejects queued and new requests', async () => {
    for (const order of allowed) {
      const { calls, limits } = setUp(order);
      const before = calls(4);
      await Promise.all(limits.map((one) => one.close()));
      // Requests may wait for their session's server or for a primary, while other servers are free.
      expect([...(await before), ...(await calls(1))].join(), order.join()).toMatch(/^(ok,){1,3}(closed,)+closed$/);
    }
  });

  it('waits for another server after a refused connection', async () => {
    for (const order of allowed)
      expect(await setUp(order, REFUSED).calls(4), order.join()).toEqual(Array(4).fill('ok'));
  });

  it('retries a request that may have been delivered only if it is idempotent', async () => {
    for (const order of allowed) {
      const { calls, sent } = setUp(order, RESET);
      await calls(3);
      expect(sent.length > 3, order.join()).toBe(name === 'hedged');
    }
  });
});

it('layers nested in the order that the guide recommends are always accepted', () => {
  for (const order of orders) expect(orderErrorOf(NAMES.filter((name) => order.includes(name)))).toBeUndefined();
});

it('the order that a LayerOrderError suggests is accepted', () => {
  for (const order of orders.filter((one) => !allowed.includes(one))) {
    const [outer, inner] = /use (\w+) around (\w+)/.exec(orderErrorOf(order)!)!.slice(1) as [Name, Name];
    const others = order.filter((name) => name !== outer);
    expect(orderErrorOf(others.toSpliced(others.indexOf(inner), 0, outer)), order.join()).toBeUndefined();
  }
});

it('slow start applies to a server that was down, but not to a server that was only full', () => {
  const slow = new SlowStart(strategy());
  const gate = new HealthGate(slow);
  const limits = addServers(new ConnectionLimits(gate, { maxPerNode: 1 }));
  const leases = servers.map(() => limits.pick());
  gate.setHealthy(B, false);
  gate.setHealthy(B, true);
  for (const { done } of leases) done();
  expect(slow.starting).toEqual([B]);
});

it('a queued request is not sent to a server that an outer layer has just ejected', async () => {
  const balancer: Balancer = addServers(new OutlierEjection(nest(['ConnectionLimits']), { consecutiveFailures: 1 }));
  const [first, second] = servers.map(() => balancer.pick());
  const waiting = balancer.acquire!();
  first!.done({ failed: true });
  second!.done();
  expect((await waiting).node).toBe(second!.node);
});

it('requests queue when ConnectionLimits is applied to the groups of TwoLevels', async () => {
  const make = (): Balancer => nest(['ConnectionLimits']);
  const balancer = addServers(new TwoLevels({ make, groups: make(), groupOf: zoneOf }));
  const calls = Array.from({ length: 5 }, () => outcomeOf(retrying(balancer, () => nextTurn())));
  expect(await Promise.all(calls)).toEqual(Array(5).fill('ok'));
});

it('a closed scheduler or queue rejects work even when it has capacity', async () => {
  for (const policy of [
    new RequestScheduler({ maxConcurrent: 3 }),
    new LeakyQueue({ limit: 3, windowMs: 1, maxWaitMs: 1 }),
  ]) {
    await policy.close();
    expect(await outcomeOf(policy.run(() => 1))).toBe('closed');
  }
});
