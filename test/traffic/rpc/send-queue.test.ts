import { expect, it } from 'vitest';
import { defineService, implement, method, type } from '../../../src/entries/rpc.ts';
import { Scene } from './scene.ts';

const counter = defineService('counter', {
  next: method({ output: type<{ count: number }>() }),
  download: method({ output: type<Uint8Array>(), stream: 'server' }),
});

async function setUp(scene: Scene) {
  const state = { count: 0 };
  const handlers = implement(counter, {
    next: () => (state.count++, state),
    download: () => [new Uint8Array(500_000)],
  });
  const transport = scene.transport('server');
  const channel = transport.channel('rpc');
  const trySend = channel.trySend!.bind(channel);
  const queue = { isFull: false };
  channel.trySend = (...message) => (queue.isFull ? 'queue-full' : trySend(...message));
  const server = await scene.server('other', handlers);
  server.listen(transport);
  return { queue, server, transport, client: (await scene.client(['server'])).service(counter) };
}

it('a response delayed by a full send queue is still delivered, unless its deadline passes', async () => {
  const scene = new Scene();
  const { queue, client } = await setUp(scene);
  queue.isFull = true;
  const calls = Promise.allSettled([50, 5000, 5000].map((timeoutMs) => client.next(undefined, { timeoutMs })));
  await scene.clock.run(1000);
  queue.isFull = false;
  await scene.clock.run(5000);
  expect(await calls).toMatchObject([
    { reason: { code: 'timeout' } },
    { value: { count: 2 } },
    { value: { count: 3 } },
  ]);
});

it.each([
  [5000, { value: { count: 1 } }],
  [500, { reason: { code: 'connection-lost' } }],
])('close waits up to %i ms for a response behind a full send queue', async (timeoutMs, result) => {
  const scene = new Scene();
  const { queue, server, transport, client } = await setUp(scene);
  queue.isFull = true;
  const calls = Promise.allSettled([client.next()]);
  await scene.clock.run(10);
  void server.close({ timeoutMs }).then(() => transport.close());
  await scene.clock.run(2000);
  queue.isFull = false;
  await scene.clock.run(5000);
  expect(await calls).toMatchObject([result]);
});

it("RPC streams use less than half of the transport's send queue", async () => {
  const scene = new Scene();
  const { transport, client } = await setUp(scene);
  const items = Promise.all(Array.from({ length: 30 }, () => client.download()[Symbol.asyncIterator]().next()));
  const queued: number[] = [];
  while (queued.length < 20) {
    await scene.clock.run(1);
    queued.push(transport.status().peers.find(({ id }) => id === 'client')!.queuedBytes);
  }
  await items;
  expect(Math.max(...queued)).toBeGreaterThan(4 << 20);
  expect(Math.max(...queued)).toBeLessThan(8 << 20);
});

it("a burst of calls waits for space in the client's send queue", async () => {
  const scene = new Scene({ maxQueuedMessages: 4 });
  const { client } = await setUp(scene);
  const calls = Promise.allSettled(Array.from({ length: 30 }, () => client.next()));
  await scene.clock.run(5000);
  expect((await calls).filter(({ status }) => status === 'rejected')).toEqual([]);
});
