import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { GracefulServer } from '../../../src/entries/http/node.ts';
import { inspect } from '../../../src/entries/inspect.ts';
import { QUIET_MS } from '../../../src/traffic/http/node/graceful-server.ts';
import { listen, send } from './serve-listener.ts';
import { GET, start } from './graceful-server-fixtures.ts';

it('close() lets an in-flight request finish, then closes its connection', async () => {
  const { web, ask, server } = await start();
  const { client, response } = await ask();
  const closed = web.close();
  await once(web.signal, 'abort');
  expect([server.listening, web.status()]).toEqual([false, { state: 'closing', connections: 1, requests: 1 }]);
  response.end('done');
  expect(await text(client)).toMatch(/Connection: close.*done$/s);
  await closed;
  await expect.poll(() => web.status()).toEqual({ state: 'closed', connections: 0, requests: 0 });
});

it('close() still serves connections in the accept backlog', async () => {
  const server = createServer((_, response) => response.end('done'));
  const web = new GracefulServer(server);
  const url = `http://127.0.0.1:${await listen(server)}`;
  const answers = Array.from({ length: 20 }, () => text(send(url, GET)));
  // The connections are now in the kernel's backlog, not yet accepted.
  await new Promise((resolve) => process.nextTick(resolve));
  await web.close();
  for (const answer of await Promise.all(answers)) expect(answer).toMatch(/done$/);
});

it('close() lets all pipelined requests finish', async () => {
  const { web, ask } = await start();
  const first = await ask();
  const second = await ask(first.client);
  void web.close();
  first.response.end('one');
  second.response.end('two');
  expect(await text(first.client)).toMatch(/one.*two$/s);
});

it('close() fails the readiness probe immediately, but accepts connections for `delayMs`', async () => {
  const { web, ask, clock, server } = await start({ delayMs: 5000 });
  await using inspection = inspect({ web });
  const probe = async (path: string) => (await inspection(new Request(`http://localhost/${path}`))).status;
  expect(await probe('readyz')).toBe(200);
  const closed = web.close();
  expect([await probe('readyz'), await probe('livez')]).toEqual([503, 200]);
  await clock.run(4999);
  const { client, response } = await ask();
  response.end();
  expect(await text(client)).toContain('Connection: close');
  expect(web.signal.aborted).toBe(false);
  await clock.run(1);
  await closed;
  expect([server.listening, web.signal.aborted]).toEqual([false, true]);
});

it('graceful shutdown still serves a request that arrives on a keep-alive connection', async () => {
  const { web, ask, kept, clock } = await start();
  const client = await kept();
  const closed = web.close();
  await clock.run(QUIET_MS - 1);
  (await ask(client)).response.end('done');
  expect(await text(client)).toMatch(/Connection: close.*done$/s);
  await closed;
});

it('graceful shutdown closes idle connections, including those that never sent a request', async () => {
  const { web, kept, clock, url, server } = await start();
  await kept();
  send(url, '');
  await once(server, 'connection');
  const closed = web.close();
  await clock.run(QUIET_MS);
  await closed;
});

it('graceful shutdown silently destroys streams and upgraded connections after `timeoutMs`', async () => {
  const { web, ask, clock, url, server, onError } = await start({ timeoutMs: 3000 });
  const { response } = await ask();
  response.write('first');
  send(url, 'GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n');
  const [, upgraded] = (await once(server, 'upgrade')) as [IncomingMessage, Socket];
  const closed = web.close();
  await clock.run(2999);
  expect([response.socket!.destroyed, upgraded.destroyed]).toEqual([false, false]);
  await clock.run(1);
  await closed;
  expect(onError).not.toHaveBeenCalled();
});

it('graceful shutdown reports requests that are still unanswered at the timeout', async () => {
  const { web, ask, clock, onError } = await start();
  await ask();
  const closed = web.close();
  await clock.run(10_000);
  await closed;
  expect(String(onError.mock.calls[0]![0])).toContain('1 of the open requests had no answer within 10000 ms');
});

it('graceful shutdown waits for a request that a `checkContinue` listener is handling', async () => {
  const { web, url, server } = await start();
  const client = send(url, 'PUT / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 0\r\n\r\n');
  const [, response] = (await once(server, 'checkContinue')) as [IncomingMessage, ServerResponse];
  const closed = web.close();
  expect(web.status().requests).toBe(1);
  response.writeContinue();
  response.end();
  expect(await text(client)).toContain('Connection: close');
  await closed;
});

it('graceful shutdown adds `Connection: close` to every in-flight response', async () => {
  const { web, ask } = await start();
  const open = [await ask(), await ask(), await ask()];
  const closed = web.close();
  for (const { client, response } of open) {
    response.end();
    expect(String(await once(client, 'data'))).toContain('Connection: close');
  }
  await closed;
});
