import { describe, expect, it, vi } from 'vitest';
import { pauseInBackground } from '../../../src/base/waiting/index.js';
import { RoundRobin } from '../../../src/entries/balancer.js';
import {
  authentication,
  defineService,
  implement,
  limited,
  method,
  RequestError,
  rpcClient,
  rpcServer,
  type CallContext,
} from '../../../src/entries/rpc.js';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.js';
import { catchWarnings } from '../../support/warnings.js';
import { Scene } from './scene.js';
import { handlers, math, services } from './guards-fixtures.js';

async function scene(own: Partial<typeof handlers> = {}, options = {}) {
  const time = new Scene();
  const server = await time.server('server', implement(math, { ...handlers, ...own }), options);
  const client = await time.client(['server']);
  return { time, server, client, ...client.service(math) };
}

/** A source that gives these lists, and then fails with an error or stays open. */
function sourceOf(lists: readonly unknown[], skipInvalid = false): AsyncIterable<string[]> {
  async function* source(): AsyncGenerator<string[]> {
    for (const list of lists) {
      if (list instanceof Error) throw list;
      yield list as string[];
    }
    await new Promise(() => {});
  }
  return Object.assign(source(), { skipInvalid });
}

it.each<[string, () => unknown]>([
  ['stream is "all"', () => method({ stream: 'all' as never })],
  ['timeoutMs is 0', () => method({ timeoutMs: 0 })],
  ['name is "a/b"', () => defineService('a/b', {})],
  ['a name in methods is "a b"', () => defineService('a', { 'a b': method() })],
  ['a name in methods is "then"', () => defineService('a', { then: method() })],
  ['a name in methods is "toString"', () => defineService('a', { toString: method() } as never)],
  ['handlers.half is undefined', () => implement(math, { ...handlers, half: undefined as never })],
  ['services is "math/echo"', () => rpcServer({ services: [...services, ...services] })],
  ['policy is an object', () => limited({} as never)],
  ['prefix is "/api/"', () => httpHandler(rpcServer({ services }), { prefix: '/api/' })],
  ['type is "text/xml"', () => httpClient({ fetch, type: 'text/xml' as never })],
  ['budget is 3', () => rpcClient({ transport: new Scene().transport('a'), servers: [], budget: 3 as never })],
])('refuses a program in which %s', (message, make) => {
  expect(make).toThrow(message);
});

describe('a schema that answers later', () => {
  it('refuses input before the handler runs, and output after', async () => {
    const { time, half } = await scene();
    expect(await time.settled(half(4))).toBe(2);
    const details = { issues: [{ message: 'odd', path: ['n'] }] };
    expect(await time.rejection(half(1))).toMatchObject({ code: 'invalid-input', outcome: 'failed', details });
    expect(await time.rejection(half(2))).toMatchObject({ code: 'invalid-output', outcome: 'unknown' });
  });

  it.each([
    [1, 'invalid-input'],
    [2, 'invalid-output'],
  ])('refuses the second item of a stream, %d', async (second, code) => {
    const { time, halves } = await scene();
    const items = halves([4, second]);
    expect(await time.settled(items.next())).toMatchObject({ value: 2 });
    expect(await time.rejection(items.next())).toMatchObject({ code, outcome: 'unknown' });
  });
});

describe('a stream is refused', () => {
  it('whose input is not iterable', async () => {
    const { time, halves } = await scene();
    expect(await time.rejection(halves(4 as never).next())).toMatchObject({ code: 'invalid-option' });
  });

  it('that the caller did not open', async () => {
    const { time, client } = await scene();
    const older = client.service(defineService('math', { halves: method() }));
    expect(await time.rejection(older.halves())).toMatchObject({ code: 'not-supported', outcome: 'failed' });
  });

  it('on a transport that does not keep the order', async () => {
    const time = new Scene();
    const transport = time.transport('client');
    const channel = transport.channel.bind(transport);
    vi.spyOn(transport, 'channel').mockImplementation((name: string) => {
      const own = channel(name);
      return Object.defineProperty(own, 'supports', { value: { ...own.supports, ordered: false } });
    });
    const { halves } = (await time.client(['server'], { transport })).service(math);
    expect(await time.rejection(halves([]).next())).toMatchObject({ code: 'not-supported' });
  });
});

describe('the signal of a handler', () => {
  it('has aborted when it is first read after the caller gave up', async () => {
    let aborted: boolean | undefined;
    const { time, echo } = await scene({
      async echo(_, context) {
        await pauseInBackground(time.clock, 50);
        aborted = context.signal.aborted;
      },
    });
    const controller = new AbortController();
    const call = echo(1, { signal: controller.signal });
    await time.clock.run(10);
    controller.abort();
    await time.rejection(call);
    await time.until(() => aborted !== undefined);
    expect(aborted).toBe(true);
  });
});

describe('authentication that answers later', () => {
  const users = authentication(async ({ metadata: { user } }) => {
    if (user === 'broken') throw new Error('password');
    if (user === 'banned') throw new RequestError('permission-denied', 'no');
    return user;
  });

  it.each([
    [{ user: 'ada' }, 'ada'],
    [{}, 'unauthenticated'],
    [{ user: 'broken' }, 'unauthenticated'],
    [{ user: 'banned' }, 'permission-denied'],
  ])('answers %j with %s', async (metadata, expected) => {
    const { time, echo } = await scene({ echo: (_, context) => users.of(context) }, { middleware: [users] });
    expect(await time.settled(echo(1, { metadata }).catch((error: RequestError) => error.code))).toBe(expected);
  });

  it('knows nobody in a call that did not pass it', () => {
    expect(() => users.of({} as CallContext)).toThrow('not authenticated');
  });
});

describe('a transport', () => {
  it('has one server at a time, and a closed one listens nowhere', async () => {
    const time = new Scene();
    const transport = time.transport('server');
    const [first, second] = [rpcServer({ services, clock: time.clock }), rpcServer({ services, clock: time.clock })];
    first.listen(transport);
    expect(() => second.listen(transport)).toThrow('another RPC server listens');
    await first.close();
    expect(() => first.listen(transport)).toThrow('is closed');
    second.listen(transport);
    expect(await time.settled((await time.client(['server'])).service(math).echo(1))).toBe(1);
  });

  it('with only a client says that it serves nothing', async () => {
    const time = new Scene();
    await time.client([], { transport: time.transport('other') });
    const { echo } = (await time.client(['other'])).service(math);
    expect(await time.rejection(echo(1, { timeoutMs: 50 }))).toMatchObject({ code: 'not-served', outcome: 'failed' });
  });

  it('stays in use until its last client closes, and then takes a new one', async () => {
    const time = new Scene();
    await time.server('server', services);
    const transport = time.transport('client');
    for (let round = 0; round < 2; round++) {
      const [first, second] = [
        await time.client(['server'], { transport }),
        await time.client(['server'], { transport }),
      ];
      const { echo, halves } = second.service(math);
      await first.close();
      expect(await time.settled(halves([4]).next())).toMatchObject({ value: 2 });
      const open = time.rejection(echo(1));
      await second.close();
      expect(await open).toMatchObject({ code: 'closed', outcome: 'unknown' });
    }
  });

  it('stays in use by its server when a client closes', async () => {
    const time = new Scene();
    const transport = time.transport('server');
    rpcServer({ services, clock: time.clock }).listen(transport);
    await (await time.client([], { transport })).close();
    expect(await time.settled((await time.client(['server'])).service(math).echo(1))).toBe(1);
  });

  it('is left free by a client that cannot start', () => {
    const transport = new Scene().transport('client');
    expect(() => rpcClient({ transport, servers: 'a' })).toThrow('servers is "a"');
    transport.channel('rpc').listen({ message() {} });
  });
});

describe('a source of servers', () => {
  it.each([
    ['fails', [new Error('DNS is away')], /has no servers: DNS is away/, 1],
    ['lists only servers that drain', [[{ node: 'server', weight: 0 }]], /all 1 servers .* are draining/, 0],
  ])('that %s is named by the error of a call', async (_, lists, message, reports) => {
    const [time, onError] = [new Scene(), vi.fn()];
    const { echo } = (await time.client(sourceOf(lists), { onError })).service(math);
    expect(await time.rejection(echo(1, { timeoutMs: 50 }))).toMatchObject({
      code: 'no-node',
      message: expect.stringMatching(message),
    });
    expect(onError).toHaveBeenCalledTimes(reports);
  });

  it('of several processes loses only the entry that is no node id', async () => {
    const [time, onError, balancer] = [new Scene(), vi.fn(), new RoundRobin()];
    await time.client(sourceOf([['old'], ['x'.repeat(500), 'server']], true), { onError, balancer });
    await time.until(() => onError.mock.calls.length > 0);
    expect(balancer.nodes).toEqual(['server']);
  });

  it('is no reason to warn when nobody is registered, nor to report when the client closes', async () => {
    const [time, warnings, onError] = [new Scene(), catchWarnings(), vi.fn()];
    await time.client(sourceOf([[]], true));
    await (await time.client(sourceOf([]), { onError })).close();
    await time.clock.run(10);
    expect([warnings, onError.mock.calls]).toEqual([[], []]);
  });
});

describe('httpClient', () => {
  const json = { headers: { 'content-type': 'application/json' } };
  const clientOf = (answer: () => Response) => httpClient({ fetch: async () => answer() }).service(math);

  it.each([
    ['a page of a proxy', () => new Response('<html>', { status: 502 }), 'unavailable'],
    ['a page of another server', () => new Response('<html>', { status: 404 }), 'not-rpc'],
    ['JSON of another server', () => new Response('{"error":1}', { ...json, status: 400 }), 'not-rpc'],
    ['a page with status 200', () => new Response('<html>'), 'not-rpc'],
  ])('does not take %s for an answer', async (_, answer, code) => {
    await expect(clientOf(answer).echo(1)).rejects.toMatchObject({ code, outcome: 'unknown' });
    await expect(clientOf(answer).halves([]).next()).rejects.toMatchObject({ code, outcome: 'unknown' });
  });

  it('says that the call may have happened when its answer cannot be read', async () => {
    const { echo } = clientOf(() => new Response('{', json));
    await expect(echo(1)).rejects.toMatchObject({ code: 'malformed', outcome: 'unknown' });
  });

  it('keeps the words of the network', async () => {
    const { echo } = httpClient({
      fetch: () => Promise.reject(new TypeError('fetch failed', { cause: new Error('read ECONNRESET') })),
    }).service(math);
    await expect(echo(1)).rejects.toMatchObject({
      code: 'connection-lost',
      message: expect.stringContaining('ECONNRESET'),
    });
  });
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
  ])('answers JSON to %s with %d', async (path, status) => {
    expect((await post(path, 'application/json')).status).toBe(status);
  });

  it('keeps the code of an error whose details cannot be written', async () => {
    const echo = (): Promise<never> => Promise.reject(new RequestError('sold-out', 'no', { details: 1n }));
    const response = await post('/api/math/echo', 'application/json', {}, { echo });
    expect(await response.json()).toEqual({ code: 'sold-out', message: 'no', outcome: 'failed' });
  });

  it('blames the caller for bytes that a codec of the program cannot read', async () => {
    const codec = { encode: () => new Uint8Array(), decode: () => JSON.parse('{') as unknown };
    const codecs = [{ type: 'application/cbor', of: () => ({ input: codec, output: codec }) }];
    expect((await post('/api/math/echo', 'application/cbor', { codecs })).status).toBe(400);
  });
});
