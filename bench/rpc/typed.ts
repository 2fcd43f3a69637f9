import type { StandardSchema } from 'quorate/core';
import { defineService, implement, method, rpcClient, rpcServer, type, type CommonMiddleware } from 'quorate/rpc';
import { CHUNK_BYTES, type Contender } from './contender.ts';
import { openClient, openServer } from './transport.ts';

const shortText: StandardSchema<string> = {
  '~standard': {
    version: 1,
    vendor: 'bench',
    validate: (value) =>
      typeof value === 'string' && value.length < 1000 ? { value } : { issues: [{ message: 'must be a short text' }] },
  },
};

const echo = defineService('echo', {
  say: method({ input: shortText, output: type<string>() }),
  read: method({ input: type<number>(), output: type<Uint8Array>(), stream: 'server' }),
});

const passThrough: CommonMiddleware = (next) => (input, call) => next(input, call);

/** Typed RPC with input validation, a deadline, metadata and three middlewares. */
export const typed: Contender = {
  async serve() {
    const { transport, address } = await openServer();
    const chunk = new Uint8Array(CHUNK_BYTES);
    const read = function* (chunks: number): Generator<Uint8Array> {
      for (let i = 0; i < chunks; i++) yield chunk;
    };
    const services = [implement(echo, { say: (text) => text, read })];
    rpcServer({ services, middleware: [passThrough, passThrough, passThrough] }).listen(transport);
    return address;
  },
  async connect(address) {
    const client = rpcClient({ transport: await openClient(address), servers: ['server'] }).service(echo);
    const options = { metadata: { authorization: 'token' } };
    return {
      call: (text) => client.say(text, options),
      async read(chunks) {
        let bytes = 0;
        for await (const chunk of client.read(chunks)) bytes += chunk.length;
        if (bytes !== chunks * CHUNK_BYTES) throw new Error('a part of the stream is missing');
      },
    };
  },
};
