import { describe, expect, it, vi } from 'vitest';
import { Retry } from '../../../../src/entries/resilience.ts';
import { defineService, implement, method, RequestError, rpcServer, type } from '../../../../src/entries/rpc.ts';
import { httpClient, httpHandler, type HttpHandlerOptions } from '../../../../src/entries/rpc/http.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { Scene } from '../scene.ts';
import { clientOf, serve } from './transports.ts';

const any = type<unknown>();
const bank = defineService('bank', {
  pay: method({ input: any, output: any }),
  ping: method(),
  list: method({ output: any, stream: 'server' }),
  take: method({ input: any, output: any, stream: 'client' }),
});

const JSON_TYPE = { 'content-type': 'application/json' };
const LINES_TYPE = { 'content-type': 'application/x-ndjson' };
const clock = new VirtualClock();
const answering = (answer: () => Response) => httpClient({ fetch: async () => answer(), clock }).service(bank);
const failingBody = (): ReadableStream =>
  new ReadableStream({ pull: (body) => body.error(new TypeError('terminated')) });
const errorBody = (code: string): string => JSON.stringify({ code, message: 'no', outcome: 'failed' });

describe('a response from a gateway', () => {
  const bodies: readonly (() => BodyInit)[] = [
    () => '',
    () => '<h1>Gateway</h1>',
    () => '{"code":"draining","mess',
    () => '{"code":"GATEWAY","message":"no"}',
    () => '{"code":14,"message":"no","outcome":"failed"}',
    () => errorBody('upstream'),
    failingBody,
  ];

  it.each([
    [500, 'not-rpc'],
    [502, 'unavailable'],
    [503, 'unavailable'],
    [504, 'unavailable'],
  ])('maps status %d to `%s`, whatever the body', async (status, code) => {
    for (const type of ['application/json', 'application/msgpack', 'text/html']) {
      for (const body of bodies) {
        const client = answering(() => new Response(body(), { status, headers: { 'content-type': type } }));
        await expect(client.pay(1)).rejects.toMatchObject({ code, outcome: 'unknown' });
        await expect(client.list().next()).rejects.toMatchObject({ code, outcome: 'unknown' });
      }
    }
  });

  it.each([
    [503, 'draining', 'failed'],
    [422, 'sold-out', 'failed'],
    [504, 'timeout', 'unknown'],
  ])("is distinguished from an older RPC server's error with status %d", async (status, code, outcome) => {
    const client = answering(() => new Response(errorBody(code), { status, headers: JSON_TYPE }));
    await expect(client.pay(1)).rejects.toMatchObject({ code, outcome });
  });

  it('has the outcome `unknown` if its status is 200 and its body is invalid', async () => {
    for (const body of [() => '', () => '{"a', failingBody]) {
      const call = answering(() => new Response(body(), { headers: JSON_TYPE })).pay(1);
      await expect(call).rejects.toMatchObject({ outcome: 'unknown' });
    }
    for (const body of [() => '', () => '{"a', () => '{"a":1}\n', () => '{"error":"no"}\n', failingBody]) {
      const items = answering(() => new Response(body(), { headers: LINES_TYPE })).list();
      await expect(items.next()).rejects.toMatchObject({ outcome: 'unknown' });
    }
  });

  it.each([
    ['7', 7000],
    [new Date(clock.wall() + 9000).toUTCString(), 9000],
    ['soon', undefined],
    ['-1', undefined],
  ])('sets `retryAfterMs` from Retry-After: %s', async (field, retryAfterMs) => {
    const client = answering(() => new Response('', { status: 429, headers: { 'retry-after': field } }));
    await expect(client.pay(1)).rejects.toMatchObject({ code: 'rate-limited', retryAfterMs });
  });

  it.each([
    ['a login page', '/login', 200, '{}', { code: 'not-rpc', outcome: 'unknown' }],
    ['a refusal', '/v2/bank/pay', 405, errorBody('method-not-allowed'), { outcome: 'unknown' }],
    ["the method's new URL", '/v2/bank/pay', 200, '{"left":1}', { left: 1 }],
  ])('may be a redirect to %s', async (_, location, status, body, expected) => {
    const url = await serve(({ url: path }, response) => {
      if (path === location) response.writeHead(status, JSON_TYPE).end(body);
      else response.writeHead(status === 405 ? 303 : 307, { location }).end();
    });
    const call = clientOf(url).service(bank).pay(undefined);
    expect(await call.catch((error: unknown) => error)).toMatchObject(expected);
  });
});

function handlerOf(run: () => unknown, options: HttpHandlerOptions = {}) {
  const services = [implement(bank, { pay: run, ping: () => void run(), take: run, list: () => [] })];
  return httpHandler(rpcServer({ services }), options);
}

const post = (path: string, init: RequestInit = {}): Request =>
  new Request(`http://api/bank/${path}`, { method: 'POST', headers: JSON_TYPE, ...init });

const refusing = (code: string, retryAfterMs?: number) => (): never => {
  throw new RequestError(code, 'no', { retryAfterMs });
};

describe('response headers', () => {
  it.each([
    ['allow', 'POST, PUT', () => 1, {}, 'GET'],
    ['www-authenticate', 'Bearer', refusing('unauthenticated'), {}, 'POST'],
    ['www-authenticate', 'Basic realm="a"', refusing('unauthenticated'), { challenge: 'Basic realm="a"' }, 'POST'],
    ['retry-after', '2', refusing('rate-limited', 1001), {}, 'POST'],
    ['retry-after', null, refusing('rate-limited', Infinity), {}, 'POST'],
    ['content-length', '5', () => 12345, {}, 'POST'],
  ])('include %s: %s', async (name, value, run, options, verb) => {
    expect((await handlerOf(run, options)(post('pay', { method: verb }))).headers.get(name)).toBe(value);
  });

  it('cannot have a line break injected through `challenge`', () => {
    expect(() => handlerOf(() => 1, { challenge: 'a\nb' })).toThrow('challenge is');
  });
});

describe('a request whose body was already consumed', () => {
  async function used(request: Request): Promise<Request> {
    const reader = request.body!.getReader();
    while (!(await reader.read()).done);
    reader.releaseLock();
    return request;
  }

  it.each<[string, () => Request | Promise<Request>]>([
    ['read', () => used(post('pay', { body: '1' }))],
    ['empty, with a length', () => post('pay', { body: '', headers: { ...JSON_TYPE, 'content-length': '7' } })],
    ['empty, in chunks', () => post('pay', { body: '', headers: { ...JSON_TYPE, 'transfer-encoding': 'chunked' } })],
    ['a stream that was read', () => used(post('take', { body: '1\n', headers: LINES_TYPE }))],
    ['a missing stream', () => post('take', { headers: { ...LINES_TYPE, 'content-length': '7' } })],
  ])('runs no handler, and is reported: %s', async (_, request) => {
    const [run, onError] = [vi.fn(), vi.fn()];
    expect((await handlerOf(run, { onError })(await request())).status).toBe(500);
    expect(run).not.toHaveBeenCalled();
    expect(String(onError.mock.calls)).toContain('before any body parser');
  });

  it('is not confused with an empty chunked body for a method without input', async () => {
    const request = post('ping', { body: '', headers: { ...JSON_TYPE, 'transfer-encoding': 'chunked' } });
    expect((await handlerOf(() => {})(request)).status).toBe(200);
  });
});

describe("a server's `retryAfterMs`", () => {
  it.each([
    ['the client', 'overloaded'],
    ['Retry', 'rate-limited'],
  ])('elapses before %s tries again', async (_, code) => {
    const time = new Scene();
    const times: number[] = [];
    const pay = (): unknown => times.push(time.clock.now()) > 1 || refusing(code, 700)();
    await time.server('server', implement(bank, { pay, ping() {}, take: pay, list: () => [] }));
    const client = (await time.client(['server'])).service(bank);
    const retry = new Retry({ clock: time.clock, maxAttempts: code === 'overloaded' ? 1 : 2 });
    expect(await time.settled(retry.run(() => client.pay(1)))).toBe(true);
    expect(times[1]! - times[0]!).toBeGreaterThanOrEqual(700);
  });
});
