import { promisify } from 'node:util';
import {
  credentials,
  makeGenericClientConstructor,
  Server,
  ServerCredentials,
  type CallOptions,
  type ServiceDefinition,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import type { Contender } from '../rpc/contender.ts';
import { checkEcho, countSpans, PROTO, TIMEOUT_MS, type Batch, type Text } from './echo.ts';

const echo = loadSync(PROTO)['bench.Echo'] as ServiceDefinition;

type Answer<Value = Text> = (error: Error | null, answer: Value) => void;

/** `@grpc/grpc-js` with Protobuf, and with its defaults. */
export const grpcJs: Contender = {
  async serve() {
    const server = new Server();
    server.addService(echo, {
      Say: ({ request }: { readonly request: Text }, answer: Answer) => answer(null, request),
      List: ({ request }: { readonly request: object }, answer: Answer<object>) => answer(null, request),
      Export: ({ request }: { readonly request: Batch }, answer: Answer) => answer(null, countSpans(request)),
    });
    const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', ServerCredentials.createInsecure());
    return `127.0.0.1:${port}`;
  },
  async connect(address) {
    const Client = makeGenericClientConstructor(echo, 'Echo');
    const client = new Client(address, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
    const say = promisify(client['Say']!.bind(client) as (input: Text, options: CallOptions, answer: Answer) => void);
    return { call: async (text) => checkEcho(text, await say({ text }, { deadline: Date.now() + TIMEOUT_MS })) };
  },
};
