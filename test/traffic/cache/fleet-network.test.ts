import { expect, it, onTestFinished, vi } from 'vitest';
import { FleetCache, type FleetCacheOptions } from 'quorate/cache/fleet';
import { openRequests } from 'quorate/host';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { INITIAL, World } from '../../e2e/lifecycle/deployment.ts';
import { networkOf } from '../../e2e/lifecycle/network.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { Scene } from '../rpc/scene.ts';
import { keyOwnedBy } from './fleet-fixtures.ts';

const key = keyOwnedBy('b');

/** Three members on a network that encodes messages, needs addresses, and loses packets silently. */
async function setUp(loadMs = 0, options: Partial<FleetCacheOptions<unknown>> = {}) {
  const world = new World(1);
  const [{ clock }, connect] = [world, networkOf(world)];
  const source = { value: 'old' as unknown, loads: 0 };
  const load = () => (source.loads++, new Promise((resolve) => clock.after(loadMs, () => resolve(source.value))));
  const members = Object.fromEntries(INITIAL.map(({ id, address }) => [id, address]));
  const caches = INITIAL.map((instance) => {
    const transport = connect(instance);
    onTestFinished(() => transport.close());
    return new FleetCache({ ttlMs: Infinity, transport, members, load, clock, onError() {}, ...options });
  });
  const fetchAll = () => world.settle(Promise.all(caches.map((cache) => cache.fetch(key))));
  async function timeOf(call: Promise<unknown>): Promise<number> {
    const start = clock.now();
    return world.settle(call.then(() => clock.now() - start));
  }
  await world.pass(100);
  return { world, source, a: caches[0]!, fetchAll, timeOf };
}

it.each([
  [{}, 1],
  [{ ownerTimeoutMs: 2000 }, 3],
])('with the FleetCache options %o, a slow load runs on %i members', async (options, loads) => {
  const { fetchAll, source } = await setUp(20_000, options);
  expect([await fetchAll(), source.loads]).toEqual([['old', 'old', 'old'], loads]);
});

it("FleetCache stops waiting for a key's owner that goes silent during a load", async () => {
  const { world, a, timeOf } = await setUp(10_000);
  world.clock.after(3500, () => world.isolated.add('b'));
  expect(await timeOf(a.fetch(key))).toBeLessThan(3500 + 2000 + 10_000);
});

it("FleetCache resends a lost request if the key's owner is still alive", async () => {
  const { world, a, timeOf } = await setUp();
  world.isolated.add('b');
  world.clock.after(500, () => world.isolated.clear());
  expect(await timeOf(a.fetch(key))).toBeLessThan(2000);
});

it.each([new Date(5), { rows: [{ at: new Date(1) }, { at: new Date(NaN) }], bytes: Uint8Array.of(1), text: '1' }])(
  'FleetCache preserves Date values when sharing %o between members',
  async (value) => {
    const { fetchAll, source } = await setUp();
    source.value = value;
    expect([await fetchAll(), source.loads]).toEqual([[value, value, value], 1]);
  },
);

it('FleetCache returns a Buffer as a Buffer on every member', async () => {
  const { fetchAll, source } = await setUp();
  source.value = { image: Buffer.from('a'), bytes: Uint8Array.of(1) };
  expect(await fetchAll()).toStrictEqual(Array(3).fill(source.value));
});

it('FleetCache reports a value that it cannot share as `not-encodable`', async () => {
  const codes = new Set<unknown>();
  const { fetchAll, source } = await setUp(0, { onError: (error) => codes.add((error as { code: string }).code) });
  source.value = 1n;
  expect([await fetchAll(), [...codes]]).toEqual([[1n, 1n, 1n], ['not-encodable']]);
});

it('delete() waits the full timeout for an unresponsive member only once per outage', async () => {
  const { world, a, timeOf } = await setUp();
  for (let outage = 0; outage < 2; outage++) {
    world.isolated.add('b');
    expect(await timeOf(a.delete(key))).toBeGreaterThan(1999);
    expect(await timeOf(a.delete(key))).toBeLessThan(100);
    world.isolated.clear();
    await world.pass(5000);
  }
});

it.each([false, true])('clear() reaches all members (owner temporarily unreachable: %s)', async (isAway) => {
  const { world, a, source, fetchAll } = await setUp();
  await fetchAll();
  source.value = 'new';
  if (isAway) world.isolated.add('b');
  await world.settle(a.clear());
  world.isolated.clear();
  if (isAway) await world.pass(3000);
  expect(await fetchAll()).toEqual(['new', 'new', 'new']);
});

it("FleetCache does not warn when a key's owner has two separate brief outages", async () => {
  const warnings = catchWarnings();
  const scene = new Scene();
  const options = { members: ['a', 'b'], load: () => 'value', clock: scene.clock };
  await using a = new FleetCache({ ttlMs: Infinity, ...options, transport: scene.transport('a') });
  const keys = (round: number): string[] => Array.from({ length: 10 }, (_, i) => `${round} ${i}`);
  const fetchAll = (round: number): Promise<unknown> =>
    scene.settled(Promise.all(keys(round).map((key) => a.fetch(key))));
  await fetchAll(1);
  const transport = scene.transport('b');
  await using b = new FleetCache({ ttlMs: Infinity, ...options, transport });
  await scene.clock.run(20_000);
  await fetchAll(2);
  expect(b.status().own.loads).toBeGreaterThan(0);
  await transport.close();
  await fetchAll(3);
  expect(warnings).toEqual([]);
});

it('FleetCache waits for a slow owner beyond 30 seconds if `loadTimeoutMs` allows it', async () => {
  const { fetchAll, source } = await setUp(40_000, { loadTimeoutMs: 100_000 });
  expect([await fetchAll(), source.loads]).toEqual([['old', 'old', 'old'], 1]);
});

it('clear() removes a value that a member copied before the owner was cleared', async () => {
  const scene = new Scene();
  const options = { members: ['a', 'b'], load: () => 'local', clock: scene.clock };
  await using a = new FleetCache({ ttlMs: Infinity, ...options, transport: scene.transport('a') });
  let value = 'old';
  const handler = async (body: unknown): Promise<unknown> => {
    if ((body as { type: string }).type === 'fetch') return { value };
    await sleepInBackground(scene.clock, 20);
    value = 'new';
    return null;
  };
  const owner = openRequests(scene.transport('b').channel('cache'), { handler, clock: scene.clock });
  onTestFinished(() => owner.close());
  await scene.clock.run(10);
  const [, during] = await scene.settled(Promise.all([a.clear(), a.fetch(key)]));
  expect([during, await scene.settled(a.fetch(key))]).toEqual(['old', 'new']);
});

/** A cache on an ordered network, whose peer answers pings and never answers fetches. */
async function withHangingOwner() {
  const scene = new Scene();
  const cache = new FleetCache({
    ttlMs: Infinity,
    members: ['a', 'b'],
    load: () => 'local',
    clock: scene.clock,
    transport: scene.transport('a'),
    onError() {},
  });
  const [fetches, ping] = [[] as AbortSignal[], vi.fn((): unknown => null)];
  const owner = openRequests(scene.transport('b').channel('cache'), {
    clock: scene.clock,
    handler: (body, { signal }) =>
      (body as { type: string }).type === 'fetch' ? new Promise(() => void fetches.push(signal)) : ping(),
  });
  onTestFinished(async () => void (await Promise.all([cache.close(), owner.close()])));
  await scene.clock.run(10);
  return { scene, cache, fetches, ping };
}

it('FleetCache pings a slow owner on an ordered channel without repeating the fetch', async () => {
  const { scene, cache, fetches, ping } = await withHangingOwner();
  cache.fetch(key).catch(() => {});
  await scene.clock.run(3500);
  expect([fetches.length, ping.mock.calls.length]).toEqual([1, 3]);
});

it('FleetCache cancels its request to an owner that stops answering pings', async () => {
  const { scene, cache, fetches, ping } = await withHangingOwner();
  ping.mockReturnValue(new Promise(() => {}));
  const [value] = await Promise.all([cache.fetch(key), scene.clock.run(3000)]);
  expect([value, fetches[0]!.aborted]).toEqual(['local', true]);
});

it('FleetCache cancels its request to the owner when the only caller aborts', async () => {
  const { scene, cache, fetches, ping } = await withHangingOwner();
  const caller = new AbortController();
  scene.clock.after(100, () => caller.abort());
  await scene.rejection(cache.fetch(key, { signal: caller.signal }));
  await scene.clock.run(3000);
  expect([fetches[0]!.aborted, ping.mock.calls.length]).toEqual([true, 0]);
});

it('FleetCache uses an id as an address only if it looks like one and the transport has none', () => {
  const scene = new Scene();
  const transport = scene.transport('a');
  const setAddress = vi.spyOn(transport, 'setAddress').mockReturnValue();
  vi.spyOn(transport, 'status').mockReturnValue({ peers: [{ id: 'known:1', address: 'proxy:1' }] } as never);
  const cache = new FleetCache({
    ttlMs: Infinity,
    transport,
    members: ['a', 'b', 'known:1', 'new:1'],
    load: () => 1,
    clock: scene.clock,
  });
  onTestFinished(() => cache.close());
  expect(setAddress.mock.calls).toEqual([['new:1', 'new:1']]);
});
