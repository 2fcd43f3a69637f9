import { expect, it, vi } from 'vitest';
import * as rpc from '../../../src/entries/rpc.ts';
import { httpHandler } from '../../../src/entries/rpc/http.ts';
import { Endpoint } from '../../../src/traffic/rpc/endpoint.ts';
import { envelope } from '../../../src/traffic/rpc/envelopes.ts';
import { dial, send, serve } from './grpc/scene.ts';
import { services } from './math-service.ts';
import { Scene } from './scene.ts';

/** Opens a server. Returns a function that sends a string as JSON to a method of `math`. */
type Protocol = (options: rpc.RpcServerOptions) => Promise<(method: string, text: string) => Promise<unknown>>;

const overHttp =
  (more: object): Protocol =>
  async (options) => {
    const handler = httpHandler(rpc.rpcServer(options));
    const headers = { 'content-type': 'application/json', ...more };
    return (method, body) => handler(new Request(`http://a/math/${method}`, { method: 'POST', headers, body }));
  };

const protocols: Record<string, Protocol> = {
  HTTP: overHttp({}),
  Connect: overHttp({ 'connect-protocol-version': '1' }),
  async gRPC(options) {
    const session = await dial((await serve(options)).grpc.address);
    return (method, text) => send(session, `math/${method}`, envelope(0, Buffer.from(text)));
  },
  async transport(options) {
    const scene = new Scene();
    await scene.server('a', services, options);
    const { requests } = Endpoint.of(scene.transport('b'), scene.clock);
    return (method, text) => {
      const body = [`math/${method} application/json`, Buffer.from(text), 100];
      return Promise.allSettled([requests.request('a', body), scene.clock.run(10)]);
    };
  },
};

it.each(Object.keys(protocols))('%s: each call is logged, counted and traced once', async (protocol) => {
  const seen: string[] = [];
  const [own, onSpan, log] = [1, 2, 3].map(() => vi.fn());
  const metrics = rpc.callMetrics();
  const middleware: rpc.Middleware<rpc.CallContext>[] = [
    (next) => (input, context) => (own!(), next(input, context)),
    rpc.tracing({ onSpan: onSpan! }),
    rpc.logging(({ method, code }) => seen.push(`${method} ${code}`)),
    metrics,
  ];
  const call = await protocols[protocol]!({ services, middleware, log });
  await call('echo', '{');
  await call('other', '1');
  await call('half', '1');
  await call('echo', '1');
  expect(seen).toEqual(['echo malformed', 'unknown unknown-method', 'half invalid-input', 'echo ok']);
  expect(metrics.status()['math/echo']).toMatchObject({ running: 0, calls: 2, errors: { malformed: 1 } });
  expect([own, onSpan, log].map((one) => one!.mock.calls.length)).toEqual([2, 4, 0]);
});

it('without logging middleware, malformed input logs one warning per method', async () => {
  const log = vi.fn();
  const call = await protocols['gRPC']!({ services, log });
  for (const method of ['echo', 'other', 'echo', 'halves', 'halves']) await call(method, '{');
  expect(log.mock.calls.map((line) => /math\/\w+/.exec(String(line))?.[0])).toEqual(['math/echo', 'math/halves']);
});

it("calls refused by the transport's concurrency limit are counted in the metrics", async () => {
  const scene = new Scene({ maxQueuedMessages: 10_000 });
  const metrics = rpc.callMetrics();
  await scene.server('a', services, { middleware: [metrics, () => () => new Promise(() => {})], log() {} });
  const { requests } = Endpoint.of(scene.transport('b'), scene.clock);
  for (let count = 0; count < 7500 + 3; count++) requests.request('a', ['math/echo', 1, 100]).catch(() => {});
  await scene.clock.run(10);
  expect(metrics.status()['math/echo']!.errors).toEqual({ overloaded: 3 });
  await requests.close();
});

it('a closed server counts the calls that it refuses', async () => {
  const metrics = rpc.callMetrics();
  const server = rpc.rpcServer({ services, middleware: [metrics] });
  await server.close();
  await httpHandler(server)(new Request('http://a/math/echo', { method: 'POST' }));
  expect(metrics.status()['math/echo']!.errors).toEqual({ draining: 1 });
});
