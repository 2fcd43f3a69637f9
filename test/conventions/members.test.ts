import { describe, expect, it } from 'vitest';
import type { DnsEndpoints } from '../../src/entries/health/node.ts';
import { consumers, fixedConsumers } from './members/consumers.ts';
import { A, B, C, Scene, type Consumer } from './members/scene.ts';
import { sources } from './members/sources.ts';

/** Advances the clock until all parts use exactly these members. */
async function expectMembers(scene: Scene, parts: readonly Consumer[], names: readonly string[]): Promise<void> {
  const lists = () => parts.map((part) => [...new Set(part.names())].sort());
  await scene.runUntil(() => lists().every((list) => list.join() === names.join()));
  expect(lists()).toEqual(parts.map(() => names));
}

describe.each(Object.entries(sources))('the source of %s', (_, openSource) => {
  it.each(Object.entries(consumers))('gives every list to each of several consumers: %s', async (_, open) => {
    const scene = new Scene();
    const { source, add, remove } = await openSource(scene);
    const [first, second] = [scene.own(await open(source, scene)), scene.own(await open(source, scene))];
    await expectMembers(scene, [first, second], [A, B]);
    await scene.runUntil(() => source.isKnown);
    expect(source.isKnown).toBe(true);
    await scene.settle(add());
    await expectMembers(scene, [first, second], [A, B, C]);

    const late = scene.own(await open(source, scene));
    await expectMembers(scene, [late], [A, B, C]);
    await scene.settle(first.close());
    await scene.settle(remove());
    await expectMembers(scene, [second, late], [A, B]);
  });

  it('gives every list to two loops, and keeps running for one when the other breaks', async () => {
    const scene = new Scene();
    const { source, add } = await openSource(scene);
    const readUntil = async (count: number): Promise<number> => {
      for await (const list of source) if (list.length === count) return count;
      return -1;
    };
    const [two, three] = [readUntil(2), readUntil(3)];
    expect(await scene.settle(two)).toBe(2);
    await scene.settle(add());
    expect(await scene.settle(three)).toBe(3);
    expect(await source.next()).toEqual({ done: true, value: undefined });
  });

  it.each(['close', 'return'] as const)('ends for all consumers at `%s`, and they keep their list', async (method) => {
    const scene = new Scene();
    const { source, add } = await openSource(scene);
    const parts = [await consumers['balancedFetch']!(source, scene), await consumers['FleetCache']!(source, scene)];
    await expectMembers(scene, parts.map(scene.own, scene), [A, B]);
    await source[method]!();
    await scene.settle(add());
    await scene.run(5000);
    await expectMembers(scene, parts, [A, B]);
  });

  it("continues in a loop over an iterator where its `next` has stopped, and ends at that loop's `break`", async () => {
    const scene = new Scene();
    const { source, add } = await openSource(scene);
    await scene.run(2000);
    const iterator = source[Symbol.asyncIterator]();
    await scene.settle(iterator.next());
    const change = (async () => {
      for await (const list of iterator) return list.length;
      return -1;
    })();
    await scene.settle(add());
    expect(await scene.settle(change)).toBe(3);
    expect((await source.next()).done).toBe(true);
  });

  it('gives its current list to a consumer after the program has read that list with `next`', async () => {
    const scene = new Scene();
    const { source } = await openSource(scene);
    await scene.run(2000);
    await scene.settle(source.next());
    await expectMembers(scene, [scene.own(await consumers['balancedFetch']!(source, scene))], [A, B]);
  });
});

describe.each(Object.entries({ ...consumers, ...fixedConsumers }))('%s', (name, open) => {
  it.each([
    ['an array', [A, B]],
    ['a set', new Set([A, B])],
    ['a record of addresses', { [A]: A, [B]: B }],
  ])('takes %s', async (_, members) => {
    const scene = new Scene();
    await expectMembers(scene, [scene.own(await open(members, scene))], [A, B]);
  });

  const usesTransport = !/^(followEndpoints|balancedFetch|reverseProxy|tcpProxy|grpcClient|majority)/.test(name);
  if (!usesTransport) return;

  const list = async function* () {
    yield [A, B, C];
  };
  const hasListOfIds = /^(rpcClient|CausalBroadcast|openClient|LeaderRoute)$/.test(name);
  if (hasListOfIds)
    it('does not dial a name from a list, since it may only look like an address', async () => {
      const scene = new Scene();
      const transport = scene.transport(A);
      scene.consumerTransport = () => transport;
      scene.own(await open([A, 'worker:1'], scene));
      expect(transport.status().peers).toEqual([]);
    });
  const forms: [string, () => unknown][] = hasListOfIds ? [] : [['a list', () => [A, B, C]]];
  if (name in consumers) forms.push(['a source', list]);
  it.each(forms)(
    'dials a name from %s that is an address, and keeps an address that the transport has',
    async (_, members) => {
      const scene = new Scene();
      const transport = scene.transport(A, A, { [B]: 'http://b.example' });
      scene.consumerTransport = () => transport;
      await expectMembers(scene, [scene.own(await open(members() as never, scene))], [A, B, C]);
      const addresses = Object.fromEntries(transport.status().peers.map(({ id, address }) => [id, address]));
      expect(addresses).toEqual({ [B]: 'http://b.example', [C]: C });
    },
  );

  it('does not dial a name that is no address', async () => {
    const scene = new Scene();
    const transport = scene.transport(A);
    scene.consumerTransport = () => transport;
    scene.own(await open([A, 'b', 'worker:1a'], scene));
    expect(transport.status().peers).toEqual([]);
  });

  it('dials the addresses in a record', async () => {
    const scene = new Scene();
    const transport = scene.transport(A);
    scene.consumerTransport = () => transport;
    scene.own(await open({ [A]: 'http://a.example', b: 'http://b.example' }, scene));
    expect(transport.status().peers).toMatchObject([{ id: 'b', address: 'http://b.example' }]);
  });
});

it.each(Object.entries(consumers))('%s reports a source that ended with its last consumer', async (_, open) => {
  const scene = new Scene();
  const { source } = await sources['dnsEndpoints']!(scene);
  await scene.settle((await open(source, scene)).close());
  await scene.run(100);
  scene.own(await open(source, scene));
  await scene.run(100);
  expect(scene.reports).toMatchObject([{ code: 'endpoints-refused', message: expect.stringContaining('new source') }]);
});

it('the iterator of a DNS source has the methods of the source', async () => {
  const scene = new Scene();
  const source = (await sources['dnsEndpoints']!(scene)).source as DnsEndpoints;
  const iterator = source[Symbol.asyncIterator]();
  iterator.refresh();
  await scene.run(10);
  expect(iterator.isKnown).toBe(true);
  await iterator.close();
  expect((await source.next()).done).toBe(true);
});

it.each(Object.entries(fixedConsumers))('%s refuses a source, and names the forms that it takes', async (_, open) => {
  const scene = new Scene();
  const { source } = await sources['dnsEndpoints']!(scene);
  const use = async () => (await open(scene.own(source) as never, scene)).names();
  await expect(use()).rejects.toThrow(/a list of ids, or a record of addresses.*not a source/);
});
