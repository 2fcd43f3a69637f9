import { once } from 'node:events';
import { Agent, createServer, request, type IncomingMessage, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { createTransport } from '../../src/entries/transport/custom.ts';

/** Sends packets through a `send` that returns its result, and resolves to the results once all have settled. */
async function sendPackets<Result>(count: number, respond: RequestListener, post: (url: string) => Promise<Result>) {
  const server = createServer(respond).listen(0, '127.0.0.1');
  onTestFinished(() => (server.close(), server.closeAllConnections()));
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const results: Promise<Result>[] = [];
  const send = (): Promise<Result> => results[results.push(post(url)) - 1]!;
  await using transport = createTransport({ id: 'a', send });
  for (let index = 0; index < count; index++) transport.channel('c').send('b', index);
  await expect.poll(() => transport.status().peers[0], { interval: 1 }).toMatchObject({ queuedBytes: 0, dropped: 0 });
  return await Promise.all(results);
}

const postWith = (agent: Agent) => (url: string) =>
  new Promise<IncomingMessage>((resolve, reject) =>
    request(url, { method: 'POST', agent }, resolve).on('error', reject).end(),
  );

it.each([
  [204, ''],
  [200, ''],
  [200, 'OK'],
])('a custom transport frees the socket of an unread `node:http` response: %i %j', async (status, body) => {
  const post = postWith(new Agent({ keepAlive: true, maxSockets: 2 }));
  expect(await sendPackets(10, (_, response) => response.writeHead(status).end(body), post)).toHaveLength(10);
});

it('a program can read the body of a successful response after its socket has been freed', async () => {
  const respond: RequestListener = (_, response) => response.end('reply');
  const [incoming] = await sendPackets(2, respond, postWith(new Agent({ keepAlive: true, maxSockets: 1 })));
  const [fetched] = await sendPackets(1, respond, (url) => fetch(url, { method: 'POST' }));
  expect([await text(incoming!), await fetched!.text()]).toEqual(['reply', 'reply']);
});
