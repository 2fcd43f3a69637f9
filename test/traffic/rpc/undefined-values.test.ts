import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import {
  defineService,
  implement,
  method,
  rpcServer,
  type,
  type AnySchema,
  type RpcServer,
} from '../../../src/entries/rpc.ts';
import { grpcClient, openGrpcServer } from '../../../src/entries/rpc/grpc.ts';
import { httpHandler } from '../../../src/entries/rpc/http.ts';
import { serviceClient } from '../../../src/traffic/rpc/service-client.ts';
import { mapItems } from '../../../src/traffic/rpc/streams/send-each.ts';
import { TRANSPORTS, type ConnectedRpcClient } from './promises/transports.ts';
import { Scene } from './scene.ts';

async function connect(way: string, server: RpcServer): Promise<ConnectedRpcClient['client']> {
  if (way !== 'gRPC') return (await TRANSPORTS[way]!.connect([server], {})).client;
  const grpc = await openGrpcServer(server, { listen: { host: '127.0.0.1', port: 0 } });
  const client = grpcClient({ servers: [grpc.address] });
  onTestFinished(async () => void (await client.close().then(() => grpc.close())));
  return client;
}

async function all(items: AsyncIterable<unknown>): Promise<unknown[]> {
  const list = [];
  for await (const item of items) list.push(item);
  return list;
}

describe.each(['TCP', 'fetch', 'gRPC'])('over %s', (way) => {
  const values = [undefined, null, 0, { 'quorate-exact': [] }];
  const optional = z.number().optional();
  const methods = {
    echo: method({ input: type<unknown>(), output: type<unknown>() }),
    optional: method({ input: optional, output: optional }),
    items: method({ output: type<unknown>(), stream: 'server' }),
    upload: method({ input: optional, output: type<unknown>(), stream: 'client' }),
    rows: method({ output: z.object({ id: z.number() }), stream: 'server' }),
  };
  async function open() {
    const served = implement(defineService('s', methods), {
      echo: (input) => input,
      optional: (input) => input,
      items: () => values,
      upload: async (items) => (await all(items)).map(String),
      rows: () => [{ id: 1, secret: 'x' }],
    });
    const unchecked = defineService('s', { ...methods, rows: methods.items });
    return (await connect(way, rpcServer({ services: [served] }))).service(unchecked);
  }

  it('a service keeps undefined and null distinct', async () => {
    const client = await open();
    expect(await Promise.all(values.map((value) => client.echo(value)))).toStrictEqual(values);
    expect(await all(client.items())).toStrictEqual(values);
  });

  it('a service strips undeclared fields from stream items', async () => {
    expect(await all((await open()).rows())).toEqual([{ id: 1 }]);
  });

  it('optional schemas accept a missing value', async () => {
    const client = await open();
    expect(await client.optional(undefined)).toBeUndefined();
    expect(await client.upload([1, undefined])).toEqual(['1', 'undefined']);
  });
});

describe('the response of a service', () => {
  async function sent(output: AnySchema | undefined, get: (input: unknown) => unknown, errors: unknown[] = []) {
    const service = defineService('s', {
      get: method<AnySchema, AnySchema>({ input: type(), ...(output && { output }) }),
    });
    const server = rpcServer({
      services: [implement(service, { get })],
      onError: (error) => errors.push(error),
      log() {},
    });
    return (
      await httpHandler(server)(new Request('http://localhost/s/get', { method: 'POST' }))
    ).json() as Promise<unknown>;
  }
  const [id, at, tags] = [1, '2020-01-01', { a: [{ b: 1 }] }];
  const row = Object.freeze({ id, at, tags, secret: 'x' });
  const user = z.object({ id: z.number() });

  const copying = (key: z.ZodType) => z.preprocess((one: typeof row) => ({ ...one, key: one.id }), z.object({ key }));

  it.each<[string, z.ZodType, unknown]>([
    ['only validates', user, { id }],
    ['has a default', user.extend({ role: z.string().default('guest') }), { id, role: 'guest' }],
    ['changes a number', z.object({ id: z.number().transform((n) => n * 100) }), { id: 100 }],
    ['produces a Date', z.object({ at: z.coerce.date(), tags: z.unknown() }), { at: new Date(at).toJSON(), tags }],
    ['renames an optional field', user.partial().transform((one) => ({ key: one.id })), { key: id }],
    ['produces a string asynchronously', user.transform(async (one) => `#${one.id}`), '#1'],
    ['copies all fields first', copying(z.number()), { key: id }],
    ['is a union', z.union([z.object({ secret: z.number() }), z.object({ at: z.string() })]), { at }],
  ])('contains only the declared fields when the schema %s', async (_, schema, expected) => {
    expect(await sent(z.array(schema), () => [row, row])).toEqual([expected, expected]);
  });

  it('is empty for a method without an output', async () => {
    expect(await sent(undefined, () => row)).toBeNull();
  });

  it("reflects the handler's default parameter value if the request has no body", async () => {
    expect(await sent(type(), (limit = 10) => limit)).toBe(10);
  });

  it('is an internal error for an invalid output, whose issues go to onError', async () => {
    const errors: unknown[] = [];
    expect(await sent(user, () => ({}), errors)).toMatchObject({ code: 'internal', outcome: 'unknown' });
    expect(String(errors)).toContain('does not match its schema: id');
  });
});

it("a service closes the handler's generator when the caller stops reading", async () => {
  const scene = new Scene();
  const service = defineService('s', { count: method({ output: z.number(), stream: 'server' }) });
  let isClosed = false;
  async function* count(): AsyncGenerator<number> {
    try {
      for (let i = 0; ; i++) yield await sleepInBackground(scene.clock, 10).then(() => i);
    } finally {
      isClosed = true;
    }
  }
  await scene.server('a', implement(service, { count }));
  const client = (await scene.client(['a'])).service(service);
  const read = async (): Promise<void> => {
    for await (const item of client.count()) if (item === 2) break;
  };
  await Promise.all([read(), scene.clock.run(100)]);
  expect(isClosed).toBe(true);
});

it('a stream that middleware retries unwraps each item only once', async () => {
  const service = defineService('s', { list: method({ output: type<unknown>(), stream: 'server' }) });
  const item = { 'quorate-exact': [1] };
  let attempts = 0;
  const client = serviceClient(service, {
    timeoutMs: 1000,
    middleware: [(next) => (input, call) => Promise.resolve(next(input, call)).catch(() => next(input, call))],
    async send(_, call) {
      if (attempts++ === 0) throw new Error('refused');
      call.reader!.onItems(mapItems([item], (one) => ({ 'quorate-exact': [one] })));
    },
  });
  expect(await all(client.list())).toEqual([item]);
});
