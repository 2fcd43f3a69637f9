import { expect, it } from 'vitest';
import { never } from '../world.ts';
import { keyIn, setUp, World } from './world.ts';

it('closes an entity idleMs after its last call, aborts its signal, and opens it at the next call', async () => {
  const { world, a, web } = await setUp({ idleMs: 5000 });
  await world.settled(web.get('lobby').place());
  const { signal } = world.contexts[0]!;
  await world.run(4000);
  await world.settled(web.get('lobby').place());
  await world.run(4900);
  expect([a.status().open, signal.aborted]).toEqual([1, false]);
  await world.run(1200);
  expect([a.status().open, signal.aborted]).toEqual([0, true]);
  await world.settled(web.get('lobby').place());
  expect(world.log).toEqual(['a opens lobby', 'a closes lobby: idle', 'a opens lobby']);
  expect(a.status()).toMatchObject({ name: 'rooms', calls: 3, opened: 2, closed: { idle: 1 } });
});

it('keeps an entity open while it runs a call or publishes', async () => {
  const { world, a, web } = await setUp({ idleMs: 1500 });
  world.scripts['wait'] = () => world.sleep(5000);
  await world.settled(web.get('lobby').run('wait'));
  for (let n = 0; n < 5; n++) {
    world.contexts[0]!.publish(n);
    await world.run(1000);
  }
  expect(a.status()).toMatchObject({ open: 1, opened: 1 });
});

it('opens a key again only when its close has finished', async () => {
  const { world, web } = await setUp({ idleMs: 0 });
  let isClosing = false;
  world.scripts['close'] = () => ((isClosing = true), world.sleep(500));
  await world.settled(web.get('lobby').place());
  await world.until(() => isClosing);
  await world.settled(web.get('lobby').place());
  expect(world.log).toEqual(['a opens lobby', 'a closes lobby: idle', 'a opens lobby']);
});

it('closes the least recently used entity before it opens one beyond maxOpen', async () => {
  const { world, web } = await setUp({ maxOpen: 2 });
  world.scripts['close'] = () => world.sleep(50);
  for (const key of ['x', 'y', 'x', 'z']) await world.settled(web.get(key).place());
  expect(world.log).toEqual(['a opens x', 'a opens y', 'a closes y: limit', 'a opens z']);
});

it('refuses a call for another entity while maxOpen entities are busy', async () => {
  const { world, web } = await setUp({ maxOpen: 1 });
  world.scripts['wait'] = () => world.sleep(100);
  const busy = web.get('x').run('wait');
  await world.run(10);
  const error = await world.rejection(web.get('y').place());
  expect(error).toMatchObject({ code: 'overloaded', outcome: 'failed', message: expect.stringMatching(/maxOpen/) });
  await world.settled(busy);
});

it('reports an error of close, and frees the entity', async () => {
  const { world, a, web } = await setUp({ idleMs: 0 });
  world.scripts['close'] = () => Promise.reject(new Error('no flush'));
  await world.settled(web.get('lobby').place());
  await world.run(1100);
  expect([world.errors, a.status().open]).toMatchObject([[{ message: 'no flush' }], 0]);
});

it('lets close write with its guard before the next owner opens the key', async () => {
  const { world, a, web } = await setUp();
  const store = world.open();
  await world.settled(web.get('lobby').place());
  world.scripts['close'] = async () => {
    await world.sleep(500);
    await store.put('row', 'flushed', { guard: world.contexts[0]!.guard });
  };
  const closing = a.close();
  const call = web.get('lobby').place();
  await world.start('b');
  await world.settled(Promise.all([closing, call]));
  expect([world.log, world.errors]).toEqual([['a opens lobby', 'a closes lobby: moved', 'b opens lobby'], []]);
});

it('closes only the entities of the shards that move to a new process', async () => {
  const { world, a, web } = await setUp();
  await world.settled(Promise.all([0, 1, 2, 3].map((shard) => web.get(keyIn(shard)).place())));
  await world.start('b');
  expect(a.status()).toMatchObject({ open: 2, closed: { moved: 2 } });
});

it('closes at most 256 entities at the same time', async () => {
  const { world, a } = await setUp();
  await world.settled(Promise.all(Array.from({ length: 600 }, (_, n) => a.get(`k${n}`).place())));
  let [running, most] = [0, 0];
  world.scripts['close'] = async () => ((most = Math.max(most, ++running)), await world.sleep(10), running--);
  await world.settled(a.close());
  expect([most, a.status().closed.moved]).toEqual([256, 600]);
});

it('hands a shard over after drainMs if a method hangs', async () => {
  const { world, a, web } = await setUp({ drainMs: 500 });
  world.scripts['hang'] = never;
  const hung = web
    .get('lobby')
    .run('hang')
    .catch((error) => error);
  await world.run(10);
  const { signal } = world.contexts[0]!;
  await world.settled(a.close());
  await world.start('b');
  expect(await world.settled(hung)).toMatchObject({ code: 'shard-moved', outcome: 'unknown' });
  expect([signal.aborted, await world.settled(web.get('lobby').place())]).toEqual([true, 'b']);
});

it('refuses new calls and subscriptions once it is closing', async () => {
  const { world, a } = await setUp();
  const closing = a.close();
  await expect(a.get('lobby').place()).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
  expect(() => a.subscribe('lobby')).toThrow(/closed/);
  await world.settled(closing);
});

it('finishes its own calls and their nested calls when the last process closes, and takes no others', async () => {
  const { world, a, web } = await setUp({ timeoutMs: 1000 });
  world.scripts['transfer'] = () => world.sleep(100).then(() => a.get(keyIn(1)).place());
  const calls = [a.get(keyIn(0)).run('transfer'), a.get(keyIn(0)).run('transfer')];
  const closing = a.close();
  const late = web
    .get(keyIn(2))
    .place()
    .catch((error) => error);
  expect(await world.settled(Promise.all([...calls, closing]))).toEqual(['a', 'a', undefined]);
  expect(await world.settled(late)).toMatchObject({ code: 'timeout', outcome: 'failed' });
});

it('finishes a running method and its nested call when all processes close together', async () => {
  const { world, a, web } = await setUp();
  const b = await world.start('b');
  const [first, second] = a.status().shards.owned.map((shard) => keyIn(shard));
  world.scripts['transfer'] = () => world.sleep(100).then(() => a.get(second!).place());
  const transfer = web.get(first!).run('transfer');
  await world.run(10);
  expect(await world.settled(Promise.all([transfer, a.close(), b.close()]))).toEqual(['a', undefined, undefined]);
});

it('fails a call from close at once when no process is left to take it', async () => {
  const { world, a } = await setUp();
  await world.settled(a.get(keyIn(0)).place());
  world.scripts['close'] = () => world.sleep(100).then(() => a.get(keyIn(1)).place());
  await world.settled(a.close());
  expect(world.errors).toMatchObject([{ code: 'closed', outcome: 'failed' }]);
});

it.each([
  [20_000, {}],
  [60_000, { timeoutMs: 90_000 }],
])('lets a method of %i ms finish when its key moves to a new process, with the options %j', async (ms, options) => {
  const { world, web } = await setUp(options);
  world.scripts['think'] = ({ id }) => world.sleep(ms).then(() => id);
  const calls = Promise.all([0, 1, 2, 3].map((shard) => web.get(keyIn(shard)).run('think')));
  await world.run(10);
  await world.start('b');
  await world.run(ms, 100);
  expect(await world.settled(calls)).toEqual(['a', 'a', 'a', 'a']);
});

it('reports once that a method keeps calls waiting beyond their timeout', async () => {
  const { world, web } = await setUp({ timeoutMs: 100 });
  world.scripts['hang'] = never;
  for (let n = 0; n < 5; n++) await world.rejection(web.get('lobby').run('hang'));
  expect(world.errors).toMatchObject([{ code: 'timeout', message: expect.stringMatching(/rooms\/lobby/) }]);
});

it('closes with its store', async () => {
  const world = new World();
  const store = world.open();
  const a = await world.start('a', {}, store);
  await world.settled(a.get('lobby').place());
  const events = Array.fromAsync(a.subscribe('lobby'));
  await world.settled(Promise.all([store.close(), events]));
  expect(world.log).toEqual(['a opens lobby', 'a closes lobby: moved']);
});

it('can be opened again on the same transport, but not twice', async () => {
  const { world, a, web } = await setUp();
  const { transport } = a;
  await expect(world.start('a', { transport })).rejects.toMatchObject({ code: 'already-served' });
  await world.settled(a.close());
  await world.start('a', { transport });
  expect(await world.settled(web.get('lobby').place())).toBe('a');
});

it('aborts the signal of an entity whose open throws', async () => {
  const { world, web } = await setUp();
  let signal: AbortSignal | undefined;
  world.scripts['open'] = ({ context }) => ((signal = context.signal), Promise.reject(new Error('no database')));
  await world.rejection(web.get('lobby').place());
  expect(signal?.aborted).toBe(true);
});

it('does not count an entity as idle when its running method publishes', async () => {
  const { world, web } = await setUp({ maxOpen: 1 });
  world.scripts['think'] = ({ context }) => (context.publish('so'), world.sleep(100));
  const busy = web.get('x').run('think');
  await world.run(10);
  expect(await world.rejection(web.get('y').place())).toMatchObject({ code: 'overloaded' });
  await world.settled(busy);
});

it('keeps to maxOpen if an entity is called while it closes to make room', async () => {
  const { world, a, web } = await setUp({ maxOpen: 1 });
  world.scripts['close'] = () => world.sleep(50);
  await world.settled(web.get('x').place());
  await world.settled(Promise.allSettled([web.get('y').place(), web.get('x').place()]));
  expect(a.status().open).toBe(1);
});

it('still closes idle entities after it has lost all its shards and got them back', async () => {
  const world = new World();
  const { store, cut, mend } = world.openCuttable();
  const a = await world.start('a', { idleMs: 0 }, store);
  cut();
  await world.until(() => a.status().shards.owned.length === 0);
  mend();
  await world.settled(a.get('lobby').place());
  await world.run(1100);
  expect(world.log).toEqual(['a opens lobby', 'a closes lobby: idle']);
});
