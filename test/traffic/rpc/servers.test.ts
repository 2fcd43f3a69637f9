import { describe, expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import { ConnectionLimits, RetryBudget } from '../../../src/entries/balancer/layers.ts';
import type { Clock } from '../../../src/entries/core.ts';
import { RequestError } from '../../../src/entries/host.ts';
import { defineService, implement, method, rpcServer, type, type CallContext } from '../../../src/entries/rpc.ts';
import { RpcServerList, type RpcServers } from '../../../src/traffic/rpc/servers.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { math } from './math-service.ts';
import { Scene } from './scene.ts';

const names = defineService('names', {
  who: method({ output: type<string>() }),
  look: method({ output: type<string>(), idempotent: true }),
});

/** Servers that answer with their id, after `ms` milliseconds. */
async function serve(time: Scene, ids: readonly string[], ms = 0, called: string[] = []) {
  const servers = ids.map((id) => {
    const who = async (): Promise<string> => {
      called.push(id);
      if (ms > 0) await sleepInBackground(time.clock, ms);
      return id;
    };
    return time.server(id, implement(names, { who, look: who }));
  });
  return Promise.all(servers);
}

const never = (): Promise<never> => new Promise(() => {});

describe('a client', () => {
  it('spreads calls over its servers according to its balancer', async () => {
    const time = new Scene();
    await serve(time, ['a', 'b']);
    const { who } = (await time.client(['a', 'b'], { balancer: new RoundRobin() })).service(names);
    const answers = [await time.settled(who()), await time.settled(who()), await time.settled(who())];
    expect(new Set(answers.slice(0, 2))).toEqual(new Set(['a', 'b']));
    expect(answers[2]).toBe(answers[0]);
  });

  it("rejects a call with the error that its balancer's done() throws", async () => {
    const time = new Scene();
    await serve(time, ['a']);
    const mistake = new Error('a mistake of the balancer');
    const done = (): never => {
      throw mistake;
    };
    const balancer = Object.assign(new RoundRobin(), { pick: () => ({ node: 'a', done }) });
    const { who } = (await time.client(['a'], { balancer })).service(names);
    await expect(time.settled(who())).rejects.toBe(mistake);
  });

  it.each(['a', 'ab', 'abc'])('reaches its standby when the primaries %s fail their calls', async (primaries) => {
    const time = new Scene();
    const fail = (): never => {
      throw new Error('the database is down');
    };
    for (const id of primaries) await time.server(id, implement(names, { who: fail, look: fail }), { onError() {} });
    await serve(time, ['z']);
    async function* source() {
      yield [...primaries, 'z'].map((node) => ({ node, priority: Number(node === 'z') }));
    }
    const { who } = (await time.client(source())).service(names);
    for (let i = 0; i < 5 * primaries.length; i++) await time.rejection(who());
    expect(await time.settled(who())).toBe('z');
  });

  it('follows a source of servers', async () => {
    const time = new Scene();
    await serve(time, ['a', 'b']);
    let change!: () => void;
    const changed = new Promise<void>((resolve) => (change = resolve));
    async function* source(): AsyncGenerator<string[]> {
      yield ['a'];
      await changed;
      yield ['b'];
      await never();
    }
    const { who } = (await time.client(source())).service(names);
    expect(await time.settled(who())).toBe('a');
    change();
    await time.clock.run(10);
    expect(await time.settled(who())).toBe('b');
  });

  it('waits for a server that has not started yet', async () => {
    const time = new Scene();
    const { who } = (await time.client(['a'])).service(names);
    const call = who();
    await time.clock.run(1000);
    await serve(time, ['a']);
    expect(await time.settled(call)).toBe('a');
  });

  it('fails with `unreachable` and no effect when no server is reached in time', async () => {
    const time = new Scene();
    const { who } = (await time.client(['a'])).service(names);
    expect(await time.rejection(who())).toMatchObject({ code: 'unreachable', outcome: 'failed' });
  });

  it('still fails with `unreachable` when timers are late, as on a busy machine', async () => {
    const time = new Scene();
    const { clock } = time;
    const late: Clock = {
      now: () => clock.now(),
      wall: () => clock.wall(),
      after: (ms, callback) => clock.after(ms + 50, callback),
    };
    const { who } = (await time.client(['a'], { clock: late })).service(names);
    await expect(time.settled(who(undefined, { timeoutMs: 100 }))).rejects.toMatchObject({ code: 'unreachable' });
  });

  it('fails with `unreachable` or `timeout` whenever the deadline expires during server selection', async () => {
    const time = new Scene();
    const { clock } = time;
    let steps = 0;
    const running: Clock = {
      now: () => clock.now() + steps++,
      wall: () => clock.wall(),
      after: (ms, callback) => clock.after(ms, callback),
    };
    const { who } = (await time.client(['a', 'b', 'c'], { clock: running })).service(names);
    for (let timeoutMs = 1; timeoutMs <= 12; timeoutMs++) {
      const code = expect.stringMatching(/^(unreachable|timeout)$/) as unknown;
      await expect(time.settled(who(undefined, { timeoutMs }))).rejects.toMatchObject({ code });
    }
  });

  it("counts the wait for a server slot against the call's timeout", async () => {
    const time = new Scene();
    await serve(time, ['a'], 900);
    const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock: time.clock });
    const { who } = (await time.client(['a'], { balancer })).service(names);
    const start = time.clock.now();
    const calls = [who(undefined, { timeoutMs: 1000 }), who(undefined, { timeoutMs: 1000 })];
    calls[1]!.catch(() => {});
    expect(await time.settled(calls[0]!)).toBe('a');
    await expect(time.settled(calls[1]!)).rejects.toMatchObject({ code: 'timeout' });
    expect(time.clock.now() - start).toBeLessThan(1010);
  });

  it('tries another server immediately when one is unreachable', async () => {
    const time = new Scene();
    await serve(time, ['b']);
    const { who } = (await time.client(['a', 'b'], { balancer: new RoundRobin() })).service(names);
    const before = time.clock.now();
    for (let i = 0; i < 4; i++) expect(await time.settled(who())).toBe('b');
    expect(time.clock.now() - before).toBeLessThanOrEqual(40); // no backoff
  });

  it('retries after a lost connection only if the call is idempotent', async () => {
    const time = new Scene();
    const called: string[] = [];
    await serve(time, ['a', 'b'], 100, called);
    const client = (await time.client(['a', 'b'])).service(names);
    for (const [name, answered] of [
      ['look', true],
      ['who', false],
    ] as const) {
      called.length = 0;
      const call = client[name]().catch((error: unknown) => error);
      await time.clock.run(10);
      const [first] = called;
      time.network.disconnect('client', first!);
      const other = first === 'a' ? 'b' : 'a';
      const lost = { code: 'connection-lost', outcome: 'unknown' };
      expect(await time.settled(call)).toEqual(answered ? other : expect.objectContaining(lost));
      time.network.connect('client', first!);
    }
  });

  it('leaks no server slot for a call that cannot be sent', async () => {
    const time = new Scene();
    await serve(time, ['a']);
    const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock: time.clock });
    const { who } = (await time.client(['a'], { balancer })).service(names);
    const wrong = who(undefined, { metadata: { 'line\nbreak': '' } });
    expect(await time.rejection(wrong)).toMatchObject({ code: 'invalid-option' });
    expect(await time.settled(who())).toBe('a');
  });

  it('hedges idempotent calls', async () => {
    const time = new Scene();
    const called: string[] = [];
    await time.server('slow', implement(names, { who: never, look: never }));
    await serve(time, ['quick'], 0, called);
    const options = { hedgeMs: 20, balancer: new RoundRobin([], { random: () => 0 }) };
    const { look } = (await time.client(['slow', 'quick'], options)).service(names);
    expect(await time.settled(Promise.all([look(), look(), look()]))).toEqual(['quick', 'quick', 'quick']);
  });

  it("gives a hedged attempt only the call's remaining time", async () => {
    const time = new Scene();
    for (const id of ['a', 'b']) await time.server(id, implement(names, { who: never, look: never }));
    const { look } = (await time.client(['a', 'b'], { hedgeMs: 600 })).service(names);
    const begunAt = time.clock.now();
    expect(await time.rejection(look(undefined, { timeoutMs: 1000 }))).toMatchObject({ code: 'timeout' });
    expect(time.clock.now() - begunAt).toBeLessThan(1100);
  });

  it('stops retrying when its retry budget is exhausted', async () => {
    const time = new Scene();
    let calls = 0;
    const busy = (): never => {
      calls++;
      throw new RequestError('overloaded', 'try again');
    };
    await time.server('a', implement(names, { who: busy, look: busy }));
    const budget = new RetryBudget({ ratio: 0, minPerSecond: 0, now: () => time.clock.now() });
    const { who } = (await time.client(['a'], { budget })).service(names);
    expect(await time.rejection(who())).toMatchObject({ code: 'overloaded' });
    expect(calls).toBe(1);
  });

  it('does not multiply retries: three layers of three attempts make three calls, not 27', async () => {
    const time = new Scene();
    let calls = 0;
    const busy = (): never => {
      calls++;
      throw new RequestError('overloaded', 'try again');
    };
    await time.server('last', implement(names, { who: busy, look: busy }));
    let next = 'last';
    for (const id of ['middle', 'first']) {
      const further = (
        await time.client([next], { transport: time.transport(`client of ${next}`.replaceAll(' ', '-')) })
      ).service(names);
      const look = (_: void, context: CallContext): Promise<string> => further.look(undefined, { within: context });
      await time.server(id, implement(names, { who: look, look }));
      next = id;
    }
    const { look } = (await time.client(['first'])).service(names);
    expect(await time.rejection(look())).toMatchObject({ code: 'dependency-failed', outcome: 'unknown' });
    expect(calls).toBe(3);
  });
});

describe('a server that stops', () => {
  it('fails no call while another server is available', async () => {
    const time = new Scene();
    const called: string[] = [];
    const [a] = await serve(time, ['a', 'b'], 25, called);
    const { who } = (await time.client(['a', 'b'], { balancer: new RoundRobin() })).service(names);
    const calls: Promise<string>[] = [];
    let closed: Promise<void> | undefined;
    for (let i = 0; i < 100; i++) {
      calls.push(who()); // not idempotent, so a call with an unknown outcome would reject
      if (i === 50) closed = a!.close();
      await time.clock.run(1);
    }
    await time.settled(closed!);
    const answers = await time.settled(Promise.all(calls));
    expect(answers.filter((id) => id === 'a').length).toBeGreaterThan(20);
    expect(answers.slice(-40)).toEqual(Array(40).fill('b'));
    expect(called).toHaveLength(100);
  });

  it("does not fail a new client's first call", async () => {
    const time = new Scene();
    const transport = time.transport('a');
    const a = rpcServer({ services: [implement(names, { who: () => 'a', look: () => 'a' })], clock: time.clock });
    a.listen(transport);
    await serve(time, ['b']);
    const { who } = (await time.client(['a', 'b'], { balancer: new RoundRobin() })).service(names);
    const calls = Promise.all([who(), who()]);
    const closed = a.close().then(() => transport.close());
    expect((await time.settled(calls)).sort()).toEqual(['a', 'b']);
    await time.settled(closed);
  });

  it('does not fail the calls of a client that connects just as the shutdown finishes', async () => {
    const time = new Scene();
    const transport = time.transport('a');
    const slow = (): Promise<string> => sleepInBackground(time.clock, 500).then(() => 'a');
    const a = rpcServer({ services: [implement(names, { who: slow, look: slow })], clock: time.clock });
    a.listen(transport);
    await serve(time, ['b']);
    const early = await time.client(['a'], { transport: time.transport('early') });
    const last = early.service(names).who();
    await time.clock.run(1);
    void a.close().then(() => transport.close());
    await time.clock.run(499.5);
    const { who } = (await time.client(['a', 'b'], { balancer: new RoundRobin() })).service(names);
    expect(await time.settled(Promise.all([last, who(), who()]))).toEqual(['a', 'b', 'b']);
  });

  it('lets its last answer arrive before the transport closes', async () => {
    const time = new Scene();
    const transport = time.transport('a');
    const slow = (): Promise<string> => sleepInBackground(time.clock, 500).then(() => 'a');
    const a = rpcServer({ services: [implement(names, { who: slow, look: slow })], clock: time.clock });
    a.listen(transport);
    const last = (await time.client(['a'])).service(names).who();
    await time.clock.run(1);
    void a.close().then(() => transport.close());
    expect(await time.settled(last)).toBe('a');
  });

  it('aborts the signals of calls that outlast the close timeout', async () => {
    const time = new Scene();
    let signal!: AbortSignal;
    const who = (_: void, context: CallContext): Promise<never> => {
      signal = context.signal;
      return never();
    };
    const server = await time.server('a', implement(names, { who, look: who }));
    const client = (await time.client(['a'])).service(names);
    client.who(undefined, { timeoutMs: 60_000 }).catch(() => {});
    await time.clock.run(10);
    const closed = server.close({ timeoutMs: 100 });
    await time.clock.run(90);
    expect(signal.aborted).toBe(false);
    await time.settled(closed);
    expect(signal.aborted).toBe(true);
  });

  it('receives calls again after a restart if it is the only server', async () => {
    const time = new Scene();
    const [first] = await serve(time, ['a']);
    const transport = time.transport('client');
    const { who } = (await time.client(['a'], { transport })).service(names);
    expect(await time.settled(who())).toBe('a');
    await time.settled(first!.close());
    const call = who();
    await time.clock.run(100);
    expect(first!.status()).toEqual({ running: 0, state: 'closed' });
    await time.server('a', implement(names, { who: () => 'new', look: () => 'new' }));
    expect(await time.settled(call)).toBe('new');
  });
});

describe('a client without servers', () => {
  it.each([
    ['plain', {}],
    ['hedged', { hedgeMs: 10 }],
  ])('names the service in the `no-node` error of a %s call', async (_, options) => {
    const time = new Scene();
    const { look } = (await time.client([], options)).service(names);
    expect(await time.rejection(look())).toMatchObject({
      name: 'NoNodeError',
      code: 'no-node',
      nodes: 0,
      message: expect.stringMatching(/the service names has no servers.*registry\.endpoints/),
    });
  });
});

it('a client gives its transport the address of each server', async () => {
  const scene = new Scene();
  const transport = scene.transport('client');
  const setAddress = vi.spyOn(transport, 'setAddress').mockReturnValue();
  const balancer = new RoundRobin();
  const servers = { a: 'first', b: 'second', c: 'third' };
  await scene.client(servers, { transport, balancer });
  expect(setAddress.mock.calls).toEqual(Object.entries(servers));
  expect(balancer.nodes).toEqual(['a', 'b', 'c']);
});

it('a server that announced its shutdown is picked again after 15 seconds', () => {
  const { clock } = new Scene();
  const balancer = new RoundRobin();
  const servers = new RpcServerList(
    { servers: ['a', 'b', 'c'] },
    { check: (_, id) => id as string, replace() {} },
    balancer,
    clock,
  );
  const pickedAfter = (ms: number): Set<string> => {
    clock.advance(ms);
    return new Set([1, 2, 3].map(() => balancer.pick().node));
  };
  servers.avoid('a');
  clock.advance(10);
  servers.avoid('b');
  expect([14_989, 1, 10].map(pickedAfter)).toEqual([new Set('c'), new Set('ac'), new Set('abc')]);
});

const shop = defineService('shop', { ask: method({ input: type<null>(), output: type<unknown>() }) });

it('a second shutdown notice restarts the period in which a server is avoided', async () => {
  const scene = new Scene();
  for (const id of ['a', 'b']) await scene.server(id, implement(shop, { ask: () => id }));
  const client = await scene.client(['a', 'b'], { balancer: new RoundRobin([]) });
  for (let i = 0; i < 2; i++) {
    client.serverLeaves('a');
    await scene.clock.run(10_000);
  }
  const { ask } = client.service(shop);
  expect(await scene.settled(Promise.all([ask(null), ask(null)]))).toEqual(['b', 'b']);
});

/** A source that yields these lists and then stays open. An Error among the lists is thrown. */
function sourceOf(lists: readonly unknown[], skipInvalid = false): AsyncIterable<string[]> {
  async function* source(): AsyncGenerator<string[]> {
    for (const list of lists) {
      if (list instanceof Error) throw list;
      yield list as string[];
    }
    await new Promise(() => {});
  }
  return Object.assign(source(), { skipInvalid });
}

describe('a source of servers', () => {
  it.each([
    ['fails', [new Error('DNS is away')], /has no servers: DNS is away/, 1],
    ['lists only draining servers', [[{ node: 'server', weight: 0 }]], /all 1 servers .* are draining/, 0],
  ])("is named as the cause in a call's `no-node` error when the source %s", async (_, lists, message, reports) => {
    const [time, onError] = [new Scene(), vi.fn()];
    const { echo } = (await time.client(sourceOf(lists), { onError })).service(math);
    expect(await time.rejection(echo(1, { timeoutMs: 50 }))).toMatchObject({
      code: 'no-node',
      message: expect.stringMatching(message),
    });
    expect(onError).toHaveBeenCalledTimes(reports);
  });

  it('drops only the invalid node id from a list with `skipInvalid`', async () => {
    const [time, onError, balancer] = [new Scene(), vi.fn(), new RoundRobin()];
    await time.client(sourceOf([['old'], ['x'.repeat(500), 'server']], true), { onError, balancer });
    await time.until(() => onError.mock.calls.length > 0);
    expect(balancer.nodes).toEqual(['server']);
  });

  it('causes no warning for an empty registry, and no error when the client closes', async () => {
    const [time, warnings, onError] = [new Scene(), catchWarnings(), vi.fn()];
    await time.client(sourceOf([[]], true));
    await (await time.client(sourceOf([]), { onError })).close();
    await time.clock.run(10);
    expect([warnings, onError.mock.calls]).toEqual([[], []]);
  });
});

describe('ejection of failing RPC servers', () => {
  function setUp(servers: RpcServers) {
    const { clock } = new Scene();
    const balancer = new RoundRobin();
    const list = new RpcServerList({ servers }, { check: (_, id) => id as string, replace() {} }, balancer, clock);
    const fail = (ids: string, times: number): void => {
      for (const id of ids.repeat(times)) list.failed(id);
    };
    const inUse = (): string => [...new Set(balancer.nodes.map(() => balancer.pick().node))].sort().join('');
    return { clock, list, fail, inUse };
  }

  it.each([
    ['abc', 'bc'],
    ['abcd', 'cd'],
  ])('keeps at least half of the servers in use even if all of them fail (servers: %s)', (ids, remaining) => {
    const { fail, inUse } = setUp([...ids]);
    fail(ids, 5);
    expect(inUse()).toBe(remaining);
  });

  it('resets the failure count of only the server that succeeded', () => {
    const { list, fail, inUse } = setUp([...'abcde']);
    fail('ab', 4);
    list.succeeded('a');
    fail('ab', 1);
    expect(inUse()).toBe('acde');
  });

  it('is not extended by late failures of an ejected server', () => {
    const { clock, fail, inUse } = setUp([...'abcde']);
    fail('a', 5);
    clock.advance(10_000);
    fail('a', 1);
    clock.advance(5000);
    expect(inUse()).toBe('abcde');
  });

  it('forgets the failures of only those servers that leave the list', async () => {
    async function* source(): AsyncGenerator<string[]> {
      yield [...'abcde'];
      fail('ab', 4);
      yield [...'bcde'];
      yield [...'abcde'];
      await never();
    }
    const { clock, fail, inUse } = setUp(source());
    await clock.run(10);
    fail('ab', 1);
    expect(inUse()).toBe('acde');
  });
});

it('a client with a custom balancer ejects no failing server', () => {
  const balancer = new RoundRobin();
  const list = new RpcServerList(
    { servers: ['a', 'b'], balancer },
    { check: (_, id) => id as string, replace() {} },
    balancer,
    new Scene().clock,
  );
  for (let i = 0; i < 5; i++) list.failed('a');
  expect([balancer.pick().node, balancer.pick().node].sort()).toEqual(['a', 'b']);
});

it('failures that arrive after a client has closed start no ejection timer', () => {
  const { clock } = new Scene();
  const addresses = { check: (_: string, id: unknown) => id as string, replace() {} };
  const list = new RpcServerList({ servers: ['a', 'b'] }, addresses, new RoundRobin(), clock);
  const after = vi.spyOn(clock, 'after');
  list.close();
  for (let i = 0; i < 5; i++) list.failed('a');
  expect(after).not.toHaveBeenCalled();
});
