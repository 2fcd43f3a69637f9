import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { onAbort } from '../../../../src/core/waiting/index.ts';
import { memoryStore } from '../../../../src/entries/coordination.ts';
import { RateLimiter } from '../../../../src/entries/resilience.ts';
import {
  callMetrics,
  defineService,
  idempotencyKeys,
  implement,
  jsonCodec,
  limited,
  logging,
  method,
  protobufCodec,
  RequestError,
  rpcServer,
  tracing,
  type,
  type AnySchema,
  type CallContext,
  type CallOptions,
  type RpcServerOptions,
  type ServiceClient,
} from '../../../../src/entries/rpc.ts';
import { MAX_BYTES, type ClientOptions, type RpcTestTransport } from './transports.ts';

const any = type<unknown>();
const number: AnySchema = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) => (typeof value === 'number' ? { value } : { issues: [{ message: 'not a number' }] }),
  },
};

export const shop = defineService('shop', {
  pay: method({ input: any, output: any, timeoutMs: 60_000 }),
  read: method({ input: any, output: any, timeoutMs: 60_000, idempotent: true }),
  count: method({ input: number, output: number, timeoutMs: 60_000 }),
  list: method({ input: any, output: any, stream: 'server' }),
  counts: method({ output: number, stream: 'server' }),
  take: method({ input: any, output: any, stream: 'client' }),
});

const { root } = protobuf.parse(`syntax = "proto3"; message Sum { int32 cents = 1; } service Shop {
  rpc Pay(Sum) returns (Sum); rpc List(Sum) returns (stream Sum); rpc Take(stream Sum) returns (Sum); }`);

type Client = ServiceClient<typeof shop.methods>;
type Handle = (input: never, context: CallContext) => unknown;
type SceneOptions = Pick<RpcServerOptions, 'middleware'> &
  Pick<ClientOptions, 'codecs'> & { readonly servers?: number };

/** Starts a client and servers whose methods all run `handle`, and collects the codes from logs, spans and metrics. */
async function scene(
  transport: RpcTestTransport,
  handle: Handle,
  { middleware = [], codecs = [], servers = 3 }: SceneOptions = {},
) {
  const seen = { runs: 0, logs: [] as string[], spans: [] as string[], client: [] as string[] };
  const metrics = callMetrics();
  const watchers = [
    tracing({ onSpan: ({ code = 'ok' }) => seen.spans.push(code) }),
    logging(({ code }) => seen.logs.push(code)),
    metrics,
  ];
  const run = ((input: never, context: CallContext) => (seen.runs++, handle(input, context))) as never;
  const services = [implement(shop, { pay: run, read: run, count: run, list: run, counts: run, take: run })];
  const options = { services, codecs, middleware: [...watchers, ...middleware], onError: () => {} };
  const all = Array.from({ length: servers }, () => rpcServer(options));
  const { client, failures } = await transport.connect(all, {
    codecs,
    middleware: [logging(({ code }) => seen.client.push(code))],
  });
  /** Waits for a log entry, then checks that logs, spans and metrics recorded only these codes. */
  const expectRecorded = async (...codes: string[]): Promise<void> => {
    await expect.poll(() => seen.logs.length).toBeGreaterThan(0);
    const counted = Object.values(metrics.status()).flatMap(({ errors }) => Object.keys(errors));
    expect(codes).toEqual(expect.arrayContaining([...new Set([...seen.logs, ...seen.spans, ...counted])]));
    expect(counted.length === 0).toBe(codes[0] === 'ok');
  };
  return { client: client.service(shop), other: client, seen, failures, expectRecorded };
}

async function read(items: AsyncIterable<unknown>, into: unknown[] = []): Promise<unknown[]> {
  for await (const item of items) into.push(item);
  return into;
}

export const failure = (call: Promise<unknown>): Promise<RequestError> =>
  call.then(
    () => expect.unreachable('the call has succeeded'),
    (error: RequestError) => error,
  );

const throws = (code: string, options?: ConstructorParameters<typeof RequestError>[2]) => (): never => {
  throw new RequestError(code, 'no', options);
};

const throwBug = (): never => {
  throw new TypeError('a secret');
};

const aborted = (signal: AbortSignal): Promise<void> => new Promise((resolve) => onAbort(signal, () => resolve()));

async function* oneThen(next: () => unknown): AsyncGenerator<unknown> {
  yield { cents: 1 };
  yield await next();
}

const pay = (client: Client): Promise<unknown> => client.pay(undefined);
const get = (client: Client): Promise<unknown> => client.read(undefined);
const list = (client: Client): Promise<unknown> => read(client.list(undefined));
export const UNKNOWN = { outcome: 'unknown' } as const;
const LARGE = 'x'.repeat(MAX_BYTES);

/** `countsAgainstServers` is `null` for mid-stream errors, because an HTTP balancer does not see how a stream ends. */
type ErrorCase = [
  what: string,
  handle: Handle,
  call: (client: Client) => Promise<unknown>,
  codeAndOutcome: string,
  runsOnThreeServers: number,
  countsAgainstServers: boolean | null,
];

const ERRORS: readonly ErrorCase[] = [
  ['an application error', throws('sold-out'), get, 'sold-out failed', 1, false],
  ['a code that is invalid in a header', throws('ausverkauft ✗'), get, 'ausverkauft ✗ failed', 1, false],
  ['an error with an unknown outcome', throws('half-done', UNKNOWN), get, 'half-done unknown', 1, false],
  ['not-supported', throws('not-supported'), get, 'not-supported failed', 1, false],
  ['dependency-failed', throws('dependency-failed', UNKNOWN), get, 'dependency-failed unknown', 1, false],
  ['an unexpected exception', throwBug, get, 'internal unknown', 1, true],
  ['a timeout', throws('timeout', UNKNOWN), get, 'timeout unknown', 1, true],
  ['overload', throws('overloaded'), pay, 'overloaded failed', 3, true],
  ['unavailable, when idempotent', throws('unavailable', UNKNOWN), get, 'unavailable unknown', 3, true],
  ['unavailable, when not idempotent', throws('unavailable', UNKNOWN), pay, 'unavailable unknown', 1, true],
  ['an invalid input', () => 1, (client) => client.count('1'), 'invalid-input failed', 0, false],
  ['an output that cannot be encoded', () => ({ cents: new Set([1]) }), pay, 'internal unknown', 1, true],
  ['a refused stream', throws('sold-out'), list, 'sold-out failed', 1, false],
  ['an exception in mid-stream', () => oneThen(throwBug), list, 'internal unknown', 1, null],
  ['overload in mid-stream', () => oneThen(throws('overloaded', UNKNOWN)), list, 'overloaded unknown', 1, null],
  ['an item that cannot be encoded', () => oneThen(() => new Set([1])), list, 'internal unknown', 1, null],
];

/** Defines the tests for the guarantees that a call has on every transport. */
export function testCallGuarantees(transport: RpcTestTransport): void {
  const attempts = (runs: number): number => (transport.balances ? runs : Math.min(runs, 1));

  it.each(ERRORS)(
    'has the expected code, outcome and number of attempts for %s',
    async (_, handle, call, expected, runs, isFailure) => {
      const { client, seen, failures, expectRecorded } = await scene(transport, handle);
      const { code, outcome, message } = await failure(call(client));
      expect([`${code} ${outcome}`, seen.runs]).toEqual([expected, attempts(runs)]);
      expect(message).not.toContain('secret');
      await expectRecorded(code);
      await expect.poll(() => seen.client).toEqual([code]);
      if (failures !== undefined && isFailure !== null) await expect.poll(failures).toBe(isFailure ? runs : 0);
    },
  );

  it('delivers the input, metadata and deadline, and returns the output', async () => {
    const { client, expectRecorded } = await scene(transport, (input, { metadata, timeLeftMs }) => ({
      input,
      user: metadata['x-user'],
      isLimited: timeLeftMs <= 60_000,
    }));
    const metadata = { 'x-user': 'Ada: "a"', 'content-length': '1', connection: 'upgrade' };
    expect(await client.pay(['Kovač'], { metadata })).toEqual({ input: ['Kovač'], user: 'Ada: "a"', isLimited: true });
    await expectRecorded('ok');
  });

  it('delivers the details of an error', async () => {
    const { client } = await scene(transport, throws('sold-out', { details: { item: 'a' } }));
    expect(await failure(pay(client))).toMatchObject({ details: { item: 'a' } });
  });

  it('refuses invalid metadata without revealing it in the error', async () => {
    const { client } = await scene(transport, () => 1);
    for (const metadata of [{ authorization: 'secret\n' }, { authorization: 'secreté' }, { 'token: secret': '' }]) {
      const error = await failure(client.pay(1, { metadata }));
      expect(error).toMatchObject({ code: 'invalid-option', outcome: 'failed' });
      expect(error.message).not.toContain('secret');
    }
  });

  it('fails with `unknown-method` if the server lacks the method', async () => {
    const { other } = await scene(transport, () => 1);
    const call = other.service(defineService('shop', { sell: method() })).sell();
    expect(await failure(call)).toMatchObject({ code: 'unknown-method', outcome: 'failed' });
  });

  it('has the outcome `unknown` when an output or item fails its schema', async () => {
    const { client, seen } = await scene(transport, () => ['1']);
    for (const call of [() => client.count(1), () => read(client.counts())])
      expect(await failure(call())).toMatchObject({ code: 'internal', outcome: 'unknown' });
    await expect.poll(() => seen.client).toEqual(['internal', 'internal']);
  });

  it('fails with `invalid-output` when a server without the schema sends a wrong output or item', async () => {
    const { other } = await scene(transport, () => ['1']);
    const { pay, list } = other.service(
      defineService('shop', { pay: method({ output: number }), list: method({ output: number, stream: 'server' }) }),
    );
    for (const call of [() => pay(), () => read(list())])
      expect(await failure(call())).toMatchObject({ code: 'invalid-output', outcome: 'unknown' });
  });

  it('refuses an input that is too large', async () => {
    const { client, seen } = await scene(transport, () => 1);
    expect(await failure(client.pay(LARGE))).toMatchObject({ code: 'too-large', outcome: 'failed' });
    expect(seen.runs).toBe(0);
  });

  it('has the outcome `unknown` when a client stream item is too large', async () => {
    const { client } = await scene(transport, (items) => read(items));
    expect(await failure(client.take([1, LARGE]))).toMatchObject({ code: 'too-large', outcome: 'unknown' });
  });

  it('returns a large output on HTTP transports, and fails with `reply-dropped` on other transports', async () => {
    const { client, expectRecorded } = await scene(transport, () => LARGE);
    if (transport.isHttp) expect(await pay(client)).toBe(LARGE);
    else expect(await failure(pay(client))).toMatchObject({ code: 'reply-dropped', outcome: 'unknown' });
    await expectRecorded(transport.isHttp ? 'ok' : 'reply-dropped');
  });

  it('fails with a `retryAfterMs` when it is rate-limited', async () => {
    const middleware = [limited(new RateLimiter({ limit: 1, windowMs: 3_600_000 }))];
    const { client, seen } = await scene(transport, () => [], { middleware });
    await get(client);
    for (const call of [get, list]) {
      const error = await failure(call(client));
      expect(error).toMatchObject({ code: 'rate-limited', outcome: 'failed' });
      expect(error.retryAfterMs).toBeGreaterThan(0);
    }
    expect(seen.logs).toEqual(['ok', 'rate-limited', 'rate-limited']);
  });

  it("is not retried on a server before that server's `retryAfterMs`", async () => {
    const { client, seen } = await scene(transport, throws('overloaded', { retryAfterMs: 120_000 }), { servers: 1 });
    expect(await failure(get(client))).toMatchObject({ code: 'overloaded', retryAfterMs: 120_000 });
    expect(seen.runs).toBe(1);
  });

  it.runIf(transport.balances)('has the outcome `unknown` if an earlier attempt may have had an effect', async () => {
    const answers = [throws('unavailable', UNKNOWN), throws('sold-out')];
    const { client } = await scene(transport, () => answers.shift()!());
    expect(await failure(get(client))).toMatchObject({ code: 'sold-out', outcome: 'unknown' });
  });

  it('propagates an error code through three services, and retries only the last hop', async () => {
    const last = await scene(transport, throws('unavailable', { retryAfterMs: 120_000 }));
    const middle = await scene(transport, (_, within) => last.client.read(undefined, { within }));
    const first = await scene(transport, (_, within) => middle.client.read(undefined, { within }));
    const expected = { code: 'dependency-failed', outcome: 'unknown', details: { code: 'unavailable' } };
    expect(await failure(get(first.client))).toMatchObject({ ...expected, retryAfterMs: 120_000 });
    expect([first, middle, last].map(({ seen }) => seen.runs)).toEqual([1, 1, attempts(3)]);
  });

  it("reports a nested call's invalid output as `dependency-failed`", async () => {
    const inner = await scene(transport, () => ['1']);
    const { client } = await scene(transport, (isStream) =>
      isStream ? read(inner.client.counts()) : inner.client.count(1),
    );
    const expected = { code: 'dependency-failed', details: { code: 'internal' } };
    for (const isStream of [false, true]) expect(await failure(client.pay(isStream))).toMatchObject(expected);
  });

  it('ends on both sides at its deadline', async () => {
    const { client, seen, expectRecorded } = await scene(transport, (_, { signal }) => aborted(signal));
    for (let timeoutMs = 50; seen.runs === 0; timeoutMs *= 2)
      expect(await failure(client.read(1, { timeoutMs }))).toMatchObject({ code: 'timeout', outcome: 'unknown' });
    // The server may see the caller's cancellation before its own deadline.
    await expectRecorded('timeout', 'cancelled');
  });

  it.each([
    ['answers', () => 1],
    ['refuses', throws('sold-out')],
  ])('is recorded as `cancelled` when the caller aborts and the handler then %s', async (_, then) => {
    const caller = new AbortController();
    const { client, expectRecorded } = await scene(
      transport,
      (_, { signal }) => (caller.abort(), aborted(signal).then(then)),
    );
    expect(await failure(client.pay(1, { signal: caller.signal }))).toBe(caller.signal.reason);
    await expectRecorded('cancelled');
  });

  it('delivers each stream item before the next is produced', async () => {
    const arrived = Promise.withResolvers<void>();
    const { client, expectRecorded } = await scene(transport, () => oneThen(() => arrived.promise));
    const items: unknown[] = [];
    for await (const item of client.list(1)) arrived.resolve(void items.push(item));
    expect(items).toEqual([{ cents: 1 }, undefined]);
    await expectRecorded('ok');
  });

  it("delivers the items before a stream error, and all of the error's fields", async () => {
    const more = { details: [1], retryAfterMs: 5, ...UNKNOWN };
    const { client } = await scene(transport, () => oneThen(throws('sold-out', more)));
    const items: unknown[] = [];
    expect(await failure(read(client.list(1), items))).toMatchObject({ code: 'sold-out', ...more });
    expect(items).toEqual([{ cents: 1 }]);
  });

  it('is cancelled when the reader leaves its stream early', async () => {
    const { client, expectRecorded } = await scene(transport, (_, { signal }) => oneThen(() => aborted(signal)));
    for await (const _ of client.list(1)) break;
    await expectRecorded('cancelled');
  });

  it('fails with `result-not-kept` when a stream is repeated with the same idempotency key', async () => {
    const { client, seen } = await scene(transport, () => [1, 2], {
      middleware: [idempotencyKeys({ store: memoryStore(), owner: () => 'ann' })],
    });
    const options: CallOptions = { key: 'k', metadata: { 'idempotency-key': 'k' } };
    expect(await read(client.list(1, options))).toEqual([1, 2]);
    expect(await failure(read(client.list(1, options)))).toMatchObject({ code: 'result-not-kept', ...UNKNOWN });
    expect(seen.runs).toBe(1);
  });

  it.each(['internal', 'dependency-failed'])('replays the error `%s` for a repeated idempotency key', async (code) => {
    const inner = await scene(transport, throws('sold-out'));
    const handle = code === 'internal' ? throwBug : () => pay(inner.client);
    const { client, seen } = await scene(transport, handle, {
      middleware: [idempotencyKeys({ store: memoryStore(), owner: () => 'ann' })],
    });
    const call = (): Promise<unknown> => failure(client.pay(1, { key: 'k', metadata: { 'idempotency-key': 'k' } }));
    expect([await call(), await call()]).toMatchObject(Array(2).fill({ code, ...UNKNOWN }));
    expect(seen.runs).toBe(1);
  });

  describe.each([
    ['the default codec', [], new Set([1])],
    ['JSON', [jsonCodec()], 1n],
    ['Protobuf', [protobufCodec(root)], 2 ** 31],
  ])('with %s', (_, codecs, cents) => {
    const named = { message: expect.stringContaining('cents') as string };

    it('refuses an unencodable input, and names the field', async () => {
      const { client, seen } = await scene(transport, () => ({}), { codecs });
      expect(await failure(client.pay({ cents }))).toMatchObject({
        code: 'not-encodable',
        outcome: 'failed',
        ...named,
      });
      expect(seen.runs).toBe(0);
    });

    it('refuses an unencodable output', async () => {
      const { client } = await scene(transport, () => ({ cents }), { codecs });
      expect(await failure(client.pay({}))).toMatchObject({ code: 'internal', ...UNKNOWN });
    });

    it('refuses unencodable stream items in both directions', async () => {
      const items = (): AsyncIterable<unknown> => oneThen(() => ({ cents: new Set([1]) }));
      const handle: Handle = (input, call) => (call.method === 'take' ? read(input) : items());
      const { client } = await scene(transport, handle, { codecs });
      expect(await failure(read(client.list({})))).toMatchObject({ code: 'internal', ...UNKNOWN });
      expect(await failure(client.take(items()))).toMatchObject({ code: 'not-encodable', ...UNKNOWN, ...named });
    });

    it('delivers null as null', async () => {
      const inputs: unknown[] = [];
      const { client } = await scene(transport, (input) => (inputs.push(input), null), { codecs });
      expect([await client.pay(null), ...inputs]).toEqual([null, null]);
    });
  });

  it('preserves a lone surrogate on HTTP transports, and refuses it on other transports', async () => {
    const text = `${'a'.repeat(60)}\ud83d`;
    const { client } = await scene(transport, (input, call) => (call.method === 'list' ? [text] : (input ?? text)));
    const calls = [client.pay(text), client.pay(null), read(client.list(1)).then(([item]) => item)];
    const results = await Promise.all(calls.map((call) => call.catch(({ code }: RequestError) => code)));
    expect(results).toEqual(transport.isHttp ? Array(3).fill(text) : ['not-encodable', 'internal', 'internal']);
  });
}
