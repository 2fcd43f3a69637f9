import { promisify } from 'node:util';
import {
  credentials,
  makeGenericClientConstructor,
  Server,
  ServerCredentials,
  type ServiceDefinition,
} from '@grpc/grpc-js';
import type { Contender } from './contender.ts';

const serialize = (text: string): Buffer => Buffer.from(text);
const deserialize = (bytes: Buffer): string => bytes.toString();

const echo: ServiceDefinition = {
  say: {
    path: '/echo/say',
    requestStream: false,
    responseStream: false,
    requestSerialize: serialize,
    requestDeserialize: deserialize,
    responseSerialize: serialize,
    responseDeserialize: deserialize,
  },
};

type Answer = (error: Error | null, text?: string) => void;

/** `@grpc/grpc-js`, without the cost of Protobuf: strings are sent as they are. */
export const grpc: Contender = {
  async serve() {
    const server = new Server();
    server.addService(echo, {
      say: ({ request }: { readonly request: string }, answer: Answer) => answer(null, request),
    });
    const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', ServerCredentials.createInsecure());
    return `127.0.0.1:${port}`;
  },
  async connect(address) {
    const Client = makeGenericClientConstructor(echo, 'echo');
    const client = new Client(address, credentials.createInsecure());
    const say = client.say!.bind(client) as (text: string, answer: Answer) => void;
    return {
      call: (text) =>
        new Promise((resolve, reject) => say(text, (error, answer) => (error ? reject(error) : resolve(answer)))),
    };
  },
};
