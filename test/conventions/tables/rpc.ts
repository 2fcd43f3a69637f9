import protobuf from 'protobufjs';
import { onTestFinished } from 'vitest';
import { grpcClient, openGrpcServer } from '../../../src/entries/rpc/grpc.ts';
import { httpClient, httpHandler, openApiOf } from '../../../src/entries/rpc/http.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { blockedReady, type RowFixture, type Tables, type WaitCheck } from '../table.ts';
import { memoryStore } from '../../../src/entries/coordination.ts';
import * as rpc from '../../../src/entries/rpc.ts';

const service = rpc.defineService('service', { run: rpc.method() });
const serverOf = (run: () => Promise<void>, options: object): rpc.RpcServer =>
  rpc.rpcServer({ services: [rpc.implement(service, { run })], ...options });
const listen = { host: '127.0.0.1', port: 0 };
const failingHandler = (): Promise<never> => Promise.reject(new Error('a mistake'));
const request = (): Request =>
  new Request('http://api/service/run', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: 'null',
  });
const clientOf = (options: object): rpc.RpcClient =>
  rpc.rpcClient({ transport: new MemoryNetwork().transport('client'), servers: [], ...options });

async function* invalidServers(): AsyncGenerator<string[]> {
  yield ['a b'];
}

/** An RPC whose handler blocks. */
const blockedRpc = (
  connect: (server: rpc.RpcServer, fixture: RowFixture) => Pick<rpc.RpcClient, 'service'>,
): WaitCheck => ({
  timesOut: 'timeout',
  prepare(fixture) {
    const { promise, resolve } = Promise.withResolvers<void>();
    const server = serverOf(() => promise, {});
    const { run } = connect(server, fixture).service(service);
    onTestFinished(() => resolve());
    return { call: (options) => run(undefined, options), answer: resolve };
  },
});

const { root } = protobuf.parse('service S {}');

export default {
  'quorate/rpc': {
    plain: `DURATIONS_MS answerMetadata authentication defineService implement jsonCodec sendHeaders setCookie type`,
    rows: {
      callMetrics: { make: (more) => rpc.callMetrics(more) },
      idempotencyKeys: { make: (more) => rpc.idempotencyKeys({ store: memoryStore(), owner: () => 'ann', ...more }) },
      limited: { make: (more) => rpc.limited({ run: failingHandler }, more) },
      logging: { make: (more) => rpc.logging(() => {}, more) },
      method: { make: (more) => rpc.method(more) },
      protobufCodec: { make: (more) => rpc.protobufCodec(root, more) },
      protobufService: { make: (more) => rpc.protobufService(root, 'S', more) },
      tracing: { make: (more) => rpc.tracing(more) },
      rpcClient: {
        make: clientOf,
        fails: (options, { keep }) => keep(clientOf({ servers: invalidServers(), ...options })),
        waits: {
          ready: blockedReady((options) => clientOf({ servers: ['server'], ...options })),
          service: blockedRpc((server, { clock, keep }) => {
            const network = new MemoryNetwork();
            server.listen(network.transport('server'));
            return keep(clientOf({ transport: network.transport('client'), servers: ['server'], clock }));
          }),
        },
      },
      rpcServer: {
        make: (more) => serverOf(failingHandler, more),
        fails: (options) => httpHandler(serverOf(failingHandler, options))(request()),
      },
    },
  },
  'quorate/rpc/grpc': {
    plain: '',
    rows: {
      grpcClient: {
        make: (more) => grpcClient({ servers: [], ...more }),
        protects: ['tls'],
        fails: (options, { keep }) => keep(grpcClient({ servers: invalidServers(), ...options })),
        waits: {
          ready: blockedReady((options) => grpcClient({ servers: [], ...options })),
          service: {
            timesOut: 'timeout',
            async prepare({ clock, keep }) {
              const { promise, resolve } = Promise.withResolvers<void>();
              const server = keep(
                await openGrpcServer(
                  serverOf(() => promise, {}),
                  { listen },
                ),
              );
              const { run } = keep(grpcClient({ servers: [server.address], clock })).service(service);
              keep({ close: resolve });
              return { call: (options) => run(undefined, options) }; // a response takes several event loop turns
            },
          },
        },
      },
      openGrpcServer: {
        make: (more) => openGrpcServer(serverOf(failingHandler, {}), { listen, ...more }),
        protects: ['tls'],
        async fails(options, { keep }) {
          const server = keep(
            await openGrpcServer(serverOf(failingHandler, {}), { listen, http: failingHandler, ...options }),
          );
          await fetch(`http://${server.address}`, { headers: { connection: 'close' } });
        },
      },
    },
  },
  'quorate/rpc/http': {
    plain: `groupByContent`,
    rows: {
      httpClient: {
        make: (more) => httpClient({ fetch, ...more }),
        waits: {
          service: blockedRpc((server, { clock }) => {
            const handler = httpHandler(server);
            return httpClient({
              fetch: (path, init) => handler(new Request(`http://api${path as string}`, init)),
              clock,
            });
          }),
        },
      },
      openApiOf: { make: (more) => openApiOf([service], { title: 'shop', version: '1', ...more }) },
      httpHandler: {
        make: (more) => httpHandler(serverOf(failingHandler, {}), more),
        async fails(options) {
          const used = request();
          await used.text();
          await httpHandler(serverOf(failingHandler, {}), options)(used);
        },
      },
    },
  },
} satisfies Tables;
