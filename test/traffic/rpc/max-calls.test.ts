import { expect, it } from 'vitest';
import { defineService, implement, method, rpcServer } from '../../../src/entries/rpc.ts';
import { Scene } from './scene.ts';

const chat = defineService('chat', { wait: method({ timeoutMs: 60_000 }), watch: method({ stream: 'server' }) });

function setUp(maxCalls?: number) {
  const scene = new Scene({ maxQueuedMessages: 10_000 });
  let gate = Promise.withResolvers<void>();
  const services = [implement(chat, { wait: () => gate.promise, watch: () => gate.promise.then(() => []) })];
  const server = rpcServer({ services, clock: scene.clock, log() {} });
  server.listen(scene.transport('server'), maxCalls === undefined ? {} : { maxCalls });
  const connect = async (id: string, options = {}) =>
    (await scene.client(['server'], { transport: scene.transport(id), maxAttempts: 1, ...options })).service(chat);
  /** Starts calls, and returns how many more are running afterwards. */
  const start = async (count: number, call: () => Promise<unknown>) => {
    const before = server.status().running;
    for (let index = 0; index < count; index++) call().catch(() => {});
    await scene.clock.run(10);
    return server.status().running - before;
  };
  /** Ends the running calls. */
  const finish = () => {
    gate.resolve();
    gate = Promise.withResolvers<void>();
    return scene.clock.run(10);
  };
  return { connect, start, finish };
}

it('by default, one client can make 6,000 slow calls at once', async () => {
  const { connect, start } = setUp();
  const { wait } = await connect('a');
  expect(await start(6000, () => wait())).toBe(6000);
});

it('a client with `maxCalls` refuses further calls', async () => {
  const { connect, start } = setUp();
  const { wait } = await connect('a', { maxCalls: 3 });
  expect(await start(5, () => wait())).toBe(3);
});

it('a server counts streams and single calls separately, and gives one peer three quarters of each', async () => {
  const { connect, start } = setUp(8);
  const [a, b] = [await connect('a'), await connect('b')];
  expect([await start(9, () => a.watch().next()), await start(9, () => b.watch().next())]).toEqual([6, 2]);
  expect([await start(9, () => b.wait()), await start(9, () => a.wait())]).toEqual([6, 2]);
});

it('calls that have ended no longer count', async () => {
  const { connect, start, finish } = setUp(4);
  const { wait } = await connect('a');
  await start(3, () => wait());
  await finish();
  let served = 0;
  await start(3, () => wait().then(() => served++));
  await finish();
  expect(served).toBe(3);
});

it('a peer keeps its whole share after its calls have ended', async () => {
  const { connect, start, finish } = setUp(8);
  const [a, b] = [await connect('a'), await connect('b')];
  await start(6, () => a.wait());
  await finish();
  expect([await start(2, () => b.wait()), await start(9, () => a.wait())]).toEqual([2, 6]);
});
