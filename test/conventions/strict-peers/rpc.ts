import { expect, vi } from 'vitest';
import { defineService, implement, method, RequestError, rpcServer, type } from 'quorate/rpc';
import { httpClient, httpHandler } from 'quorate/rpc/http';
import { statusFields } from '../../../src/traffic/rpc/grpc/fields.ts';
import type { Rows } from '../parts.ts';

const output = type<string>();
const shop = implement(
  defineService('shop', {
    name: method({ output }),
    busy: method({ output }),
    news: method({ output, stream: 'server' }),
  }),
  {
    name: () => 'é😀',
    busy: () => Promise.reject(new RequestError('rate-limited', 'later', { retryAfterMs: 1200 })),
    async *news() {
      yield 'sale';
    },
  },
);

const responseHas = (verb: string, name: string, headers: object) => async () => {
  await using server = rpcServer({ services: [shop] });
  const response = await httpHandler(server)(new Request(`http://localhost/shop/${name}`, { method: verb }));
  await response.text();
  expect(Object.fromEntries(response.headers)).toMatchObject(headers);
};

export default {
  'rpc/http': {
    'an RPC response over HTTP states its length in bytes': responseHas('POST', 'name', {
      'content-length': '8',
      'content-type': 'application/json',
    }),
    'an RPC response over HTTP states Retry-After in whole seconds, rounded up': responseHas('POST', 'busy', {
      'retry-after': '2',
    }),
    'an RPC response over HTTP states the allowed methods': responseHas('DELETE', 'name', { allow: 'POST, PUT' }),
    'an RPC response over HTTP states that proxies must not buffer a stream': responseHas('POST', 'news', {
      'x-accel-buffering': 'no',
      'cache-control': 'no-transform',
    }),

    async '`httpClient` declares a streamed request body as half-duplex, which `fetch` requires'() {
      const service = defineService('shop', { fill: method({ input: output, output, stream: 'client' }) });
      const fetch = vi.fn(async (_url: unknown, _init?: RequestInit) => Response.json('done'));
      await httpClient({ fetch }).service(service).fill(['a', 'b']);
      expect(fetch.mock.lastCall![1]).toMatchObject({ body: expect.any(ReadableStream), duplex: 'half' });
    },
  },

  'rpc/grpc': {
    '`grpc-message` has no space at either end, which HTTP/2 forbids, and only printable ASCII'() {
      const fields = statusFields({ code: 2, message: ' 5% of é\n ok ', details: [] });
      expect(fields['grpc-message']).toBe('%205%25 of %C3%A9%0A ok%20');
    },
  },
} satisfies Rows;
