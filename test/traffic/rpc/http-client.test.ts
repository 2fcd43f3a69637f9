import { describe, expect, it } from 'vitest';
import { defineService, jsonCodec, method, type } from 'quorate/rpc';
import { httpClient, type HttpClientOptions } from 'quorate/rpc/http';
import { VirtualClock } from 'quorate/testing';
import { math } from './math-service.ts';

/** A client whose requests are all refused with this status and code. */
function refusedClient(status: number, code: string, options: Partial<HttpClientOptions> = {}) {
  const headers: Headers[] = [];
  const fetch: HttpClientOptions['fetch'] = async (_, init) => {
    headers.push(new Headers(init?.headers));
    return Response.json({ code, message: 'no', outcome: 'failed' }, { status });
  };
  return {
    client: httpClient({ fetch, clock: new VirtualClock(), ...options }),
    sent: (name: string) => headers.map((one) => one.get(name)),
  };
}

it("`httpClient` tries the service's codec, then the client's codecs, then JSON on status 415", async () => {
  const named = (type: string) => ({ ...jsonCodec(), type });
  const { client, sent } = refusedClient(415, 'unsupported-type', { codecs: ['x/a', 'x/b'].map(named) });
  await expect(client.service({ ...math, codec: named('x/own') }).echo(1)).rejects.toThrow('no');
  expect(sent('content-type')).toEqual(['x/own', 'x/a', 'x/b', 'application/json']);
});

it('`httpClient` sends its timeout in the `timeout-ms` header, rounded up', async () => {
  const { client, sent } = refusedClient(422, 'sold-out', { timeoutMs: 70.2 });
  await expect(client.service(math).echo(1)).rejects.toThrow('no');
  expect(sent('timeout-ms')).toEqual(['71']);
});

it.each([
  [422, 'sold-out', 'failed'],
  [502, 'dependency-failed', 'unknown'],
])(
  'a %i response with the error code `%s` in its body but not its headers has the outcome `%s`',
  async (status, code, outcome) => {
    await expect(refusedClient(status, code).client.service(math).echo(1)).rejects.toMatchObject({ outcome });
  },
);

const shop = defineService('shop', { ask: method({ input: type<null>(), output: type<unknown>() }) });

it("a gateway's 504 is reported as `unavailable` with an unknown outcome", async () => {
  const fetch = async (): Promise<Response> => new Response('too slow', { status: 504 });
  await expect(httpClient({ fetch }).service(shop).ask(null)).rejects.toMatchObject({
    code: 'unavailable',
    outcome: 'unknown',
  });
});

it('a stream over HTTP may have empty lines that end with a carriage return', async () => {
  const feed = defineService('feed', { read: method({ output: type<number>(), stream: 'server' }) });
  const headers = { 'content-type': 'application/x-ndjson' };
  const fetch = async (): Promise<Response> => new Response('\r\n{"result":1}\r\n{"end":1}\r\n', { headers });
  const items = httpClient({ fetch }).service(feed).read();
  expect([await items.next(), await items.next()]).toMatchObject([{ value: 1 }, { done: true }]);
});

describe('httpClient', () => {
  const json = { headers: { 'content-type': 'application/json' } };
  const clientOf = (answer: () => Response) => httpClient({ fetch: async () => answer() }).service(math);

  it.each([
    ["a proxy's error page", () => new Response('<html>', { status: 502 }), 'unavailable'],
    ["another server's error page", () => new Response('<html>', { status: 404 }), 'not-rpc'],
    ["another server's JSON", () => new Response('{"error":1}', { ...json, status: 400 }), 'not-rpc'],
    ['a page with status 200', () => new Response('<html>'), 'not-rpc'],
  ])('does not mistake %s for an RPC response', async (_, answer, code) => {
    await expect(clientOf(answer).echo(1)).rejects.toMatchObject({ code, outcome: 'unknown' });
    await expect(clientOf(answer).halves([]).next()).rejects.toMatchObject({ code, outcome: 'unknown' });
  });

  it('reports the outcome `unknown` when the response cannot be parsed', async () => {
    const { echo } = clientOf(() => new Response('{', json));
    await expect(echo(1)).rejects.toMatchObject({ code: 'malformed', outcome: 'unknown' });
  });

  it('includes the underlying network error in its message', async () => {
    const { echo } = httpClient({
      fetch: () => Promise.reject(new TypeError('fetch failed', { cause: new Error('read ECONNRESET') })),
    }).service(math);
    await expect(echo(1)).rejects.toMatchObject({
      code: 'connection-lost',
      message: expect.stringContaining('ECONNRESET'),
    });
  });
});
