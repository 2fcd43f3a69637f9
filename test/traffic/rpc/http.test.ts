import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { RequestError } from '../../../src/entries/host.ts';
import { balancedFetch } from '../../../src/entries/http.ts';
import { fetchListener } from '../../../src/entries/http/node.ts';
import { defineService, implement, method, rpcServer, type, type CallContext } from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

const stock = defineService('stock', {
  reserve: method({ input: type<{ item: string }>(), output: type<{ left: number }>() }),
  count: method({ output: type<number>(), idempotent: true }),
  echo: method({ input: type<unknown>(), output: type<unknown>() }),
});

let context: CallContext;
const handlers = {
  reserve: ({ item }: { readonly item: string }, given: CallContext) => {
    context = given;
    if (item === 'none') throw new RequestError('sold-out', 'none is left', { details: { item } });
    if (item === 'bug') throw new TypeError('password');
    return { left: 4 };
  },
  count: () => 7,
  echo: (value: unknown) => value,
};
const handler = httpHandler(rpcServer({ services: [implement(stock, handlers)] }), { maxBodyBytes: 1000 });

const unencodableHandler = httpHandler(
  rpcServer({ services: [implement(stock, { ...handlers, count: () => 1n as never })] }),
);

/** Sends a plain request to the handler, and returns the status and the JSON body. */
async function ask(path: string, init: RequestInit = {}): Promise<readonly [number, unknown]> {
  const headers = { 'content-type': 'application/json' };
  const response = await handler(new Request(`http://api${path}`, { method: 'POST', headers, ...init }));
  return [response.status, await response.json()];
}

const never = (): Promise<never> => new Promise(() => {});

describe('httpHandler', () => {
  it('answers with the output as JSON', async () => {
    expect(await ask('/stock/reserve', { body: '{"item":"a"}' })).toEqual([200, { left: 4 }]);
  });

  it('names the limit and its option when a body is too large', async () => {
    const [, error] = await ask('/stock/echo', { body: ' '.repeat(1001) });
    expect(error).toMatchObject({ message: expect.stringMatching(/1000 bytes.*maxBodyBytes/) });
  });

  it('maps headers to metadata, and `timeout-ms` to `timeLeftMs`', async () => {
    const headers = { 'content-type': 'application/json; charset=utf-8', 'X-User': 'a', 'timeout-ms': '60000' };
    await ask('/stock/reserve', { body: '{"item":"a"}', headers });
    expect(context.metadata).toMatchObject({ 'x-user': 'a' });
    expect(context.timeLeftMs).toBeGreaterThan(1000);
    expect(context.timeLeftMs).toBeLessThanOrEqual(60_000);
  });

  it('responds with 504 when the deadline aborts a handler', async () => {
    const clock = new VirtualClock();
    const sleep = (_: unknown, { signal }: CallContext): Promise<never> =>
      new Promise((_resolve, reject) => {
        signal.addEventListener('abort', () => reject(new DOMException('stopped', 'AbortError')));
      });
    const services = [implement(stock, { ...handlers, echo: sleep })];
    const request = new Request('http://api/stock/echo', { method: 'POST', headers: { 'timeout-ms': '50' } });
    const answer = httpHandler(rpcServer({ services, clock }))(request);
    await clock.run(50);
    expect((await answer).status).toBe(504);
    expect(await (await answer).json()).toMatchObject({ code: 'timeout', outcome: 'unknown' });
  });

  it('responds with 504 at the deadline even if the handler ignores its signal', async () => {
    const clock = new VirtualClock();
    const services = [implement(stock, { ...handlers, echo: () => new Promise<never>(() => {}) })];
    const request = new Request('http://api/stock/echo', { method: 'POST', headers: { 'timeout-ms': '50' } });
    const answer = httpHandler(rpcServer({ services, clock }))(request);
    await clock.run(50);
    expect((await answer).status).toBe(504);
  });

  it.each<[string, string, RequestInit, number, string]>([
    ['an unknown method', '/stock/sell', {}, 404, 'unknown-method'],
    ['a path that is too short', '/stock', {}, 404, 'unknown-method'],
    ['a GET request', '/stock/count', { method: 'GET' }, 405, 'method-not-allowed'],
    ['a body that is not JSON', '/stock/reserve', { body: '{' }, 400, 'malformed'],
    [
      'an unsupported content type',
      '/stock/reserve',
      { body: 'a=1', headers: { 'content-type': 'x/y' } },
      415,
      'unsupported-type',
    ],
    ['a body without content type', '/stock/echo', { headers: {}, body: new Blob(['1']) }, 415, 'unsupported-type'],
    ['a body above the limit', '/stock/reserve', { body: ' '.repeat(1001) }, 413, 'too-large'],
    ['a non-numeric timeout', '/stock/count', { headers: { 'timeout-ms': '1s' } }, 400, 'malformed'],
    ['a RequestError from the handler', '/stock/reserve', { body: '{"item":"none"}' }, 422, 'sold-out'],
    ['an unexpected exception', '/stock/reserve', { body: '{"item":"bug"}' }, 500, 'internal'],
  ])('returns the matching status and error code for %s', async (_, path, init, status, code) => {
    const [answered, body] = await ask(path, init);
    expect([answered, body]).toEqual([status, expect.objectContaining({ code })]);
    expect(JSON.stringify(body)).not.toContain('password');
  });
});

describe('httpClient', () => {
  const client = httpClient({ fetch: (path, init) => handler(new Request(`http://api${path as string}`, init)) });
  const { reserve, count, echo } = client.service(stock);

  it('calls methods with and without input', async () => {
    expect(await reserve({ item: 'a' })).toEqual({ left: 4 });
    expect(await count()).toBe(7);
  });

  it('rejects with the code, outcome and details of the server', async () => {
    const error = { code: 'sold-out', outcome: 'failed', details: { item: 'none' } };
    await expect(reserve({ item: 'none' })).rejects.toMatchObject(error);
  });

  it('sends bytes as MessagePack, and refuses them as JSON', async () => {
    const fetch = (path: unknown, init?: RequestInit): Promise<Response> =>
      handler(new Request(`http://api${path as string}`, init));
    const packed = httpClient({ fetch, type: 'application/msgpack' }).service(stock);
    const bytes = new Uint8Array([1, 2]);
    expect(await packed.echo(bytes)).toEqual(bytes);
    await expect(echo(bytes)).rejects.toMatchObject({ code: 'not-encodable' });
  });

  it('accepts an infinite or very long `timeoutMs`, but not NaN', async () => {
    expect(await count(undefined, { timeoutMs: Infinity })).toBe(7);
    expect(await count(undefined, { timeoutMs: 1e12 })).toBe(7);
    await expect(count(undefined, { timeoutMs: NaN })).rejects.toThrow('timeoutMs is NaN');
  });

  it('accepts a response whose content type has a charset', async () => {
    const fetch = async (path: unknown, init?: RequestInit): Promise<Response> => {
      const { body, status } = await handler(new Request(`http://api${path as string}`, init));
      return new Response(body, { status, headers: { 'content-type': 'application/json; charset=utf-8' } });
    };
    expect(await httpClient({ fetch }).service(stock).count()).toBe(7);
  });

  it.each([['application/json'], ['application/msgpack']] as const)(
    'reports the outcome `unknown` when the output cannot be encoded as %s',
    async (type) => {
      const fetch = (path: unknown, init?: RequestInit): Promise<Response> =>
        unencodableHandler(new Request(`http://api${path as string}`, init));
      const error = { code: 'internal', outcome: 'unknown', message: expect.not.stringContaining('bigint') as string };
      await expect(httpClient({ fetch, type }).service(stock).count()).rejects.toMatchObject(error);
    },
  );

  it('refuses input that JSON cannot represent, before it is sent', async () => {
    await expect(echo(1n)).rejects.toMatchObject({ code: 'not-encodable', outcome: 'failed' });
  });

  it('rejects with `timeout` after `timeoutMs`', async () => {
    const clock = new VirtualClock();
    const slow = httpClient({ fetch: (_, init) => untilAborted(init!.signal!), clock }).service(stock);
    const call = expect(slow.count(undefined, { timeoutMs: 50 })).rejects.toMatchObject({ code: 'timeout' });
    await clock.run(50);
    await call;
  });

  it("reports a gateway's 502 page as `unavailable` with an unknown outcome", async () => {
    const between = httpClient({ fetch: async () => new Response('<h1>Bad gateway</h1>', { status: 502 }) });
    const error = { code: 'unavailable', outcome: 'unknown' };
    await expect(between.service(stock).count()).rejects.toMatchObject(error);
  });
});

function untilAborted(signal: AbortSignal): Promise<never> {
  signal.addEventListener('abort', () => aborted(signal.reason));
  let aborted!: (reason: unknown) => void;
  return Promise.race([never(), new Promise<never>((_, reject) => (aborted = reject))]);
}

describe('over a socket', () => {
  let server: Server;
  let url: string;

  beforeAll(async () => {
    server = createServer(fetchListener(handler));
    await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });

  afterAll(() => {
    server.closeAllConnections();
    server.close();
  });

  it('a request with the headers of `curl --json` is served', async () => {
    const headers = { 'content-type': 'application/json', accept: 'application/json', 'user-agent': 'curl/8.14.1' };
    const response = await fetch(`${url}/stock/reserve`, { method: 'POST', headers, body: '{"item":"a"}' });
    expect(await response.text()).toBe('{"left":4}');
  });

  it('httpClient can send its calls through balancedFetch', async () => {
    await using api = balancedFetch({ servers: [url] });
    expect(await httpClient({ fetch: api.fetch }).service(stock).count()).toBe(7);
  });
});

describe('global headers that are not valid metadata', () => {
  const onward = async (metadata: Record<string, string>): Promise<unknown> => {
    const client = httpClient({ fetch: (path, init) => handler(new Request(`http://api${path as string}`, init)) });
    await client.service(stock).reserve({ item: 'a' }, { within: { metadata } });
    return context.metadata;
  };

  it.each([
    ['global-user', 'René'],
    ['global-a+b', '1'],
  ])('are dropped from nested calls instead of failing them: %s', async (name, value) => {
    expect(await onward({ [name]: value })).not.toHaveProperty([name]);
  });

  it('are propagated with tabs replaced by spaces', async () => {
    expect(await onward({ 'global-list': 'a,\tb' })).toMatchObject({ 'global-list': 'a, b' });
  });
});
