import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import {
  authentication,
  defineService,
  idempotencyKeys,
  implement,
  limited,
  logging,
  method,
  RequestError,
  rpcClient,
  rpcServer,
  tracing,
  type,
  type CallContext,
  type Middleware,
} from 'quorate/rpc';
import { memoryStore } from 'quorate/coordination';
import { RateLimiter } from 'quorate/resilience';
import { MemoryNetwork } from 'quorate/transport/memory';
import { resetWarnings } from '../../../src/core/report.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { messages, scene } from './connect/scene.ts';

beforeEach(resetWarnings);

const shop = defineService('shop', { order: method({ output: type<unknown>() }) });

function counting() {
  let orders = 0;
  return { order: (): unknown => ++orders };
}

function setUp(middleware: Middleware<CallContext>[] = [], handlers = counting()) {
  const network = new MemoryNetwork();
  rpcServer({ services: [implement(shop, handlers)], middleware }).listen(network.transport('a'));
  const client = rpcClient({ transport: network.transport('client'), servers: ['a'] });
  onTestFinished(() => client.close());
  return client.service(shop);
}

it('a subclass of RequestError keeps its outcome', async () => {
  class SoldOut extends RequestError {}
  const order = () => Promise.reject(new SoldOut('sold-out', 'no tea'));
  await expect(setUp([], { order }).order()).rejects.toMatchObject({ code: 'sold-out', outcome: 'failed' });
});

describe('authentication', () => {
  it.each([false, '', NaN, new Error('no'), Promise.resolve(false), (function* () {})()])(
    'refuses the identity %o',
    async (identity) => {
      const warnings = catchWarnings();
      await expect(setUp([authentication<NonNullable<unknown>>(() => identity)]).order()).rejects.toMatchObject({
        code: 'unauthenticated',
      });
      expect(warnings).toHaveLength(0);
    },
  );

  it.each([[0], [[]], [true], [['admin']]])('accepts the identity %j without a warning', async (identity) => {
    const warnings = catchWarnings();
    expect([await setUp([authentication(() => identity)]).order(), warnings.length]).toEqual([1, 0]);
  });
});

describe('an idempotency key', () => {
  it.each([undefined, null])('does not deduplicate calls when it is %s', async (key) => {
    const { order } = setUp([idempotencyKeys({ store: memoryStore(), owner: () => 'ann' })]);
    const options = { metadata: { 'idempotency-key': key as never } };
    expect([await order(undefined, options), await order(undefined, options)]).toEqual([1, 2]);
  });
});

it.each([
  ['timeout', 'unknown'],
  ['connection-lost', 'unknown'],
  ['reply-dropped', 'unknown'],
  ['invalid-output', 'unknown'],
  ['dependency-failed', 'unknown'],
  ['internal', 'unknown'],
  ['unavailable', 'failed'],
  ['sold-out', 'failed'],
])('a RequestError with the code `%s` has the outcome `%s` unless it states one', (code, outcome) => {
  for (const Class of [RequestError, class extends RequestError {}])
    expect(
      [undefined, 'failed' as const].map((stated) => new Class(code, '', stated && { outcome: stated })),
    ).toMatchObject([{ outcome }, { outcome: 'failed' }]);
});

it('a handler is called as a method of its object', async () => {
  const handlers = {
    left: 3,
    order() {
      return this.left;
    },
  };
  expect(await setUp([], handlers).order()).toBe(3);
});

describe('middleware', () => {
  it('limits calls by an async key', async () => {
    const client = setUp([limited(new RateLimiter({ limit: 1, windowMs: 1e9 }), { key: async () => 'ann' })]);
    await client.order();
    await expect(client.order()).rejects.toMatchObject({ code: 'rate-limited' });
  });

  it('evaluates a lazy thenable from the handler only once', async () => {
    let runs = 0;
    const order = () => ({ then: (resolve: (output: undefined) => void) => resolve(void runs++) });
    await setUp([(next) => async (input, context) => await next(input, context)], { order }).order();
    expect(runs).toBe(1);
  });

  it('a middleware that returns no handler fails only the calls that reach that middleware', async () => {
    const wrong = (async () => {}) as never;
    expect(await setUp([() => () => 5, wrong]).order()).toBe(5);
    await expect(setUp([wrong]).order()).rejects.toMatchObject({ code: 'internal' });
  });

  const failing = (() => Promise.reject(new Error('the collector is down'))) as () => void;

  it.each([
    ['logging', logging(failing)],
    ['tracing', tracing({ onSpan: failing })],
  ])('%s warns once if its async callback rejects', async (name, middleware) => {
    const warnings = catchWarnings();
    const { order } = setUp([middleware]);
    expect([await order(), await order()]).toEqual([1, 2]);
    expect(warnings.map(({ message }) => message)).toEqual([`the callback of ${name} failed: the collector is down`]);
  });

  it.each([
    [7, 1],
    [undefined, 0],
  ])("when middleware discards the handler's output %s, the server logs %d warnings", async (output, count) => {
    const warnings = catchWarnings();
    await setUp([(next) => async (input, context) => void (await next(input, context))], {
      order: async () => output,
    }).order();
    expect(warnings).toHaveLength(count);
  });
});

it('a stream handler that returns nothing gets an error that suggests an async generator', async () => {
  const { stream, errors } = scene({ down: (() => {}) as never });
  await (await stream('echo/down', messages(1))).text();
  expect(String(errors[0])).toContain('async generator');
});
