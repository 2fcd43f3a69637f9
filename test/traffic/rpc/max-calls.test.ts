import { expect, it } from 'vitest';
import { defineService, implement, method, rpcServer } from '../../../src/entries/rpc.ts';
import { Scene } from './scene.ts';

const chat = defineService('chat', { wait: method({ timeoutMs: 60_000 }) });

it('holds more than 4,096 open calls if both sides raise `maxCalls`', async () => {
  const scene = new Scene({ maxQueuedMessages: 10_000 });
  const services = [implement(chat, { wait: () => new Promise(() => {}) })];
  const server = rpcServer({ services, clock: scene.clock });
  server.listen(scene.transport('server'), { maxCalls: 10_000 });
  const { wait } = (await scene.client(['server'], { maxCalls: 4200 })).service(chat);
  for (let count = 0; count < 4300; count++) wait().catch(() => {});
  await scene.clock.run(10);
  expect(server.status().running).toBe(4200);
});
