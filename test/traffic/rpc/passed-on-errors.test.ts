import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { markCallResult, markCommandRefusal } from '../../../src/core/outcome.ts';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { ClosedError, httpStatusOf, QuorateError, TimeoutError } from '../../../src/entries/core.ts';
import { openRequests } from '../../../src/entries/host.ts';
import { RefusedError, Retry } from '../../../src/entries/resilience.ts';
import {
  defineService,
  idempotencyKeys,
  implement,
  method,
  RequestError,
  rpcServer,
  type,
  type RpcServer,
  type RpcServerOptions,
} from '../../../src/entries/rpc.ts';
import { grpcClient, openGrpcServer } from '../../../src/entries/rpc/grpc.ts';
import { httpHandler } from '../../../src/entries/rpc/http.ts';
import { FinalError } from '../../../src/entries/transaction.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { envelope } from '../../../src/traffic/rpc/envelopes.ts';
import { errorForCaller, isCallError, markCallError } from '../../../src/traffic/rpc/errors.ts';
import { LIMITED_LINES } from '../../../src/traffic/rpc/http/lines.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { TRANSPORTS } from './promises/transports.ts';

const shop = defineService('shop', { buy: method(), list: method({ output: type<number>(), stream: 'server' }) });
const SECRET = 'db.internal:5432';
const outage = () => Promise.reject(new QuorateError('unavailable', `cannot connect to ${SECRET}`));
const errorOf = (call: Promise<unknown>) =>
  call.then(
    () => expect.unreachable(),
    (error: unknown) => error as RequestError,
  );

/** The refusal of a state's command. */
const refusedCommand = () =>
  Promise.reject(markCommandRefusal(new RequestError('sold-out', 'none is left', { details: { left: 0 } })));

/** A nested request that its peer refuses. */
async function refusedRequest(): Promise<never> {
  const network = new MemoryNetwork();
  const handler = () => Promise.reject(new RequestError('sold-out', 'none is left', { details: { left: 0 } }));
  await using _ = openRequests(network.transport('stock').channel('c'), { handler });
  await using requests = openRequests(network.transport('shop').channel('c'));
  return (await requests.request('stock', null)) as never;
}

async function connect(protocol: string, server: RpcServer) {
  if (protocol !== 'gRPC') return (await TRANSPORTS[protocol]!.connect([server], {})).client;
  const grpc = await openGrpcServer(server, { listen: { host: '127.0.0.1', port: 0 } });
  const client = grpcClient({ servers: [`127.0.0.1:${grpc.port}`] });
  onTestFinished(() => client.close().then(() => grpc.close()));
  return client;
}

async function start(protocol: string, buy: () => Promise<never>, options: Partial<RpcServerOptions> = {}) {
  const [onError, handler] = [vi.fn(), vi.fn(buy)];
  async function* list() {
    yield 1;
    await buy();
  }
  const server = rpcServer({ services: [implement(shop, { buy: handler, list })], onError, ...options });
  const reported = () => onError.mock.calls.map(([error]) => (error as Error).message);
  return { ...(await connect(protocol, server)).service(shop), handler, reported };
}

describe.each(['TCP', 'fetch', 'gRPC'])('over %s', (protocol) => {
  it("a state's refusal is unknown, keeps its details and status, and is not retried by a policy", async () => {
    const { buy, handler, reported } = await start(protocol, refusedCommand);
    const error = await errorOf(new Retry({ idempotent: true, backoffMs: 0 }).run(() => buy()));
    expect(error).toMatchObject({ code: 'sold-out', outcome: 'unknown', details: { left: 0 } });
    expect([httpStatusOf(error), handler.mock.calls.length, reported()]).toEqual([422, 1, []]);
  });

  it("a state's refusal keeps its message, and is not reported", async () => {
    const { buy, reported } = await start(protocol, refusedCommand);
    expect([(await errorOf(buy())).message, reported()]).toEqual(['none is left', []]);
  });

  it("a peer's refusal keeps its code and status, but not its message or details", async () => {
    const { buy, reported } = await start(protocol, refusedRequest);
    const error = await errorOf(buy());
    expect([error.code, httpStatusOf(error), error.details]).toEqual(['sold-out', 422, undefined]);
    expect([error.message.includes('none'), reported()]).toEqual([false, ['none is left']]);
  });

  it("hides and reports the message of a nested server's outage", async () => {
    const nested = () => Promise.reject(markCallResult(new RequestError('unavailable', SECRET)));
    const { buy, reported } = await start(protocol, nested);
    expect([(await errorOf(buy())).message.includes(SECRET), reported()]).toEqual([false, [SECRET]]);
  });

  it("another part's error keeps its code, and its message goes only to `onError`", async () => {
    const { buy, list, reported } = await start(protocol, outage);
    const read = async () => {
      for await (const item of list()) void item;
    };
    for (const error of [await errorOf(buy()), await errorOf(read())]) {
      expect(error).toMatchObject({ code: 'unavailable', outcome: 'unknown' });
      expect(error.message).not.toContain(SECRET);
    }
    expect(reported()).toEqual(Array(2).fill(`cannot connect to ${SECRET}`));
  });
});

describe('an RPC server', () => {
  class NotFound extends RequestError {}

  it.each([
    [new RequestError('not-found', 'no such order'), 'failed'],
    [new NotFound('not-found', 'no such order'), 'failed'],
    [new QuorateError('no-such-order', 'no such order'), 'unknown'],
  ])('sends the message of an error that the handler created, and does not report it (%#)', async (thrown, outcome) => {
    const { buy, reported } = await start('TCP', () => Promise.reject(thrown));
    expect(await errorOf(buy())).toMatchObject({ code: thrown.code, message: 'no such order', outcome });
    expect(reported()).toEqual([]);
  });

  it.each([
    ['an outage', outage, 1],
    ['a nested error without a code', () => passOn(new RequestError('failed', SECRET, { outcome: 'unknown' }))(), 1],
    ['a refusal', refusedRequest, 0],
  ])('without `onError` and `log`, makes the matching number of warnings for %s', async (_, buy, count) => {
    const warnings = catchWarnings();
    const server = rpcServer({ services: [implement(shop, { buy, list: () => [] })] });
    await errorOf((await connect('TCP', server)).service(shop).buy());
    expect(warnings).toHaveLength(count);
  });

  it("hides and reports the message of a state's refusal that is the server's fault", async () => {
    const refusal = markCommandRefusal(new RequestError('unavailable', SECRET));
    const { buy, reported } = await start('TCP', () => Promise.reject(refusal));
    expect([(await errorOf(buy())).message.includes(SECRET), reported()]).toEqual([false, [SECRET]]);
  });

  it("hides the message of another part's refusal that no handler wrote for callers", async () => {
    const { buy } = await start('TCP', () => Promise.reject(markCallResult(new QuorateError('conflict', SECRET))));
    const error = await errorOf(buy());
    expect([error.code, error.message.includes(SECRET)]).toEqual(['conflict', false]);
  });

  /** A handler whose nested RPC call fails with this error. */
  const passOn = (error: RequestError) => () => (markCallError(error), Promise.reject(error));

  it.each([
    ['failed', undefined],
    ['cancelled', undefined],
    ['conflict', undefined],
    ['dependency-failed', { code: 'unreachable' }],
    ['dependency-failed', { code: 'failed' }],
  ])('hides and reports a nested %s with the details %j', async (code, details) => {
    const { buy, reported } = await start(
      'TCP',
      passOn(new RequestError(code, SECRET, { outcome: 'unknown', details })),
    );
    expect([(await errorOf(buy())).message.includes(SECRET), reported()]).toEqual([false, [SECRET]]);
  });

  it.each([
    new RequestError('conflict', 'none is left'),
    new RequestError('cancelled', 'none is left'),
    new RequestError('not-found', 'none is left', { outcome: 'unknown' }),
    new RequestError('dependency-failed', 'none is left', { outcome: 'unknown', details: { code: 'sold-out' } }),
  ])('hides and reports the nested refusal $code', async (error) => {
    const { buy, reported } = await start('TCP', passOn(error));
    expect([(await errorOf(buy())).message.includes('none is left'), reported()]).toEqual([false, ['none is left']]);
  });

  it('does not let a client repeat a handler that passes on `not-owner`', async () => {
    const notOwner = () => Promise.reject(markCallResult(new RequestError('not-owner', 'look up the owner')));
    const { buy, handler } = await start('TCP', notOwner);
    expect(await errorOf(buy())).toMatchObject({ code: 'not-owner', outcome: 'unknown' });
    expect(handler).toHaveBeenCalledOnce();
  });

  it('hides the message of an `internal` error that the handler created', async () => {
    const { buy } = await start('TCP', () =>
      Promise.reject(new RequestError('internal', SECRET, { outcome: 'unknown' })),
    );
    const error = await errorOf(buy());
    expect([error.code, error.outcome, error.message.includes(SECRET)]).toEqual(['internal', 'unknown', false]);
  });

  it('hides and reports a passed-on `not-owner` whose outcome is unknown', async () => {
    const thrown = new QuorateError('not-owner', SECRET, { outcome: 'unknown' });
    const { buy, reported } = await start('TCP', () => Promise.reject(thrown));
    expect((await errorOf(buy())).message).not.toContain(SECRET);
    expect(reported()).toEqual([SECRET]);
  });

  it("answers with the outcome unknown for a handler's `FinalError`", async () => {
    const { buy } = await start('TCP', () => Promise.reject(new FinalError('no')));
    expect(await errorOf(buy())).toMatchObject({ code: 'final', outcome: 'unknown' });
  });

  it('answers with status 500 for a passed-on library error that has no status of its own', async () => {
    const { buy } = await start('TCP', () => Promise.reject(new ClosedError('the store')));
    expect(httpStatusOf(await errorOf(buy()))).toBe(500);
  });

  it.each([
    ['hides and reports an outage', new QuorateError('unavailable', SECRET), [SECRET]],
    ['hides and reports a closed store', new QuorateError('closed', SECRET), [SECRET]],
    ['sends a refusal', new RefusedError('rate-limited', SECRET), []],
  ])('%s in middleware, and keeps its outcome', async (_, thrown, reports) => {
    const { buy, reported } = await start('fetch', outage, { middleware: [() => () => Promise.reject(thrown)] });
    const error = await errorOf(buy());
    expect(error).toMatchObject({ code: thrown.code, outcome: 'failed' });
    expect([reported(), error.message.includes(SECRET)]).toEqual([reports, reports.length === 0]);
  });

  it('keeps an idempotency key after a passed-on refusal, and replays the refusal', async () => {
    const middleware = [idempotencyKeys({ store: memoryStore(), owner: () => 'ann' })];
    const { buy, handler } = await start('TCP', refusedCommand, { middleware });
    const call = () => errorOf(buy(undefined, { metadata: { 'idempotency-key': 'order-7' } }));
    for (const error of [await call(), await call()]) {
      expect([error.code, error.outcome, httpStatusOf(error)]).toEqual(['sold-out', 'unknown', 422]);
      expect(error.message).toBe('none is left');
    }
    expect(handler).toHaveBeenCalledOnce();
  });
});

describe('the response to a passed-on refusal', () => {
  function serve(buy: () => Promise<never> = refusedRequest) {
    async function* list() {
      yield 1;
      await buy();
    }
    return rpcServer({ services: [implement(shop, { buy, list })], onError() {} });
  }

  it.each([{ accept: 'application/json', 'timeout-ms': '5000' }, { accept: 'application/json' }])(
    'has the outcome unknown for an HTTP client that sends %j',
    async (headers) => {
      const response = await httpHandler(serve())(new Request('http://shop/shop/buy', { method: 'POST', headers }));
      expect([response.status, response.headers.get('quorate-error')]).toEqual([422, 'sold-out; unknown']);
      expect(await response.json()).toMatchObject({ outcome: 'unknown' });
    },
  );

  it('has the outcome unknown at the end of a stream', async () => {
    const request = new Request('http://shop/shop/list', { method: 'POST', headers: { accept: LIMITED_LINES } });
    const lines = (await (await httpHandler(serve())(request)).text()).trim().split('\n');
    expect(JSON.parse(lines.at(-1)!)).toMatchObject({ error: { outcome: 'unknown', refused: true } });
  });

  it.each([
    ['grpc-node-quorate', 'unknown', new RequestError('sold-out', '')],
    ['grpc-go/1.60.0', 'unknown', new RequestError('sold-out', '')],
  ])('tells the gRPC client %s the outcome %s (%#)', async (agent, outcome, error) => {
    const server = serve(() => Promise.reject(markCallResult(error)));
    await using grpc = await openGrpcServer(server, { listen: { host: '127.0.0.1', port: 0 } });
    const session = connectHttp2(`http://127.0.0.1:${grpc.port}`);
    const headers = { ':method': 'POST', ':path': '/shop/buy', 'content-type': 'application/grpc+json' };
    const call = session
      .request({ ...headers, 'user-agent': agent, 'grpc-accept-encoding': 'identity,gzip' })
      .end(envelope(0, Buffer.from('null')));
    const [trailers] = (await once(call, 'response')) as [Record<string, string>];
    session.destroy();
    expect(Buffer.from(trailers['grpc-status-details-bin']!, 'base64').toString()).toMatch(
      RegExp(`outcome..${outcome}`, 's'),
    );
  });
});

describe('the error of a nested RPC call', () => {
  const fromCall = (error: Error) => (markCallError(error), error);

  it('counts as a timeout of that call only with both its mark and its code', () => {
    const errors = [
      fromCall(new TimeoutError('stock', 5)),
      new TimeoutError('the store', 5),
      fromCall(new RequestError('sold-out', '')),
    ];
    expect(errors.map((error) => isCallError(error, 'timeout'))).toEqual([true, false, false]);
  });

  it.each([
    ['sold-out', { code: 'sku-7' }],
    ['dependency-failed', undefined],
  ])('is named by its code %s if it has the details %j', (code, details) => {
    const error = errorForCaller(fromCall(new RequestError(code, '', { outcome: 'unknown', details })), true);
    expect(error).toMatchObject({ code: 'dependency-failed', details: { code } });
  });
});

describe('a handler of `openRequests`', () => {
  it('sends a passed-on refusal as `failed` with `afterEffects`', async () => {
    const network = new MemoryNetwork();
    await using _ = openRequests(network.transport('a').channel('c'), { handler: refusedRequest });
    const transport = network.transport('b');
    const channel = transport.channel('c');
    const answer = new Promise((resolve) => channel.listen({ message: (_, message) => resolve(message) }));
    channel.send('a', { type: 'request', run: 1, id: 1, body: null });
    expect(await answer).toMatchObject({ code: 'sold-out', outcome: 'failed', afterEffects: true });
  });

  it.each([
    ['makes a passed-on error unknown', refusedRequest, 'unknown'],
    ['keeps the outcome of its own error', () => Promise.reject(new RequestError('sold-out', '')), 'failed'],
  ])('%s', async (_, handler, outcome) => {
    const network = new MemoryNetwork();
    await using _server = openRequests(network.transport('a').channel('c'), { handler });
    await using client = openRequests(network.transport('b').channel('c'));
    const error = await errorOf(client.request('a', null));
    expect([error.code, error.outcome, httpStatusOf(error)]).toEqual(['sold-out', outcome, 422]);
  });
});
