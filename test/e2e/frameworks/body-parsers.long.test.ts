import type { RequestListener } from 'node:http';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fetchListener } from '../../../src/entries/http/node.ts';
import { serveListener } from '../../traffic/http/serve-listener.ts';
import { installFrameworks } from './install.ts';

installFrameworks();
const { default: express5 } = await import('express');
const { default: express4 } = (await import('express-4' as string)) as { default: typeof express5 };
const { default: Fastify } = await import('fastify');
const { NestFactory } = await import('@nestjs/core');

const echo = fetchListener(async (request) => {
  const headers = { 'x-path': new URL(request.url).pathname };
  return new Response(await request.arrayBuffer(), { headers });
});

/** Pairs of content type and request body. */
const BODIES = [
  ['application/json', '{"a":[1,"é"]}'],
  ['application/json', '{}'],
  ['application/json', ''],
  ['text/plain', 'é'],
  ['application/x-www-form-urlencoded', 'a=1&a=2&b=%C3%A9'],
  ['application/octet-stream', '\0\x01'],
  ['application/x-ndjson', '1\n2\n'],
] as const;

async function expectEchoes(listener: RequestListener): Promise<void> {
  const url = `${await serveListener(listener)}/mounted/a`;
  for (const [type, body] of BODIES) {
    const response = await fetch(url, { method: 'POST', headers: { 'content-type': type }, body });
    expect([type, await response.text(), response.headers.get('x-path')]).toEqual([type, body, '/a']);
  }
  const headers = { 'content-type': 'application/json', 'content-encoding': 'gzip' };
  expect(await (await fetch(url, { method: 'POST', headers, body: gzipSync('[1]') })).text()).toBe('[1]');
}

describe.each([
  [4, express4],
  [5, express5],
])('`fetchListener` behind Express %i', (_, express) => {
  it('passes the body to the handler after any built-in parser has consumed it', async () => {
    const parsers = [express.json(), express.text(), express.raw(), express.urlencoded({ extended: true })];
    await expectEchoes(express().use(parsers).use('/mounted', echo));
  });

  it('passes a body of any content type to the handler after a catch-all raw parser', async () => {
    const parser = express.raw({ type: '*/*' });
    await expectEchoes(express().use(parser).use('/mounted', echo));
  });

  it('responds with 500 and calls `onError` if a middleware has discarded the body', async () => {
    const onError = vi.fn();
    const app = express().use(express.text());
    app.use((request, _, next) => void request.resume().on('end', next));
    app.use(fetchListener(async (request) => Response.json(await request.json()), { onError }));
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"a":1}' };
    expect((await fetch(await serveListener(app), init)).status).toBe(500);
    expect(onError).toHaveBeenCalledOnce();
  });
});

it.each([true, false])("`fetchListener` receives the body behind Nest's parsers, with rawBody: %s", async (rawBody) => {
  const app = await NestFactory.create(class AppModule {}, { logger: false, rawBody });
  onTestFinished(() => app.close());
  const express = app.getHttpAdapter().getInstance() as ReturnType<typeof express5>;
  app.getHttpAdapter().setNotFoundHandler = () => express.use('/mounted', echo); // the last route
  await app.init();
  await expectEchoes(express);
});

it('`fetchListener` uses the body parsed by Fastify if it is attached to the raw request', async () => {
  const app = Fastify().post('/', ({ raw, body }, reply) => echo(Object.assign(raw, { body }), reply.hijack().raw));
  onTestFinished(() => app.close());
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  for (const body of ['{"a":1}', '"1"', '1', 'null']) {
    const response = await fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
    expect(await response.text()).toBe(body);
  }
});
