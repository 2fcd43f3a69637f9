import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { resetWarnings } from '../../../src/core/report.ts';
import {
  answerMetadata,
  defineService,
  implement,
  method,
  RequestError,
  rpcServer,
  setCookie,
} from '../../../src/entries/rpc.ts';
import type { CallContext } from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { echo, scene } from './connect/scene.ts';

const call = () => new Request('http://api/echo/one', { method: 'POST' });

it("gives the handler the second argument as the framework's request, or else the `Request`", async () => {
  const seen: unknown[] = [];
  const { handler } = scene({ one: (_, { request }) => seen.push(request) });
  const [request, framework] = [call(), { user: 'ann' }];
  await handler(call(), framework);
  await handler(request);
  expect(seen[0]).toBe(framework);
  expect(seen[1]).toBe(request);
});

it.each(['one', 'down'])('plain HTTP sends the cookies and headers of `%s`', async (name) => {
  resetWarnings();
  const log = vi.fn();
  const one = (_: unknown, context: CallContext) => {
    answerMetadata(context).headers['served-by'] = 'a';
    setCookie(context, 'a=1');
  };
  function* down(_: unknown, context: CallContext) {
    yield one(_, context);
  }
  const { handler } = scene({ one, down }, {}, { log });
  const response = await handler(new Request(`http://api/echo/${name}`, { method: 'POST' }));
  await response.text();
  expect([response.status, response.headers.get('served-by')]).toEqual([200, 'a']);
  expect(response.headers.getSetCookie()).toEqual(['a=1']);
  expect(log).not.toHaveBeenCalled();
});

describe.each(['one', 'down'])('an invalid header of `%s` over plain HTTP', (name) => {
  it.each([undefined, new RequestError('sold-out', '')])('fails the call, and is reported once (%s)', async (error) => {
    const one = (_: unknown, context: CallContext) => {
      answerMetadata(context).headers['bad name'] = 'ok';
      if (error) throw error;
      return [1];
    };
    const { handler, errors } = scene({ one, down: one });
    const response = await handler(new Request(`http://api/echo/${name}`, { method: 'POST' }));
    expect([response.status, await response.json()]).toMatchObject([500, { code: 'internal' }]);
    expect(errors.map(String)).toEqual([expect.stringContaining('a name in metadata')]);
  });
});

it.each([
  [{ 'sec-fetch-site': 'same-site' }, 0],
  [{ origin: 'http://forum' }, 0],
  [{ 'sec-fetch-site': 'same-origin' }, 1],
  [{ origin: 'http://api' }, 1],
  [{ 'sec-fetch-site': 'cross-site', 'content-type': 'application/json' }, 1], // passed a CORS preflight
  [{}, 1],
])('a POST without a body and with the headers %j runs its handler %i times', async (headers, runs) => {
  const one = vi.fn();
  const response = await scene({ one }).handler(new Request('http://api/echo/one', { method: 'POST', headers }));
  expect([one.mock.calls.length, response.status]).toEqual([runs, runs === 0 ? 403 : 200]);
});

it('`httpClient` sends no header that a CORS policy must allow for parsed outputs', async () => {
  const { handler } = scene({ one: () => new Date(5) });
  const names: string[] = [];
  const fetch = (path: unknown, init?: RequestInit) => {
    names.push(...new Headers(init!.headers).keys());
    return handler(new Request(`http://api${path as string}`, init));
  };
  expect(await httpClient({ fetch }).service(echo).one(1)).toEqual(new Date(5));
  expect(names).toEqual(['accept', 'content-type', 'timeout-ms']);
});

it('transforms an output once behind a gateway that forwards only the content type', async () => {
  const output = z.number().transform((cents) => cents / 100);
  const shop = defineService('shop', { price: method({ output }) });
  const handler = httpHandler(rpcServer({ services: [implement(shop, { price: () => 1999 })] }));
  const client = httpClient({
    fetch(path, init) {
      const headers = { 'content-type': new Headers(init!.headers).get('content-type')! };
      return handler(new Request(`http://api${path as string}`, { ...init, headers }));
    },
  });
  expect(await client.service(shop).price()).toBe(19.99);
});

it('sends a header whose name has capitals', async () => {
  const { handler } = scene({ one: (_, context) => (answerMetadata(context).headers['Cache-Control'] = 'no-store') });
  expect((await handler(call())).headers.get('cache-control')).toBe('no-store');
});

it("takes the caller's address from Hono's context", async () => {
  const { handler } = scene({ one: (_, { remoteAddress }) => remoteAddress });
  const hono = { env: { incoming: { socket: { remoteAddress: '::ffff:10.0.0.1' } } } };
  expect(await (await handler(call(), hono)).json()).toBe('10.0.0.1');
});
