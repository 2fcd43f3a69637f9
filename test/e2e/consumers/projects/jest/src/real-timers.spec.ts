import { once } from 'node:events';
import { HashRing } from 'quorate';
import { openApp } from 'quorate/app';
import { Mutex } from 'quorate/coordination';
import { TimeoutError } from 'quorate/core';
import { TimeLimit } from 'quorate/resilience';
import { defineService, implement, method, rpcServer, type } from 'quorate/rpc';
import { grpcClient, openGrpcServer } from 'quorate/rpc/grpc';
import { openCluster } from './cluster';

it('a ring places keys as it does outside Jest', () => {
  const ring = new HashRing(['cache-1', 'cache-2', 'cache-3', 'cache-4']);
  const owners = Array.from({ length: 1000 }, (_, n) => ring.get(`user:${n}`));
  expect(owners.filter((owner) => owner === 'cache-4')).toHaveLength(286);
});

it('Raft replicates a command', async () => {
  const [a, b, c] = await openCluster();
  await a.node.ready();
  await a.node.propose(Buffer.from('tea'));
  await c.node.read();
  expect(c.orders).toEqual(['tea']);
  for (const { node } of [a, b, c]) await node.close();
});

it('an error is an instance of the class from another import path', async () => {
  const call = new TimeLimit({ timeoutMs: 1 }).run((signal) => once(signal, 'abort'));
  await expect(call).rejects.toBeInstanceOf(TimeoutError);
});

it.each(process.env.APP_URLS!.split(' '))('an app at %s runs a job and takes a lock', async (url) => {
  await using app = await openApp(url, url.startsWith('quorate:') ? { id: 'a', directory: process.env.DATA } : {});
  const queue = app.jobs.queue<{ price: number }, number>('double');
  queue.work(({ input }) => input.price * 2);
  const { id } = await queue.add({ price: 21 });
  expect(await queue.result(id)).toBe(42);
  expect(await new Mutex(app.store, 'billing', { unsafe: url.startsWith('redis:') }).run(async () => 'done')).toBe(
    'done',
  );
});

it('gRPC compresses messages, although the promises of zlib come from another realm', async () => {
  const texts = defineService('texts', { echo: method({ input: type<string>(), output: type<string>() }) });
  const server = rpcServer({ services: [implement(texts, { echo: (text) => text })] });
  const grpc = await openGrpcServer(server, { listen: { host: '127.0.0.1', port: 0 }, compression: 'gzip' });
  const client = grpcClient({ servers: [grpc.address], compression: 'gzip' });
  const text = 'tea'.repeat(10_000);
  expect(await client.service(texts).echo(text)).toBe(text);
  for (const part of [client, grpc, server]) await part.close();
});
