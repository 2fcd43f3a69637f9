import { expect, it } from 'vitest';
import { keyIn, World } from './world.ts';

/** Two processes, whose script `relay` waits, and then calls along a list of keys. */
async function setUp(drainMs = 8000) {
  const world = new World();
  const all = { a: await world.start('a', { drainMs }), b: await world.start('b', { drainMs }) };
  const roomsOf = (id: string) => all[id as 'a'];
  world.scripts['relay'] = async ({ id }, ms: number, next?: string, ...rest: string[]) => {
    await world.sleep(ms);
    return next === undefined
      ? 'end'
      : roomsOf(id)
          .get(next)
          .run('relay', ms, ...rest);
  };
  const web = await world.gateway();
  const relay = (ms: number, first: string, ...rest: string[]) => web.get(first).run('relay', ms, ...rest);
  return { world, ...all, roomsOf, web, relay };
}

it.each([
  [['x', 'x'], 'rooms/x -> rooms/x'],
  [['w', 'x', 'y', 'z', 'x'], ': rooms/x -> rooms/y -> rooms/z -> rooms/x;'],
])('refuses the calls %j, and names their cycle', async ([first, ...rest], cycle) => {
  const { world, relay } = await setUp();
  const error = await world.rejection(relay(0, first!, ...rest));
  expect(error).toMatchObject({ code: 'call-cycle', outcome: 'unknown', message: expect.stringContaining(cycle) });
  expect(await world.settled(relay(0, 'x', 'y'))).toBe('end');
});

it('refuses a cycle through entities of two kinds, but not an equal key of another kind', async () => {
  const world = new World();
  const rooms = await world.start('a');
  const users = await world.start('a', { name: 'users', transport: rooms.transport });
  world.scripts['toUser'] = (_, name: string) => users.get('x').run(name);
  world.scripts['toRoom'] = () => rooms.get('x').place();
  world.scripts['end'] = () => 'end';
  expect(await world.settled(rooms.get('x').run('toUser', 'end'))).toBe('end');
  const error = await world.rejection(rooms.get('x').run('toUser', 'toRoom'));
  expect(error).toMatchObject({
    code: 'call-cycle',
    message: expect.stringMatching(/rooms\/x -> users\/x -> rooms\/x/),
  });
});

it('refuses a call from open to the entity itself', async () => {
  const { world, roomsOf, web } = await setUp();
  world.scripts['open'] = ({ id, key }) => roomsOf(id).get(key).place();
  expect(await world.rejection(web.get('x').place())).toMatchObject({ code: 'call-cycle' });
});

it.each([2, 3, 4])('refuses one of %i calls that began separately and wait for each other', async (count) => {
  const { world, relay } = await setUp();
  const calls = Array.from({ length: count }, (_, n) => relay(20, keyIn(n), keyIn((n + 1) % count)));
  const results = await world.settled(Promise.all(calls.map((call) => call.catch((error) => error.code))));
  expect(results.filter((result) => result !== 'end')).toEqual(['call-cycle']);
});

it('lets calls wait in a line that is no cycle', async () => {
  const { world, relay } = await setUp();
  const calls = [relay(100, 'x', 'y'), relay(100, 'y', 'z'), relay(100, 'w', 'x', 'z'), relay(400, 'z')];
  expect(await world.settled(Promise.all(calls))).toEqual(['end', 'end', 'end', 'end']);
});

it('lets an entity call itself from a timer that outlives its method', async () => {
  const { world, roomsOf, web } = await setUp();
  let later: Promise<unknown> | undefined;
  world.scripts['arm'] = ({ id, key }) =>
    void (later = world.sleep(50).then(() => roomsOf(id).get(key).run('relay', 0)));
  await world.settled(web.get('x').run('arm'));
  expect(await world.settled(later!)).toBe('end');
});

it.each([
  ['in its own shard', (own: number[]) => [[keyIn(own[0]!), keyIn(own[0]!, 1), keyIn(own[0]!, 2)]]],
  [
    'through another process',
    (own: number[], other: number[]) => [[keyIn(own[0]!), keyIn(other[0]!), keyIn(own[0]!, 1)]],
  ],
  [
    'in two shards that call each other',
    ([p, q]: number[]) => [
      [keyIn(p!), keyIn(q!, 1), keyIn(p!, 2)],
      [keyIn(q!), keyIn(p!, 1), keyIn(q!, 2)],
    ],
  ],
])('hands over without a timeout while a method waits for entities %s', async (_, chainsOf) => {
  const { world, a, b, relay } = await setUp(1000);
  const chains = chainsOf([...a.status().shards.owned], [...b.status().shards.owned]);
  // `close` first waits for this method. The others begin meanwhile, and still run when the handover begins.
  void relay(50, keyIn(a.status().shards.owned[0]!, 3));
  await world.run(10);
  const closing = a.close();
  const calls = Promise.all(chains.map(([first, ...rest]) => relay(100, first!, ...rest)));
  const [results] = await world.settled(Promise.all([calls, closing]));
  expect([results, world.errors]).toEqual([chains.map(() => 'end'), []]);
});

it('hands over an entity that other entities call without a pause', async () => {
  const { world, a, b, relay } = await setUp(1000);
  const [busy, shard] = [keyIn(a.status().shards.owned[0]!), b.status().shards.owned[0]!];
  let isDone = false;
  const callers = [0, 1, 2, 3].map(async (n) => {
    while (!isDone) await relay(10, keyIn(shard, n), busy);
  });
  await world.run(100);
  await world.settled(a.close());
  isDone = true;
  await world.settled(Promise.all(callers));
  expect(world.errors).toEqual([]);
});

it('lets a detached call wait for the method that made it', async () => {
  const { world, roomsOf, web } = await setUp();
  let later: Promise<unknown> | undefined;
  world.scripts['notify'] = ({ id, key }) => {
    later = roomsOf(id).get(key, { detached: true }).run('relay', 0);
    return world.sleep(100);
  };
  await world.settled(web.get('x').run('notify'));
  expect(await world.settled(later!)).toBe('end');
});

it('lets a method call another kind of entity while both close with their store', async () => {
  const world = new World();
  const store = world.open();
  const tellers = await world.start('a', { name: 'tellers' }, store);
  const accounts = await world.start('a', { transport: tellers.transport }, store);
  await world.start('b');
  world.scripts['transfer'] = () => world.sleep(10_000).then(() => accounts.get(keyIn(0)).place());
  const transfer = tellers.get('x').run('transfer');
  await world.run(10);
  expect(await world.settled(Promise.all([transfer, store.close()]))).toEqual(['b', undefined]);
});

it('delivers a detached call that a method makes while its process closes', async () => {
  const { world, a, b, web } = await setUp();
  let note: Promise<string> | undefined;
  const [own, other] = [a, b].map((rooms) => keyIn(rooms.status().shards.owned[0]!));
  world.scripts['notify'] = () => world.sleep(100).then(() => void (note = a.get(other!, { detached: true }).place()));
  const call = web.get(own!).run('notify');
  await world.run(10);
  await world.settled(Promise.all([call, a.close()]));
  expect(await note).toBe('b');
});
