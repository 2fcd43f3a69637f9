import { describe, expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { callSpans } from '../../../src/entries/metrics.ts';
import {
  callMetrics,
  defineService,
  implement,
  jsonCodec,
  logging,
  method,
  RequestError,
  rpcServer,
  tracing,
  type,
  type CallContext,
  type CallRecord,
  type Middleware,
  type RpcServerOptions,
  type Span,
} from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { FakeOpenTelemetry } from '../../tools/metrics/fake-opentelemetry.ts';
import { Scene } from './scene.ts';

const shop = defineService('shop', {
  get: method({ output: type<unknown>() }),
  sum: method({ input: type<number>(), output: type<unknown>(), stream: 'client' }),
  list: method({ output: type<unknown>(), stream: 'server' }),
});

type Protocol = 'a transport' | 'a transport with a codec' | 'HTTP';

/** Starts a server whose methods all return the result of `output`, and collects its logs, spans and metrics. */
async function scene(protocol: Protocol, output: (time: Scene) => unknown, more: Partial<RpcServerOptions> = {}) {
  const time = new Scene({ maxMessageBytes: 2000 });
  const { clock } = time;
  const [records, spans, metrics, onError] = [[] as CallRecord[], [] as Span[], callMetrics(), vi.fn()];
  const middleware = [tracing({ onSpan: (span) => spans.push(span) }), logging((one) => records.push(one)), metrics];
  const get = (): unknown => output(time);
  const services = [implement(shop, { get, sum: get, list: async () => [await get()] })];
  const server = await time.server('server', services, { middleware, onError, ...more });
  const handler = httpHandler(server);
  const client =
    protocol === 'HTTP'
      ? httpClient({ fetch: (path, init) => handler(new Request(`http://api${path as string}`, init)), clock })
      : await time.client(['server'], { codecs: protocol === 'a transport' ? [] : [jsonCodec()] });
  const { get: unary, sum, list } = client.service(shop);
  const calls = {
    get: (options = {}) => unary(undefined, options),
    sum: (options = {}) => sum([], options),
    async list(options = {}) {
      for await (const item of list(undefined, options)) void item;
    },
  };
  /** Returns the code that the caller got, followed by the codes in the log, span and metrics. */
  const codes = async (name: keyof typeof calls, options = {}): Promise<unknown[]> => {
    const got = await time.settled(
      calls[name](options).then(
        () => 'ok',
        (error: RequestError) => error.code,
      ),
    );
    await time.until(() => records.length > 0);
    const [counted = 'ok'] = Object.keys(metrics.status()[`shop/${name}`]!.errors);
    expect(server.status().running).toBe(0);
    return [got, ...records.map(({ code }) => code), ...spans.map(({ code = 'ok' }) => code), counted];
  };
  return { time, codes, calls, records, spans, onError };
}

const all = (code: string): string[] => Array<string>(4).fill(code);
const throwBug = (): never => {
  throw new TypeError('a secret');
};

describe.each<Protocol>(['a transport', 'a transport with a codec', 'HTTP'])(
  'log, span and metrics over %s',
  (protocol) => {
    it.each(['get', 'sum', 'list'] as const)('record `ok` for a successful call to `%s`', async (name) => {
      expect(await (await scene(protocol, () => 1)).codes(name)).toEqual(all('ok'));
    });

    it.each([
      ['get', 'internal', 1],
      ['sum', 'internal', 1],
      ['list', 'internal', 1],
    ] as const)(
      "record the caller's error code when the output of `%s` cannot be encoded",
      async (name, code, reports) => {
        const { codes, onError } = await scene(protocol, () => ({ list: new Set() }));
        expect(await codes(name)).toEqual(all(code));
        expect(onError).toHaveBeenCalledTimes(reports);
      },
    );

    it('record `timeout` when the deadline passes before the handler returns', async () => {
      const { codes } = await scene(protocol, ({ clock }) => sleepInBackground(clock, 100));
      expect(await codes('get', { timeoutMs: 20 })).toEqual(all('timeout'));
    });

    it('record `cancelled` when the caller aborts', async () => {
      const controller = new AbortController();
      const { codes } = await scene(protocol, ({ clock }) => {
        controller.abort(new RequestError('cancelled', 'enough'));
        return sleepInBackground(clock, 100);
      });
      expect(await codes('get', { signal: controller.signal })).toEqual(all('cancelled'));
    });

    it("include an unexpected error's message as plain data, although the caller never sees it", async () => {
      const { time, calls, records, spans } = await scene(protocol, throwBug);
      expect(String(await time.rejection(calls.get()))).not.toContain('a secret');
      const plain = JSON.parse(JSON.stringify([records[0], spans[0]])) as unknown;
      const said = { code: 'internal', message: 'a secret' };
      expect(plain).toMatchObject([{ ...said, stack: expect.stringContaining('what-the-caller-got') }, said]);
    });
  },
);

describe.each<Protocol>(['a transport', 'a transport with a codec'])('log, span and metrics over %s', (protocol) => {
  it.each([
    ['get', 'reply-dropped'],
    ['sum', 'reply-dropped'],
    ['list', 'too-large'],
  ] as const)("record the caller's error code when the output of `%s` is too large", async (name, code) => {
    expect(await (await scene(protocol, () => 'x'.repeat(2000))).codes(name)).toEqual(all(code));
  });
});

it("log, span and metrics over HTTP record `too-large` for an item above the client's limit", async () => {
  const length = (8 << 20) - '{"result":""}'.length;
  expect(await (await scene('HTTP', () => 'x'.repeat(length))).codes('list')).toEqual(all('ok'));
  expect(await (await scene('HTTP', () => 'x'.repeat(length + 1))).codes('list')).toEqual(all('too-large'));
});

describe('the log of a server', () => {
  it('records the code that the caller received, even if outer middleware changed it', async () => {
    const records: CallRecord[] = [];
    const refuse: Middleware<CallContext> = (next) => async (input, context) => {
      await next(input, context);
      throw new RequestError('refused', 'no');
    };
    const { time, calls } = await scene('a transport', () => 1, {
      middleware: [refuse, logging((record) => records.push(record))],
    });
    await time.rejection(calls.get());
    expect(records).toMatchObject([{ code: 'refused' }]);
  });

  it('records a call even if middleware runs the handler after the response was sent', async () => {
    const records: CallRecord[] = [];
    const later: Middleware<CallContext> = (next) => (input, context) =>
      queueMicrotask(() => void next(input, context));
    const middleware = [later, logging((record) => records.push(record))];
    const { time, calls } = await scene('a transport', () => 1, { middleware });
    await time.settled(calls.get());
    expect(records).toMatchObject([{ code: 'ok' }]);
  });
});

describe('an OpenTelemetry span', () => {
  it("records the caller's error code, the message and the exception", async () => {
    const fake = new FakeOpenTelemetry();
    const { time, calls } = await scene('a transport', () => new Set(), {
      middleware: [callSpans(fake.api, { side: 'server' })],
    });
    await time.rejection(calls.get());
    expect(fake.spans).toMatchObject([{ attributes: { 'rpc.status_code': 'internal', 'error.type': 'internal' } }]);
    expect(fake.errors).toEqual([expect.stringContaining('cannot hold'), expect.any(Error)]);
  });

  it('appears as `traceparent` in the log record, even on the server that starts the trace', async () => {
    const [fake, write] = [new FakeOpenTelemetry(), vi.fn()];
    const middleware = [callSpans(fake.api, { side: 'server' }), logging(write)];
    const { time, calls } = await scene('a transport', () => 1, { middleware });
    await time.settled(calls.get());
    expect(write.mock.calls).toMatchObject([[{ traceparent: expect.any(String) as string }]]);
  });
});

describe('an error from a nested call', () => {
  it.each([1, 2, 3])(
    'reaches the caller through %d services as `dependency-failed`, with its code in `details`',
    async (hops) => {
      const time = new Scene();
      const codes: string[] = [];
      const serve = (id: string, get: (_: void, context: CallContext) => unknown): Promise<unknown> =>
        time.server(id, implement(shop, { get, sum: throwBug, list: throwBug }), {
          middleware: [logging(({ code }) => codes.push(code))],
        });
      const clientOf = async (id: string) =>
        (await time.client([id], { transport: time.transport(`to-${id}`) })).service(shop);
      await serve('s0', () => Promise.reject(new RequestError('sold-out', 'none is left')));
      for (let hop = 1; hop <= hops; hop++) {
        const next = await clientOf(`s${hop - 1}`);
        await serve(`s${hop}`, (_, within) => next.get(undefined, { within }));
      }
      expect(await time.rejection((await clientOf(`s${hops}`)).get())).toMatchObject({
        code: 'dependency-failed',
        details: { code: 'sold-out' },
        message: "a nested call failed (sold-out); the server's option onError gets the reason",
      });
      expect(codes).toEqual(['sold-out', ...Array<string>(hops).fill('dependency-failed')]);
    },
  );
});

describe('an unexpected handler error without onError', () => {
  it.each([
    ['causes one warning that names the method', [], [/service: shop, method: get\): a secret/]],
    ['causes no warning if the logging middleware records it', [logging(() => {})], []],
  ])('%s', async (_, middleware, expected) => {
    const [time, warnings] = [new Scene(), catchWarnings()];
    await time.server('server', implement(shop, { get: throwBug, sum: throwBug, list: throwBug }), { middleware });
    const { get } = (await time.client(['server'])).service(shop);
    for (let i = 0; i < 3; i++) await time.rejection(get());
    expect(warnings.map(({ message }) => message)).toEqual(
      expected.map((text) => expect.stringMatching(text) as unknown),
    );
  });
});

describe('the log of a client', () => {
  it('records the result code of each call', async () => {
    const time = new Scene();
    const codes: string[] = [];
    await time.server('server', implement(shop, { get: () => 1, sum: throwBug, list: throwBug }), { onError() {} });
    const client = await time.client(['server'], { middleware: [logging(({ code }) => codes.push(code))] });
    await time.settled(client.service(shop).get());
    await time.rejection(client.service(shop).sum([]));
    expect(codes).toEqual(['ok', 'internal']);
  });
});

describe('httpHandler', () => {
  it('calls onError for an already consumed body, but not for a malformed request', async () => {
    const onError = vi.fn();
    const handler = httpHandler(
      rpcServer({ services: [implement(shop, { get: throwBug, sum: throwBug, list: throwBug })] }),
      {
        onError,
      },
    );
    const request = (): Request =>
      new Request('http://api/shop/get', {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: '{',
      });
    expect((await handler(request())).status).toBe(400);
    expect(onError).not.toHaveBeenCalled();
    const used = request();
    await used.text();
    expect((await handler(used)).status).toBe(500);
    expect(onError).toHaveBeenCalledOnce();
  });
});
