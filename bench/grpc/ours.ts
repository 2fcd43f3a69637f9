import protobuf from 'protobufjs';
import { implement, method, protobufService, rpcServer, type } from 'quorate/rpc';
import { grpcClient, openGrpcServer } from 'quorate/rpc/grpc';
import type { Contender } from '../rpc/contender.ts';
import { checkEcho, countSpans, PROTO, TIMEOUT_MS, type Batch, type Text } from './echo.ts';

const echo = protobufService(protobuf.loadSync(PROTO), 'bench.Echo', {
  int64: 'bigint', // for times in nanoseconds
  methods: {
    say: method({ input: type<Text>(), output: type<Text>(), timeoutMs: TIMEOUT_MS }),
    list: method({ input: type<object>(), output: type<object>() }),
    export: method({ input: type<Batch>(), output: type<Text>() }),
  },
});

/** `quorate/rpc/grpc`, with its defaults. */
export const ours: Contender = {
  async serve() {
    const server = rpcServer({
      services: [implement(echo, { say: (input) => input, list: (page) => page, export: countSpans })],
    });
    return (await openGrpcServer(server, { listen: { host: '127.0.0.1', port: 0 } })).address;
  },
  async connect(address) {
    const client = grpcClient({ servers: [address] }).service(echo);
    return { call: async (text) => checkEcho(text, await client.say({ text })) };
  },
};
