import { expect, it, vi } from 'vitest';
import { FleetCache } from 'quorate/cache/fleet';
import { CausalBroadcast } from 'quorate/clock/broadcast';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';

function setUp() {
  const [clock, network] = [new VirtualClock(0, 1.8e12), new MemoryNetwork()];
  const optionsOf = (id: string) => ({ transport: network.transport(id), clock, onError: () => {} });
  async function* listsEvery(ms: number, ...lists: string[][]): AsyncGenerator<string[]> {
    for (const list of lists) {
      await new Promise<void>((resolve) => clock.after(ms, resolve));
      yield list;
    }
  }
  return { clock, network, optionsOf, listsEvery };
}

it('a fleet cache deletes its local value immediately, even before the first member list arrives', async () => {
  const { clock, optionsOf, listsEvery } = setUp();
  let version = 0;
  const cache = new FleetCache({
    ttlMs: Infinity,
    ...optionsOf('a'),
    members: listsEvery(1000, ['a']),
    load: () => ++version,
  });
  await cache.fetch('key');
  const [, value] = await Promise.all([cache.delete('key'), cache.fetch('key'), clock.run(2000)]);
  expect(value).toBe(2);
});

it('an outage of discovery delays only the first delete of a fleet cache', async () => {
  const { clock, optionsOf, listsEvery } = setUp();
  const cache = new FleetCache({
    ttlMs: Infinity,
    ...optionsOf('a'),
    members: listsEvery(60_000, ['a']),
    load: () => 1,
  });
  const timeOfDelete = (): Promise<number> => cache.delete('key').then(() => clock.now());
  const [endedAt] = await Promise.all([timeOfDelete().then(timeOfDelete), clock.run(5000)]);
  expect(endedAt).toBeLessThan(3000);
});

it('a closing fleet cache retries a failed delete', async () => {
  const { clock, network, optionsOf } = setUp();
  const open = (id: string) =>
    new FleetCache({ ttlMs: Infinity, ...optionsOf(id), members: ['a'], load: () => 1, ownerTimeoutMs: 100 });
  const [owner, job] = [open('a'), open('b')];
  await owner.fetch('key');
  network.disconnect('a', 'b');
  clock.after(500, () => network.connect('a', 'b'));
  await Promise.all([job.delete('key').then(() => job.close()), clock.run(4000)]);
  expect(owner.status().own.entries).toBe(0);
});

it('a closed fleet cache stops following its source', async () => {
  const { clock, optionsOf, listsEvery } = setUp();
  const cache = new FleetCache({ ttlMs: Infinity, ...optionsOf('a'), members: listsEvery(1000, ['b']), load: () => 1 });
  await cache.close();
  await clock.run(2000);
  expect(cache.status().members).toEqual([]);
});

it('a broadcast dials the addresses that its source yields', async () => {
  const { clock, optionsOf, listsEvery } = setUp();
  const options = optionsOf('a');
  const setAddress = vi.spyOn(options.transport, 'setAddress');
  const chat = new CausalBroadcast({ ...options, members: listsEvery(1, ['b:4100']) });
  await clock.run(10);
  expect(setAddress).toHaveBeenCalledWith('b:4100', 'b:4100');
  await chat.close();
});

it('a broadcast keeps its members when a later list is empty', async () => {
  const { clock, optionsOf, listsEvery } = setUp();
  const got: unknown[] = [];
  const a = new CausalBroadcast({ ...optionsOf('a'), members: listsEvery(1000, ['b'], []) });
  new CausalBroadcast({ ...optionsOf('b'), members: ['a'] }).on('value', (value) => void got.push(value));
  await clock.run(3000);
  a.send('hello');
  await clock.run(1000);
  expect(got).toEqual(['hello']);
});

it('a broadcast reports a listed name that is no node id, and leaves it out', async () => {
  const { clock, optionsOf, listsEvery } = setUp();
  const onError = vi.fn();
  const chat = new CausalBroadcast({ ...optionsOf('a'), onError, members: listsEvery(1, ['b', 'constructor']) });
  await clock.run(10);
  expect(chat.status().peers).toEqual(['b']);
  expect(onError.mock.calls).toMatchObject([[{ code: 'invalid-option' }]]);
});

it('an empty first list tells a broadcast that it is alone, and only a later one is reported', async () => {
  const { clock, optionsOf, listsEvery } = setUp();
  const onError = vi.fn();
  const chat = new CausalBroadcast({ ...optionsOf('a'), onError, members: listsEvery(1000, [], ['b'], []) });
  await clock.run(1500);
  expect([chat.status(), onError.mock.calls]).toMatchObject([{ isKnown: true, peers: [] }, []]);
  await clock.run(20_000);
  expect([chat.status(), onError.mock.calls]).toMatchObject([{ peers: ['b'] }, [[{ code: 'endpoints-refused' }]]]);
});

it('a broadcast keeps its values for as long as its source has yielded nothing', async () => {
  const { clock, optionsOf, listsEvery } = setUp();
  const onValue = vi.fn();
  const a = new CausalBroadcast({ ...optionsOf('a'), members: listsEvery(20_000, ['b']) });
  new CausalBroadcast({ ...optionsOf('b'), members: ['a'] }).on('value', onValue);
  a.send('hello');
  await clock.run(21_000);
  expect(onValue.mock.calls).toEqual([['hello', 'a']]);
});

it('a broadcast runs on a transport that has only an id and channels', async () => {
  const { clock, network } = setUp();
  const full = network.transport('a');
  const transport = { id: 'a', channel: (name: string) => full.channel(name) };
  await using chat = new CausalBroadcast({ transport, clock, members: ['a', 'b'] });
  expect(chat.status().peers).toEqual(['b']);
});
