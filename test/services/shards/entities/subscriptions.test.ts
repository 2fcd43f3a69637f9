import { expect, it } from 'vitest';
import type { EntityEvent } from '../../../../src/entries/shards.ts';
import { SimulatedProcess } from '../../coordination/simulated-process.ts';
import { keyIn, setUp, World } from './world.ts';

/** Reads events in the background. A `resync` is recorded as that string. */
function record(events: AsyncIterable<EntityEvent<unknown>>): unknown[] {
  const seen: unknown[] = [];
  void (async () => {
    for await (const event of events) seen.push(event.type === 'resync' ? 'resync' : event.message);
  })();
  return seen;
}

it.each(['a', 'web'] as const)('yields a resync on %s, and then the messages of its key in order', async (from) => {
  const { world, [from]: rooms } = await setUp();
  const [key, neighbor] = [keyIn(0), keyIn(0, 1)];
  const seen = record(rooms.subscribe(key));
  await world.run(10);
  expect([seen, world.log]).toEqual([['resync'], []]);
  await world.settled(
    Promise.all([rooms.get(key).publish(1, new Date(2), undefined), rooms.get(neighbor).publish('no')]),
  );
  await world.run(10);
  expect(seen).toEqual(['resync', 1, new Date(2), undefined]);
});

it('delivers a message while the method that published it still runs', async () => {
  const { world, web } = await setUp();
  const seen = record(web.subscribe('lobby'));
  world.scripts['think'] = ({ context }) => (context.publish('so'), world.sleep(1000));
  const thinking = web.get('lobby').run('think');
  await world.run(100);
  expect(seen).toEqual(['resync', 'so']);
  await world.settled(thinking);
});

it('sends a message to a process once, and gives each subscriber its own copy', async () => {
  const { world, a, web } = await setUp();
  const readers = Array.from({ length: 50 }, () => record(web.subscribe('lobby')));
  await world.run(10);
  const before = world.deliveredBytes;
  await world.settled(a.get('lobby').publish({ text: 'x'.repeat(10_000) }));
  await world.run(10);
  expect(Math.round((world.deliveredBytes - before) / 10_000)).toBe(2); // the argument, and the message
  expect(new Set(readers.map((seen) => seen[1])).size).toBe(50);
  expect([web.status().subscribers, a.status().published]).toEqual([50, 1]);
});

it('misses nothing during a long silence, or when the entity closes because it is idle', async () => {
  const { world, web } = await setUp({ idleMs: 1000 });
  const seen = record(web.subscribe('lobby'));
  for (const n of [1, 2]) {
    await world.run(40_000, 100);
    await world.settled(web.get('lobby').publish(n));
  }
  await world.run(10);
  expect(seen).toEqual(['resync', 1, 2]);
});

it('follows the entity when it moves, and says so', async () => {
  const { world, a, web } = await setUp();
  const seen = record(web.subscribe('lobby'));
  await world.settled(web.get('lobby').publish('from a'));
  await world.settled(a.close());
  await world.start('b');
  await world.settled(web.get('lobby').publish('from b'));
  await world.run(10);
  expect(seen).toEqual(['resync', 'from a', 'resync', 'from b']);
});

it('yields a resync after a lost connection', async () => {
  const { world, a, web } = await setUp();
  const seen = record(web.subscribe('lobby'));
  await world.run(10);
  world.network.disconnect('a', 'web');
  await world.settled(a.get('lobby').publish('lost'));
  world.network.connect('a', 'web');
  await world.run(1000);
  await world.settled(web.get('lobby').publish('found'));
  await world.run(10);
  expect(seen).toEqual(['resync', 'resync', 'found']);
});

it('yields a resync after a failed call, which may have stored a change without publishing it', async () => {
  const { world, web } = await setUp();
  const seen = record(web.subscribe('lobby'));
  world.scripts['fail'] = () => Promise.reject(new Error('no answer'));
  await world.rejection(web.get('lobby').run('fail'));
  await world.run(10);
  expect(seen).toEqual(['resync', 'resync']);
});

it('drops the unread messages of a slow subscriber, and of no other', async () => {
  const { world, a, web } = await setUp();
  const [slow, fast] = [web.subscribe('lobby'), record(web.subscribe('lobby'))];
  await world.run(10);
  for (let n = 0; n < 20; n++) await world.settled(a.get('lobby').publish([n, 'x'.repeat(500_000)]));
  await world.run(10);
  const late = record(slow);
  await world.run(10);
  expect(fast).toHaveLength(21);
  expect(late.map((event) => (Array.isArray(event) ? event[0] : event))).toEqual(['resync', 16, 17, 18, 19]);
});

it('yields a resync if its process falls 8 MiB behind the owner', async () => {
  const { world, a, web } = await setUp();
  const seen = record(web.subscribe('lobby'));
  await world.run(10);
  world.scripts['burst'] = ({ context }) =>
    Array.from({ length: 20 }, () => context.publish('x'.repeat(500_000))).length;
  await world.settled(a.get('lobby').run('burst'));
  await world.run(1000);
  expect([seen.length < 20, seen.at(-1)]).toEqual([true, 'resync']);
});

it('splits a burst into answers that fit the transport, and refuses a message that does not', async () => {
  const world = new World();
  const transportOf = (id: string) => ({ transport: world.network.transport(id, { maxMessageBytes: 4096 }) });
  const [a, web] = [await world.start('a', transportOf('a')), await world.gateway('web', transportOf('web'))];
  const seen = record(web.subscribe('lobby'));
  await world.run(10);
  await world.settled(a.get('lobby').place());
  for (let n = 0; n < 100; n++) world.contexts[0]!.publish('x'.repeat(1000));
  await world.run(500);
  expect(seen).toHaveLength(101);
  expect(() => world.contexts[0]!.publish('x'.repeat(4000))).toThrow(expect.objectContaining({ code: 'too-large' }));
});

it('subscribes to more keys of a shard than one request names', async () => {
  const { world, web } = await setUp();
  const readers = Array.from({ length: 1000 }, (_, n) => record(web.subscribe(`k${n}`)));
  await world.run(100);
  expect(readers.flat()).toHaveLength(1000);
});

it('gives a later subscriber its resync at once, and no earlier message', async () => {
  const { world, web } = await setUp();
  record(web.subscribe('lobby'));
  await world.settled(web.get('lobby').publish('early'));
  await world.run(10);
  expect(await web.subscribe('lobby').next()).toEqual({ done: false, value: { type: 'resync' } });
});

it('stops sending the messages of a key when its last subscriber has left', async () => {
  const { world, a, web } = await setUp();
  const [key, subscription] = [keyIn(0), web.subscribe(keyIn(0))];
  record(web.subscribe(keyIn(0, 1)));
  await world.run(10);
  await subscription.return!();
  await world.run(10);
  const { sent } = a.transport.status().peers[0]!;
  await world.settled(a.get(key).publish('unheard'));
  expect([a.transport.status().peers[0]!.sent, web.status().subscribers]).toEqual([sent, 1]);
});

it('works again after all subscribers have left', async () => {
  const { world, web } = await setUp();
  const first = web.subscribe('lobby');
  await world.settled(first.next());
  await first.return!();
  const seen = record(web.subscribe('lobby'));
  await world.run(100);
  await world.settled(web.get('lobby').publish(1));
  await world.run(10);
  expect(seen).toEqual(['resync', 1]);
});

it('throws the reason of its signal, and ends when the entities close', async () => {
  const { world, web } = await setUp();
  const controller = new AbortController();
  const [aborted, ended] = [web.subscribe('x', { signal: controller.signal }), web.subscribe('y')].map((events) =>
    Array.fromAsync(events),
  );
  await world.run(10);
  controller.abort();
  await expect(aborted).rejects.toBe(controller.signal.reason);
  await world.settled(web.close());
  expect(await ended).toEqual([{ type: 'resync' }]);
});

it('ignores the messages of an entity that has closed', async () => {
  const { world, web } = await setUp({ idleMs: 0 });
  const seen = record(web.subscribe('lobby'));
  await world.settled(web.get('lobby').place());
  await world.run(1100);
  world.contexts[0]!.publish('stale');
  await world.run(10);
  expect(seen).toEqual(['resync']);
});

it('ignores the messages of an owner whose lease has run out, before any timer says so', async () => {
  const world = new World();
  const clock = new SimulatedProcess(world.clock);
  await world.start('a', {}, world.open({ clock }));
  const web = await world.gateway();
  const seen = record(web.subscribe('lobby'));
  await world.settled(web.get('lobby').place());
  await world.run(10);
  clock.jump(3200);
  world.contexts[0]!.publish('stale');
  await world.run(10);
  expect(seen).not.toContain('stale');
});

it('lets a subscriber change the bytes of a message without affecting another', async () => {
  const { world, web } = await setUp();
  const [first, second] = [record(web.subscribe('lobby')), record(web.subscribe('lobby'))];
  await world.run(10);
  await world.settled(web.get('lobby').publish(Uint8Array.of(1, 2)));
  await world.run(10);
  (first[1] as Uint8Array).fill(0);
  expect(second).toEqual(['resync', Uint8Array.of(1, 2)]);
});

it('begins with a resync while a message for an earlier subscriber is under way', async () => {
  const { world, web } = await setUp();
  record(web.subscribe(keyIn(0, 1)));
  const earlier = web.subscribe(keyIn(0));
  await world.settled(web.get(keyIn(0)).place());
  world.contexts[0]!.publish('early');
  void earlier.return!();
  const seen = record(web.subscribe(keyIn(0)));
  await world.run(10);
  expect(seen).toEqual(['resync']);
});
