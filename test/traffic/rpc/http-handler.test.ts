import { describe, expect, it } from 'vitest';
import { defineService, implement, method, RequestError, rpcServer, type } from '../../../src/entries/rpc.ts';
import { httpHandler } from '../../../src/entries/rpc/http.ts';
import { handlers, math } from './math-service.ts';

const shop = defineService('shop', { ask: method({ input: type<null>(), output: type<unknown>() }) });

it('a path with extra segments after the method fails with `unknown-method`', async () => {
  const handle = httpHandler(rpcServer({ services: [implement(shop, { ask: () => 1 })] }));
  const response = await handle(new Request('http://localhost/shop/ask/more', { method: 'POST' }));
  expect(await response.json()).toMatchObject({ code: 'unknown-method' });
});

describe('httpHandler', () => {
  const post = (path: string, type: string, options = {}, own = {}): Promise<Response> =>
    httpHandler(rpcServer({ services: [implement(math, { ...handlers, ...own })], ...options }), { prefix: '/api' })(
      new Request(`http://api${path}`, { method: 'POST', headers: { 'content-type': type }, body: '1' }),
    );

  it.each([
    ['/api/math/echo', 200],
    ['/ipa/math/echo', 404],
    ['/api/math/halves', 415],
  ])('responds to a JSON POST to %s with %d', async (path, status) => {
    expect((await post(path, 'application/json')).status).toBe(status);
  });

  it('keeps the code of an error whose details cannot be encoded', async () => {
    const echo = (): Promise<never> => Promise.reject(new RequestError('sold-out', 'no', { details: 1n }));
    const response = await post('/api/math/echo', 'application/json', {}, { echo });
    expect(await response.json()).toEqual({ code: 'sold-out', message: 'no', outcome: 'failed' });
  });

  it('responds with 400 when a custom codec cannot decode the body', async () => {
    const codec = { encode: () => new Uint8Array(), decode: () => JSON.parse('{') as unknown };
    const codecs = [{ type: 'application/cbor', of: () => ({ input: codec, output: codec }) }];
    expect((await post('/api/math/echo', 'application/cbor', { codecs })).status).toBe(400);
  });
});
