import { createRequire } from 'node:module';
import type { RequestHandler } from 'express';
import { describe, expect, it, onTestFinished } from 'vitest';
import { reverseProxy } from '../../../src/entries/http/node.ts';
import { SmallServer } from '../../traffic/health/node/small-server.ts';
import { installFrameworks } from './install.ts';

installFrameworks();
const load = createRequire(import.meta.url);
const cors = load('cors') as (options: { origin: string }) => RequestHandler;

describe.each(['express', 'express-4'])('the proxy in %s', (name) => {
  const express = load(name) as typeof import('express');
  const json = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{ "a": 1 }' };

  /** Mounts the proxy at `/api`, behind the given middleware. The upstream server echoes the path and the body. */
  async function mountBehind(...middleware: RequestHandler[]): Promise<{ url: string; errors: unknown[] }> {
    const server = await SmallServer.http((request, response) => {
      response.setHeader('access-control-allow-origin', '*').write(`${request.url} `);
      request.pipe(response);
    });
    const errors: unknown[] = [];
    const proxy = reverseProxy({ servers: [server.node], onError: (error) => errors.push(error) });
    onTestFinished(() => proxy.close());
    const front = await SmallServer.http(express().use('/api', ...middleware, proxy));
    return { url: `http://${front.node}/api/users?a=1`, errors };
  }

  it('forwards the body and the path relative to the mount point', async () => {
    const { url } = await mountBehind();
    expect(await (await fetch(url, json)).text()).toBe('/users?a=1 { "a": 1 }');
  });

  it('forwards the full path if a middleware restores `originalUrl`', async () => {
    const { url } = await mountBehind((request, _, next) => {
      request.url = request.originalUrl;
      next();
    });
    expect(await (await fetch(url)).text()).toBe('/api/users?a=1 ');
  });

  it('fails with a helpful error only if express.json() has consumed the body', async () => {
    const { url, errors } = await mountBehind(express.json());
    expect((await fetch(url, json)).status).toBe(503);
    expect(await (await fetch(url, { method: 'POST', body: 'text' })).text()).toBe('/users?a=1 text');
    expect(errors).toMatchObject([{ message: expect.stringContaining('before any body parser') }]);
  });

  it('keeps the `Access-Control-Allow-Origin` header from `cors()` instead of the upstream header', async () => {
    const { url } = await mountBehind(cors({ origin: 'https://shop.example' }));
    expect((await fetch(url)).headers.get('access-control-allow-origin')).toBe('https://shop.example');
  });
});
