import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { fetchListener, type FetchHandler } from '../../../src/entries/http/node.js';

/** Serves a handler until the test ends. */
async function serve(handler: FetchHandler): Promise<string> {
  const server = createServer(fetchListener(handler)).listen(0, '127.0.0.1');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('passes on method, path, headers and body, and what the handler answers', async () => {
  const url = await serve(async (request) => {
    const seen = [request.method, new URL(request.url).pathname, request.headers.get('x-key'), await request.text()];
    return new Response(seen.join(' '), { status: 201, headers: { 'x-answer': 'yes' } });
  });
  const response = await fetch(`${url}/a/b`, { method: 'POST', headers: { 'x-key': 'k' }, body: 'text' });
  expect([response.status, response.headers.get('x-answer')]).toEqual([201, 'yes']);
  expect(await response.text()).toBe('POST /a/b k text');
});

it('answers with 500 when the handler throws, and keeps the text of the error to itself', async () => {
  const url = await serve(() => {
    throw new Error('the password is 1234');
  });
  const response = await fetch(url);
  expect([response.status, await response.text()]).toEqual([500, '']);
});

it('aborts the signal of a request whose client goes away', async () => {
  let began = (_: Request): void => {};
  const request = new Promise<Request>((resolve) => (began = resolve));
  const url = await serve((given) => {
    began(given);
    return new Promise(() => {});
  });
  const client = new AbortController();
  const answer = fetch(url, { signal: client.signal }).catch(() => {});
  const { signal } = await request;
  client.abort();
  if (!signal.aborted) await once(signal, 'abort');
  expect(signal.aborted).toBe(true);
  await answer;
});

it('reads a body no faster than the client does, and cancels it when that goes away', async () => {
  const chunk = new Uint8Array(2 ** 20);
  let pulls = 0;
  let cancel = (): void => {};
  const cancelled = new Promise<void>((resolve) => (cancel = resolve));
  const pull = (controller: ReadableStreamDefaultController): void =>
    ++pulls < 1000 ? controller.enqueue(chunk) : controller.close();
  const response = await fetch(await serve(() => new Response(new ReadableStream({ pull, cancel }))));
  expect(pulls).toBeLessThan(100);
  await response.body!.cancel();
  await cancelled;
});

it('cancels a body that comes after the client went away', async () => {
  const client = new AbortController();
  let cancel = (): void => {};
  const cancelled = new Promise<void>((resolve) => (cancel = resolve));
  const url = await serve(async ({ signal }) => {
    client.abort();
    await once(signal, 'abort');
    return new Response(new ReadableStream({ cancel }));
  });
  await expect(fetch(url, { signal: client.signal })).rejects.toThrow();
  await cancelled;
});

it('breaks the connection when a body fails, so that the client does not take a part for the whole', async () => {
  let body!: ReadableStreamDefaultController<Uint8Array>;
  const url = await serve(() => {
    const stream = new ReadableStream<Uint8Array>({ start: (controller) => void (body = controller) });
    body.enqueue(new Uint8Array(1));
    return new Response(stream);
  });
  const response = await fetch(url);
  body.error(new Error('the disk failed'));
  await expect(response.text()).rejects.toThrow();
});
