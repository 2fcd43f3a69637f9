/** Nothing leaves a server unless its contract or its handler names it: on every protocol, codec and kind of method. */
import { inspect } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { QuorateError } from '../../../src/entries/core.ts';
import {
  defineService,
  implement,
  method,
  protobufCodec,
  protobufService,
  RequestError,
  rpcClient,
  rpcServer,
  type,
  type AnySchema,
  type CallContext,
  type Methods,
  type Middleware,
  type ServiceDefinition,
} from '../../../src/entries/rpc.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { connect, KINDS, listenOnAll, root, WAYS, type Addresses, type Kind } from './ways.ts';

const MARK = 'SECRET';
const kinds = Object.keys(KINDS) as Kind[];

const methodsWith = (output?: AnySchema): Methods =>
  Object.fromEntries(
    kinds.map((kind) => [kind, method({ input: type(), stream: KINDS[kind], ...(output && { output }) })]),
  );

/** The caller's contract removes nothing. */
const open = defineService('Rows', methodsWith(type()));

const Named = z.object({ name: z.string(), rows: z.array(z.object({ name: z.string() })) });

/** Each contract, with the fields that it does not name. `cents` is in the Protobuf message, but in no schema. */
const CONTRACTS: Record<string, readonly [ServiceDefinition, hidden: object]> = {
  'an output schema': [defineService('Rows', methodsWith(Named)), { hash: MARK, cents: { [MARK]: 1 } }],
  'no output': [defineService('Rows', methodsWith()), { name: MARK, hash: MARK }],
  'a Protobuf message': [protobufService(root, 'Rows'), { hash: MARK }],
  'a Protobuf message and a schema': [
    protobufService(root, 'Rows', { methods: methodsWith(Named) }),
    { hash: MARK, cents: { [MARK]: 1 } },
  ],
};

const network = new MemoryNetwork();
const backend = defineService('backend', { get: method() });
const refuse = () => Promise.reject(new RequestError('sold-out', MARK, { details: { table: MARK } }));
const nested = rpcClient({ transport: network.transport('front'), servers: ['backend'] });

/** Each failure, with the code that the caller gets. */
const FAILURES: Record<string, readonly [fail: () => unknown, code: string]> = {
  exception: [() => Promise.reject(new Error(MARK)), 'internal'],
  'internal error': [() => Promise.reject(new RequestError('internal', MARK, { details: MARK })), 'internal'],
  "store's error": [
    () => Promise.reject(Object.assign(new QuorateError('conflict', MARK), { details: MARK })),
    'conflict',
  ],
  'nested refusal': [() => nested.service(backend).get(), 'dependency-failed'],
  'unencodable output': [() => ({ cents: { [MARK]: new Set() } }), 'internal'],
};

let produce: (input: unknown) => unknown;
let before: () => unknown = () => {};
let reported: unknown[] = [];
const stack = new AsyncDisposableStack();
afterAll(() => stack.disposeAsync());

async function serve(service: ServiceDefinition): Promise<Addresses> {
  const first = async (items: unknown) => (await Array.fromAsync(items as AsyncIterable<unknown>))[0];
  const handlers = {
    one: (input: unknown) => produce(input),
    up: async (items: unknown) => produce(await first(items)),
    async *down(input: unknown) {
      yield produce(input);
    },
    async *both(items: unknown) {
      yield produce(await first(items));
    },
  };
  const middleware: Middleware<CallContext> = (next) => async (input, context) => (
    await before(),
    next(input, context)
  );
  const server = rpcServer({
    services: [implement(service, handlers as never)],
    codecs: [protobufCodec(root)],
    middleware: [middleware],
    onError: (error) => reported.push(error),
  });
  return stack.use(await listenOnAll(server));
}

const servers = new Map<string, Addresses>();
beforeAll(async () => {
  stack.use(rpcServer({ services: [implement(backend, { get: refuse })] })).listen(network.transport('backend'));
  stack.use(nested);
  for (const [name, [service]] of Object.entries(CONTRACTS)) servers.set(name, await serve(service));
  servers.set('open', await serve(open));
});

/** All that a caller can see of an output or an error. */
const show = (value: unknown): string => inspect(value, { depth: Infinity, showHidden: true });
const errorOf = (call: Promise<unknown>) =>
  call.then(
    () => expect.unreachable(),
    (error: unknown) => error as RequestError,
  );

describe.each(WAYS)('over %s with %s', (...way) => {
  it.each(Object.keys(CONTRACTS))('a field outside %s reaches no caller', async (name) => {
    await using caller = await connect(way, servers.get(name)!, open);
    const [, hidden] = CONTRACTS[name]!;
    // A handler may also add the fields to its input, which a codec has decoded.
    for (const make of [() => ({}), (input: unknown) => input as object]) {
      produce = (input) => Object.assign(make(input), { name: 'Ann', rows: [{ name: 'Bo', ...hidden }], ...hidden });
      for (const kind of kinds) {
        const shown = show(await caller.call(kind, {}));
        expect(shown, kind).not.toContain(MARK);
        if (name !== 'no output') expect(shown, kind).toMatch(/Ann.*Bo/s);
      }
    }
  });

  it('the issues of an invalid output reach only `onError`', async () => {
    await using caller = await connect(way, servers.get('a Protobuf message')!, open);
    produce = () => ({ cents: { [MARK]: 'many' } });
    await expectHidden((kind) => caller.call(kind, {}), 'internal');
  });

  it.each(Object.keys(FAILURES))("the text of a handler's %s reaches only `onError`", async (name) => {
    await using caller = await connect(way, servers.get('open')!, open);
    const [fail, code] = FAILURES[name]!;
    produce = fail;
    await expectHidden((kind) => caller.call(kind, {}), code);
  });

  it.each([
    ['exception', 'internal'],
    ["store's error", 'conflict'],
    ['nested refusal', 'sold-out'],
  ])("the text of a middleware's %s reaches only `onError`", async (name, code) => {
    await using caller = await connect(way, servers.get('open')!, open);
    [before] = FAILURES[name]!;
    await expectHidden((kind) => caller.call(kind, {}), code).finally(() => (before = () => {}));
  });

  it("the text and details of a handler's own error reach the caller", async () => {
    await using caller = await connect(way, servers.get('open')!, open);
    produce = refuse;
    for (const kind of kinds)
      expect(await errorOf(caller.call(kind, {}))).toMatchObject({ message: MARK, details: { table: MARK } });
  });

  it.runIf(way[1] !== 'JSON')('a `Buffer` in an input reaches the handler as a `Uint8Array`', async () => {
    await using caller = await connect(way, servers.get('open')!, open);
    produce = (input) => ({ name: (input as { image: object }).image.constructor.name });
    // Streams over plain HTTP are JSON, which has no bytes.
    for (const kind of way[0] === 'plain HTTP' ? (['one'] as const) : kinds)
      expect(await caller.call(kind, { image: Buffer.from('a') })).toMatchObject([{ name: 'Uint8Array' }]);
  });
});

async function expectHidden(call: (kind: Kind) => Promise<unknown>, code: string): Promise<void> {
  for (const kind of kinds) {
    reported = [];
    const error = await errorOf(call(kind));
    expect([kind, error.code, show(error)]).toEqual([kind, code, expect.not.stringContaining(MARK)]);
    expect(reported.map(show), kind).toEqual([expect.stringContaining(MARK)]);
  }
}
