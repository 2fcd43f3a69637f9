import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { answerMetadata, callMetrics, jsonCodec, RequestError, type CallContext } from '../../../../src/entries/rpc.ts';
import { httpClient } from '../../../../src/entries/rpc/http.ts';
import { STATUSES } from '../../../../src/traffic/rpc/status.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';
import { echo, openBody, refusalOf, scene } from './scene.ts';

const fail = (code: string, options = {}): never => {
  throw new RequestError(code, 'no', options);
};

/** `shop.Item` with the name `a` and 5 in stock. */
const ITEM = Uint8Array.of(10, 1, 97, 16, 5);

describe('protocol detection', () => {
  it("uses quorate's protocol for JSON without a Connect-Protocol-Version header", async () => {
    const { send } = scene({ one: () => fail('sold-out') });
    const response = await send('echo/one', '1', { 'content-type': 'application/json' });
    expect([response.status, await response.json()]).toEqual([
      422,
      { code: 'sold-out', message: 'no', outcome: 'failed' },
    ]);
  });

  it('uses Connect for application/proto, even without the version header', async () => {
    const response = await scene().send('shop.Stock/Put', ITEM, { 'content-type': 'application/proto' });
    expect(response.headers.get('content-type')).toBe('application/proto');
    expect(new Uint8Array(await response.arrayBuffer())).toEqual(ITEM);
  });

  it.each(['application/proto', 'application/grpc'])(
    "keeps using quorate's protocol when a custom codec has the type %s",
    async (type) => {
      const codecs = [{ ...jsonCodec(), type }];
      const { handler } = scene({}, {}, { codecs });
      const fetch = (path: unknown, init?: RequestInit) => handler(new Request(`http://api${path as string}`, init));
      expect(await httpClient({ fetch, codecs }).service(echo).one([1])).toEqual([1]);
    },
  );

  it('rejects a gRPC request with 415 and suggests openGrpcServer', async () => {
    const response = await scene().send('echo/one', '', { 'content-type': 'application/grpc+proto' });
    expect([response.status, await response.text()]).toEqual([415, expect.stringContaining('openGrpcServer')]);
  });

  it("strips Connect's headers from the metadata, so that a handler can forward it safely", async () => {
    const { unary } = scene({ one: (_, { metadata }) => metadata });
    const response = await unary('echo/one', '1', { 'connect-timeout-ms': '9999999', 'x-plan': 'gold' });
    expect(await response.json()).toEqual({ host: 'api', 'x-plan': 'gold' });
  });
});

describe('a unary Connect call', () => {
  it('is routed under `prefix`', async () => {
    expect(await (await scene({}, { prefix: '/api' }).unary('api/echo/one', '[1]')).json()).toEqual([1]);
  });

  it("uses Protobuf's JSON mapping for a method from a .proto file", async () => {
    expect(await (await scene().unary('shop.Stock/Put', '{"in_stock":5}')).json()).toEqual({ inStock: '5' });
  });

  it.each(['', '{}'])('accepts the body "%s" for a method without input', async (body) => {
    expect((await scene().unary('echo/none', body)).status).toBe(200);
  });

  it('accepts an empty body as a Protobuf message with default values', async () => {
    const response = await scene().unary('shop.Stock/Put', '', { 'content-type': 'application/proto' });
    expect([response.status, await response.text()]).toEqual([200, '']);
  });

  it.each([
    ['an unknown method', 'echo/other', {}, 404, 'unimplemented', 'unknown-method'],
    ['an unknown codec', 'echo/one', { 'content-type': 'application/proto' }, 415, 'unknown', 'unsupported-type'],
    ['a form content type', 'echo/one', { 'content-type': 'text/plain' }, 415, 'unknown', 'unsupported-type'],
    [
      'a streaming content type',
      'echo/one',
      { 'content-type': 'application/connect+json' },
      415,
      'unknown',
      'unsupported-type',
    ],
    ['a streaming method', 'echo/down', {}, 415, 'unknown', 'unsupported-type'],
    ['another protocol version', 'echo/one', { 'connect-protocol-version': '2' }, 400, 'invalid_argument', 'malformed'],
    ['a timeout with a unit', 'echo/one', { 'connect-timeout-ms': '5s' }, 400, 'invalid_argument', 'malformed'],
    ['a zero timeout', 'echo/one', { 'connect-timeout-ms': '0' }, 504, 'deadline_exceeded', 'timeout'],
    ['an unknown compression', 'echo/one', { 'content-encoding': 'br' }, 501, 'unimplemented', 'unsupported-type'],
    ['a body that is not gzip', 'echo/one', { 'content-encoding': 'gzip' }, 400, 'invalid_argument', 'malformed'],
  ])('is refused for %s, with no effect', async (_, path, headers, status, code, own) => {
    const refusal = await refusalOf(scene().unary(path, '1', headers), path);
    expect(refusal).toMatchObject({ status, code, own: { code: own, outcome: 'failed' } });
  });

  it.each(['', '{'])('rejects the body "%s" with `invalid_argument`', async (body) => {
    expect(await refusalOf(scene().unary('echo/one', body))).toMatchObject({ status: 400, code: 'invalid_argument' });
  });

  it('reports a body that a framework has already consumed', async () => {
    const { unary, errors } = scene();
    expect(await refusalOf(unary('echo/none', '', { 'content-length': '2' }))).toMatchObject({ code: 'internal' });
    expect(String(errors)).toContain('before any body parser');
  });
});

describe('Connect errors', () => {
  it('use the HTTP status that Connect specifies for each code', async () => {
    const { unary } = scene({ one: (code) => fail(code as string, { outcome: 'unknown' }) });
    const all = await Promise.all(STATUSES.slice(1).map(([, code]) => refusalOf(unary('echo/one', `"${code}"`))));
    expect(all.map(({ code, status }) => `${code} ${status}`).join(', ')).toBe(
      'canceled 499, unknown 500, invalid_argument 400, deadline_exceeded 504, not_found 404, already_exists 409, ' +
        'permission_denied 403, resource_exhausted 429, failed_precondition 400, aborted 409, out_of_range 400, ' +
        'unimplemented 501, internal 500, unavailable 503, data_loss 500, unauthenticated 401',
    );
  });

  it('carry code, outcome, details and the retry delay', async () => {
    const more = { details: { left: 0 }, retryAfterMs: 1500 };
    const refusal = await refusalOf(scene({ one: () => fail('sold-out', more) }).unary('echo/one', '1'));
    expect(refusal.own).toMatchObject({ code: 'sold-out', outcome: 'failed', ...more });
    expect(refusal.headers).toMatchObject({ 'quorate-error': 'sold-out; failed', 'retry-after': '2' });
  });

  it('have their details in base64 without padding', async () => {
    const details = { protobuf: [{ type: 'shop.Item', value: ITEM }] };
    const refusal = await refusalOf(scene({ one: () => fail('not-found', { details }) }).unary('echo/one', '1'));
    expect(refusal.details[0]).toEqual({ type: 'shop.Item', value: 'CgFhEAU' });
  });

  it('omit details larger than a megabyte, and mention this in the message', async () => {
    const { unary } = scene({ one: () => fail('sold-out', { details: 'x'.repeat(1 << 20) }) });
    expect((await refusalOf(unary('echo/one', '1'))).message).toContain('could not be sent');
  });

  it('include WWW-Authenticate for `unauthenticated`', async () => {
    const { unary } = scene({ one: () => fail('unauthenticated') }, { challenge: 'Basic' });
    expect((await refusalOf(unary('echo/one', '1'))).headers['www-authenticate']).toBe('Basic');
  });

  it('do not reveal the message of an unexpected error', async () => {
    const { unary, errors } = scene({ one: () => Promise.reject(new Error('password')) });
    expect(await (await unary('echo/one', '1')).text()).not.toContain('password');
    expect(errors).toHaveLength(1);
  });

  it('have the outcome `unknown` when the output cannot be encoded', async () => {
    const { own } = await refusalOf(scene({ one: () => 1n }).unary('echo/one', '1'));
    expect(own).toMatchObject({ code: 'internal', outcome: 'unknown' });
  });
});

describe('Connect response metadata', () => {
  const withMetadata = (value: string, then: () => unknown) => {
    const one = (_: unknown, context: CallContext) => {
      answerMetadata(context).headers['region'] = 'west';
      answerMetadata(context).trailers['cost'] = value;
      return then();
    };
    return scene({ one }).unary('echo/one', '1');
  };

  it.each([
    ['a successful response', () => 1],
    ['an error response', () => fail('sold-out')],
  ])('is sent in the headers of %s', async (_, then) => {
    const { headers } = await withMetadata('3', then);
    expect([headers.get('region'), headers.get('trailer-cost')]).toEqual(['west', '3']);
  });

  it('fails the call when it is not valid', async () => {
    const { own } = await refusalOf(withMetadata('a\nb', () => 1));
    expect(own).toMatchObject({ code: 'internal', outcome: 'unknown' });
  });

  it("replaces the handler's error when it is not valid", async () => {
    expect((await refusalOf(withMetadata('a\nb', () => fail('sold-out')))).own.code).toBe('internal');
  });
});

describe('the limits of a unary Connect call', () => {
  const text = (bytes: number) => `"${'x'.repeat(bytes - 2)}"`;

  it.each([
    ['identity', (body: string) => body],
    ['gzip', gzipSync],
  ])('a body may be at most `maxBodyBytes` with %s encoding', async (encoding, compress) => {
    const { unary } = scene({}, { maxBodyBytes: 1000 });
    const send = (bytes: number) => unary('echo/one', compress(text(bytes)), { 'content-encoding': encoding });
    expect((await send(1000)).status).toBe(200);
    expect(await refusalOf(send(1001))).toMatchObject({ code: 'resource_exhausted', own: { code: 'too-large' } });
  });

  it("a call times out at its deadline, and its handler's signal is aborted", async () => {
    const [time, begun] = [new VirtualTime(), Promise.withResolvers<AbortSignal>()];
    const { unary } = scene(
      { one: (_, { signal }) => (begun.resolve(signal), Promise.withResolvers<void>().promise) },
      {},
      { clock: time.clock },
    );
    const refusal = refusalOf(unary('echo/one', '1', { 'connect-timeout-ms': '500' }));
    const signal = await begun.promise;
    expect(await time.settled(refusal)).toMatchObject({ status: 504, own: { code: 'timeout', outcome: 'unknown' } });
    expect(signal.aborted).toBe(true);
  });

  it('a call times out without effect if its body does not arrive in time', async () => {
    const time = new VirtualTime();
    const answered = scene({}, {}, { clock: time.clock }).unary('echo/one', openBody().body, {
      'connect-timeout-ms': '500',
    });
    expect((await refusalOf(time.settled(answered))).own).toMatchObject({ code: 'timeout', outcome: 'failed' });
  });

  it('a call counts as cancelled when its caller disconnects', async () => {
    const [caller, metrics] = [new AbortController(), callMetrics()];
    const { unary, server } = scene({ one: () => caller.abort() }, {}, { middleware: [metrics] });
    await unary('echo/one', '1', {}, { signal: caller.signal });
    expect(server.status().running).toBe(0);
    expect(JSON.stringify(metrics.status())).toContain('cancelled');
  });

  it('the handler is not called if the caller has already disconnected', async () => {
    const calls: unknown[] = [];
    await scene({ one: (input) => calls.push(input) }).unary('echo/one', '1', {}, { signal: AbortSignal.abort() });
    expect(calls).toEqual([]);
  });
});

describe('a Connect GET request', () => {
  const get = (path: string, query: string, options = {}) =>
    scene({}, options).send(`${path}?connect=v1&${query}`, null, {}, { method: 'GET' });
  const base64 = (bytes: Uint8Array) => `encoding=proto&base64=1&message=${Buffer.from(bytes).toString('base64url')}`;

  it.each([
    ['base64', base64(ITEM)],
    ['gzip', `compression=gzip&${base64(gzipSync(ITEM))}`],
    ['percent-encoding', 'encoding=proto&message=%0A%01a%10%05'],
  ])('has its message in the URL, with %s', async (_, query) => {
    expect(new Uint8Array(await (await get('shop.Stock/Get', query)).arrayBuffer())).toEqual(ITEM);
  });

  it.each(['shop.Stock/Put', 'shop.Stock/Watch', 'echo/one'])('is refused for %s', async (path) => {
    expect(await refusalOf(get(path, 'encoding=json&message={}'))).toMatchObject({
      status: 405,
      headers: { allow: 'POST' },
    });
  });

  it.each(['', '&message=%0A%01%FF', '&base64=1&message=!'])('refuses the query "%s"', async (query) => {
    expect((await get('shop.Stock/Get', `encoding=proto${query}`)).status).toBe(400);
  });

  it('refuses more than maxBodyBytes', async () => {
    expect((await get('shop.Stock/Get', base64(ITEM), { maxBodyBytes: 4 })).status).toBe(429);
  });
});
