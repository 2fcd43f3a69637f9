import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/core/random.ts';
import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import { Election, NodeNumbers, Registry, Tasks } from '../../../../src/entries/coordination.ts';
import { StoreCluster } from '../embedded/store-cluster.ts';
import { Owners } from '../owners.ts';

const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

describe('processes that take node numbers', () => {
  it.each([
    ['simultaneously', 0, 0],
    ['within 100 ms over a slow network', 100, 20],
  ])('receive the lowest numbers, averaging under 12 requests, when they start %s', async (_, withinMs, delayMs) => {
    const [owners, random] = [new Owners(), seededRandom(1)];
    const pause = (ms: number): Promise<void> => sleepInBackground(owners.clock, random() * ms);
    let requests = 0;
    const take = async (): Promise<number> => {
      await pause(withinMs);
      const store = owners.openIntercepted((call) => (requests++, pause(delayMs).then(call)));
      return (await new NodeNumbers(store, 'shop').take()).number;
    };
    const numbers = await owners.settled(Promise.all(upTo(100).map(take)));
    expect(numbers.sort((a, b) => a - b)).toEqual(upTo(100));
    expect(requests).toBeLessThan(100 * 12);
    await owners.run(100);
    expect((await owners.open().list('')).entries).toHaveLength(100);
  });

  it('are not blocked by a queue entry that a dead process left behind', async () => {
    const owners = new Owners();
    await owners.open().put('numbers/shop/wait-dead.', 'dead');
    const taking = upTo(5).map(() => new NodeNumbers(owners.open(), 'shop', { count: 3 }).take());
    const results = await owners.settled(Promise.allSettled(taking));
    const told = results.map((one) => (one.status === 'fulfilled' ? one.value.number : (one.reason as Error).name));
    expect(told.sort()).toEqual([0, 1, 2, 'OverloadedError', 'OverloadedError']);
  });
});

describe('instances that register concurrently', () => {
  async function listsUntil(count: number, lists: AsyncIterable<readonly unknown[]>): Promise<number> {
    let read = 0;
    for await (const list of lists) if ((read++, list.length === count)) break;
    return read;
  }

  it.each(['watch', 'endpoints'] as const)('are coalesced into a few updates by `%s`', async (call) => {
    const owners = new Owners();
    const registry = new Registry(owners.open());
    const reading = listsUntil(200, registry[call]('api'));
    await owners.clock.run(1);
    await Promise.all(upTo(200).map((at) => registry.register('api', { address: `a:${at}` })));
    expect(await reading).toBeLessThan(5);
  });

  it('are coalesced into one update for an embedded store client', async () => {
    const cluster = await StoreCluster.start();
    const { store } = cluster.client();
    const lists = new Registry(store).watch('api');
    await cluster.settled(lists.next());
    await cluster.settled(Promise.all(upTo(50).map((at) => store.put(`services/api/${at}`, `{"address":"a:${at}"}`))));
    expect(await cluster.settled(listsUntil(50, lists))).toBe(1);
  });

  it('are not parsed again for each update', async () => {
    const registry = new Registry(new Owners().open());
    await registry.register('api', { address: 'a:1' });
    const lists = registry.watch('api');
    const [before] = (await lists.next()).value as unknown[];
    await registry.register('api', { address: 'b:1' });
    expect(((await lists.next()).value as unknown[])[0]).toBe(before);
  });

  it('are dropped from `endpoints()` immediately if they drain and then deregister', async () => {
    const owners = new Owners();
    const store = owners.open();
    const put = (isDraining: boolean): unknown =>
      store.put('services/api/a', JSON.stringify({ address: 'a:1', isDraining }));
    await put(false);
    const lists = new Registry(store).endpoints('api');
    await lists.next();
    const remove = (): unknown => store.delete('services/api/a');
    await Promise.all([remove(), put(false), put(true), remove()]);
    await owners.clock.run(1);
    expect((await lists.next()).value).toEqual([]);
  });
});

it('an observer of an election reads each candidate about once', async () => {
  const owners = new Owners();
  const candidates = upTo(30).map((at) => new Election(owners.open(), 'job', { owner: `${at}` }));
  for (const candidate of candidates) void candidate.campaign();
  await owners.run(10);
  const engine = owners.client();
  let read = 0;
  const store = owners.open({
    async list(prefix) {
      const listing = await engine.list(prefix);
      read += listing.entries.length;
      return listing;
    },
  });
  const leaders = new Election(store, 'job').observe();
  for (const [at, candidate] of candidates.entries()) {
    expect((await owners.settled(leaders.next())).value?.owner).toBe(`${at}`);
    await candidate.resign();
  }
  expect(read).toBeLessThan(3 * 30);
});

it('a burst of adds respects `maxTasks` when writes are slower than reads', async () => {
  const owners = new Owners();
  const engine = owners.client();
  const store = owners.open({ put: (...args) => sleepInBackground(owners.clock, 10).then(() => engine.put(...args)) });
  const tasks = new Tasks(store, 'jobs', { maxTasks: 120 });
  const results = await owners.settled(Promise.allSettled(upTo(300).map((at) => tasks.add(`${at}`, at))));
  expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(120);
});
