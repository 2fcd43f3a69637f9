import { expect, it } from 'vitest';
import { FleetCache } from 'quorate/cache/fleet';
import { CausalBroadcast } from 'quorate/clock/broadcast';
import { set } from 'quorate/merge';
import { openMergeReplica } from 'quorate/merge/replica';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';

const shape = { tags: set<string>() };

function setUp() {
  const [clock, network] = [new VirtualClock(0, 1.8e12), new MemoryNetwork()];
  const errors: unknown[] = [];
  const optionsOf = (id: string) => ({
    transport: network.transport(id),
    clock,
    onError: (error: unknown) => void errors.push(error),
  });
  async function* listAfter(ms: number, ids: string): AsyncGenerator<string[]> {
    await new Promise<void>((resolve) => clock.after(ms, resolve));
    yield [...ids];
  }
  const settle = async <T>(promise: Promise<T>) => (await Promise.all([promise, clock.run(6000)]))[0];
  const join = (id: string, members: string | AsyncIterable<string[]>) => {
    const got: unknown[] = [];
    const node = new CausalBroadcast({
      ...optionsOf(id),
      members: typeof members === 'string' ? [...members] : members,
    });
    return Object.assign(
      node.on('value', (value) => void got.push(value)),
      { got },
    );
  };
  return { clock, network, errors, optionsOf, listAfter, settle, join };
}

it.each(['a', ''])(
  'a replica becomes ready after its first member list ("%s"), with the data of the listed members',
  async (ids) => {
    const { optionsOf, listAfter, settle, errors } = setUp();
    (await openMergeReplica({ ...optionsOf('a'), shape, members: {} })).data.tags.add('x');
    const b = await openMergeReplica({ ...optionsOf('b'), shape, members: listAfter(1000, ids) });
    expect([await settle(b.ready().then(() => b.data.tags.has('x'))), errors]).toEqual([ids === 'a', []]);
  },
);

it.each([500, 2500, 60_000])(
  'a short-lived process whose member list takes %i ms to arrive delivers its changes or reports their loss',
  async (ms) => {
    const { optionsOf, listAfter, settle, errors, join } = setUp();
    const [a, b, listener] = [optionsOf('a'), optionsOf('b'), join('x', 'xy')];
    const cache = new FleetCache({ ttlMs: Infinity, ...a, members: ['a'], load: () => 1 });
    const replica = await openMergeReplica({ ...a, shape, members: { b: null } });
    await cache.fetch('key');
    const deleter = new FleetCache({ ttlMs: Infinity, ...b, members: listAfter(ms, 'a'), load: () => 1 });
    const writer = await openMergeReplica({ ...b, shape, members: listAfter(ms, 'a') });
    const sender = join('y', listAfter(ms, 'xy'));
    writer.data.tags.add('x');
    sender.send('x');
    await settle(Promise.all([deleter.delete('key'), deleter.close(), writer.close(), sender.close()]));
    const arrived = [cache.status().own.entries === 0, replica.data.tags.has('x'), listener.got.includes('x')];
    expect(arrived).toEqual(Array(3).fill(ms < 3000));
    expect(errors).toMatchObject(Array(ms < 3000 ? 0 : 3).fill({ code: 'unreachable' }));
  },
);

it('a broadcast buffers at most `maxKept` values while it waits for its first member list', () => {
  const { listAfter, join } = setUp();
  const a = join('a', listAfter(1, 'ab'));
  for (let n = 0; n < 1000; n++) a.send(n);
  expect(() => a.send(0)).toThrow(expect.objectContaining({ code: 'overloaded' }));
});

it('a broadcast keeps causal order for a message from a sender that is not yet in the member list', async () => {
  const { clock, join } = setUp();
  const [a, b] = [join('a', 'abc'), join('b', 'ab')];
  a.on('value', () => a.send('reply'));
  await clock.run(1000);
  join('c', 'abc').send('question');
  await clock.run(1000);
  expect(b.got).toEqual(['question', 'reply']);
});

it("a broadcast relays a draining member's message in causal order, and drops the member once it is idle", async () => {
  const { clock, network, join } = setUp();
  const [a, b, c] = [join('a', 'abc'), join('b', 'abc'), join('c', 'abc')];
  a.on('value', () => a.send('reply'));
  await clock.run(1000);
  for (const node of [a, b]) node.setMembers(['a', 'b']);
  network.disconnect('b', 'c');
  c.send('question');
  await clock.run(21_000);
  a.send('later');
  await clock.run(1000);
  expect([b.got, c.got]).toEqual([['question', 'reply', 'later'], ['reply']]);
});

it('a broadcast ignores a process that no member has listed', async () => {
  const { settle, join, errors } = setUp();
  const [a, x] = [join('a', 'a'), join('x', 'ax')];
  x.send(1);
  await settle(x.close());
  expect([a.got, errors]).toMatchObject([[], [{ code: 'unreachable' }]]);
});

it('a replica does not become ready by syncing with an empty peer that started alone, while another peer has data', async () => {
  const { optionsOf, settle, network, clock } = setUp();
  const open = (id: string, members = {}) => openMergeReplica({ ...optionsOf(id), shape, members });
  (await open('a')).data.tags.add('x');
  await (await open('b')).ready();
  const c = await open('c', { a: null, b: null });
  network.disconnect('a', 'c');
  clock.after(1000, () => network.connect('a', 'c'));
  expect(await settle(c.ready().then(() => c.data.tags.has('x')))).toBe(true);
});

it('a new broadcast member keeps causal order for a message that an unlisted member sent before first contact', async () => {
  const { clock, join } = setUp();
  const [a, b, c] = [join('a', 'ac'), join('b', 'ab'), join('c', 'abc')];
  c.send('question');
  await clock.run(1050);
  a.setMembers([...'abc']);
  a.send('reply');
  await clock.run(1000);
  expect(b.got).toEqual(['question', 'reply']);
});
