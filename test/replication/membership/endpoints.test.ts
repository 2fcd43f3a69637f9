import { once } from 'node:events';
import { expect, it } from 'vitest';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import { followEndpoints, HealthGate } from '../../../src/entries/balancer/layers.ts';
import { RendezvousHash } from '../../../src/entries/hashing.ts';
import { allOf } from '../../../src/entries/health.ts';
import { balancedFetch } from '../../../src/entries/http.ts';
import { memberEndpoints, memberHealth } from '../../../src/entries/membership.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { groupOf, member } from './members.ts';

it('`followEndpoints` removes a member from a hash ring when the member leaves the group', async () => {
  const [a, b, c] = await groupOf('a', 'b', 'c');
  const ring = new RendezvousHash();
  const stop = new AbortController();
  const lists: string[][] = [];
  const following = followEndpoints(ring, memberEndpoints(a!), {
    signal: stop.signal,
    onEndpoints(endpoints) {
      lists.push(endpoints.map(({ node }) => node));
      if (lists.length === 1) void b!.leave();
      else queueMicrotask(() => stop.abort());
    },
  });
  await expect(following).rejects.toThrow('aborted');
  expect(lists).toEqual([['a', 'b', 'c'], ['a', 'c']]); // prettier-ignore
  expect([...ring.nodes].sort()).toEqual(['a', 'c']);
  expect(c!.member('b')?.state).toBeDefined();
});

it('`memberEndpoints` builds endpoints from member metadata with `toEndpoint`', async () => {
  const [a, b] = await groupOf('a', 'b');
  b!.setMetadata({ http: '10.0.0.2:80', zone: 'x' });
  const endpoints = memberEndpoints(a!, {
    toEndpoint: ({ metadata }) => (metadata['http'] ? { node: metadata['http'], zone: metadata['zone']! } : null),
  });
  for await (const list of endpoints) {
    if (list.length === 0) continue;
    expect(list).toEqual([{ node: '10.0.0.2:80', zone: 'x' }]);
    break;
  }
  expect(await endpoints.next()).toEqual({ done: true, value: undefined });
});

it("`memberEndpoints` yields a new list when the local member's metadata changes", async () => {
  const [a] = await groupOf('a', 'b');
  const endpoints = memberEndpoints(a!, { toEndpoint: ({ metadata }) => metadata['http'] ?? null });
  expect((await endpoints.next()).value).toEqual([]);
  const next = endpoints.next();
  a!.setMetadata({ http: '10.0.0.1:80' });
  expect((await next).value).toEqual([{ node: '10.0.0.1:80' }]);
});

it('`memberHealth` reports a member as unhealthy when it leaves', async () => {
  const [a, b] = await groupOf('a', 'b');
  const health = memberHealth(a!);
  expect(health.isHealthy('b')).toBe(true);
  const told = new Promise((resolve) => health.subscribe((...change) => resolve(change)));
  await b!.leave();
  expect(await told).toEqual(['b', false]);
});

it("one member's invalid endpoint does not hide the other endpoints", async () => {
  const [a] = await groupOf('a', 'b');
  const ring = new RendezvousHash();
  const source = memberEndpoints(a!, { toEndpoint: ({ name }) => (name === 'a' ? '' : name) });
  await new Promise((onError) => void followEndpoints(ring, source, { onError }));
  expect([...ring.nodes]).toEqual(['b']);
});

it('`memberEndpoints` ends when the membership closes', async () => {
  const [a] = await groupOf('a');
  const endpoints = memberEndpoints(a!);
  await endpoints.next();
  const next = endpoints.next();
  await a!.close();
  expect([(await next).done, (await memberEndpoints(a!).next()).done]).toEqual([true, true]);
});

it.each([undefined, false])('a member whose endpoint is %s is left out', async (none) => {
  const [a] = await groupOf('a', 'b', 'c');
  const endpoints = memberEndpoints(a!, { toEndpoint: ({ name }) => (name === 'b' ? name : (none as never)) });
  expect((await endpoints.next()).value).toEqual([{ node: 'b' }]);
});

it('`memberHealth` reports a server that failed before the join, or was forgotten, until it is back', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const options = { clock, gossipIntervalMs: 200, forgetAfterMs: 100_000 };
  const transport = network.transport('b');
  const [a, b] = [member(network, 'a', options), member(network, 'unused', { ...options, transport })];
  await Promise.all([b.join(['a']), clock.run(2000)]);
  await b.close();
  await clock.run(60_000);

  const late = member(network, 'late', options);
  const changes: unknown[] = [];
  memberHealth(late).subscribe((...change) => void (change[0] === 'b' && changes.push(change[1])));
  await Promise.all([late.join(['a']), clock.run(2000)]);
  expect([memberHealth(late).isHealthy('b'), late.member('b')]).toEqual([false, undefined]);

  await clock.run(100_000);
  expect(a.member('b')).toBeUndefined();
  const verdicts = (name: string): boolean[] => [a, late].map((one) => memberHealth(one).isHealthy(name));
  expect([verdicts('b'), verdicts('stranger')]).toEqual([
    [false, false],
    [false, false],
  ]);

  const back = member(network, 'unused-2', { ...options, transport });
  await Promise.all([back.join(['a']), clock.run(5000)]);
  expect([verdicts('b'), changes]).toEqual([[true, true], [true]]);
});

it('`memberEndpoints` leaves no listener on the membership when it is closed', async () => {
  const a = member(new MemoryNetwork(), 'a');
  await memberEndpoints(a).close();
  expect(a.listenerCount('joined')).toBe(0);
});

it('`memberHealth` never reports a live member as down while it learns of that member', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const [, b] = ['a', 'b'].map((name) => member(network, name, { clock }));
  const down: string[] = [];
  memberHealth(b!).subscribe((name, isHealthy) => void (isHealthy || down.push(name)));
  await Promise.all([b!.join(['a']), clock.run(100)]);
  expect(down).toEqual([]);
});

it('a health gate of `balancedFetch` starts with a departed member as down', async () => {
  const [a, b] = await groupOf('a:80', 'b:80');
  await Promise.all([once(a!, 'left'), b!.leave()]);
  const balancer = new HealthGate(new RoundRobin(), { source: memberHealth(a!) });
  await using api = balancedFetch({ servers: ['a:80', 'b:80'], balancer });
  expect(api.status()).toMatchObject([{ state: 'up' }, { state: 'down' }]);
});

it.each([
  ['`host:port`', ['b:80', 'c:80'], ['b:80', 'c:80']],
  ['a record', ['b', 'c'], { b: '10.0.0.2:80', c: '10.0.0.3:80' }],
])('a health gate uses a server only once its member has been seen: servers as %s', async (_, [up], servers) => {
  const network = new MemoryNetwork();
  const gateway = member(network, 'gateway');
  const source = allOf(memberHealth(gateway));
  await using api = balancedFetch({ servers, balancer: new HealthGate(new RoundRobin(), { source }) });
  expect(api.status()).toMatchObject([{ state: 'down' }, { state: 'down' }]);
  member(network, up!);
  await gateway.join([up!]);
  expect(api.status()).toMatchObject([{ state: 'up' }, { state: 'down' }]);
});

it('a health gate uses a server again when its address passes from a missing member to a live one', async () => {
  const [a] = await groupOf('a', 'b');
  const balancer = new HealthGate(new RoundRobin(), { source: memberHealth(a!) });
  await using api = balancedFetch({ servers: { gone: '10.0.0.2:80' }, balancer });
  api.setServers({ b: '10.0.0.2:80' });
  expect(api.status()).toMatchObject([{ state: 'up' }]);
});
