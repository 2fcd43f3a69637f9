import type { StandardSchema } from 'quorate/core';
import { defineService, implement, method, rpcClient, rpcServer, type, type CommonMiddleware } from 'quorate/rpc';
import { PIECE_BYTES, type Contender } from './contender.js';
import { openClient, openServer } from './transport.js';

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

const passing: CommonMiddleware = (next) => (input, call) => next(input, call);

/** Typed RPC with input validation, a deadline, metadata and three middlewares. */
export const typed: Contender = {
  async serve() {
    const { transport, address } = await openServer();
    const piece = new Uint8Array(PIECE_BYTES);
    const read = function* (pieces: number): Generator<Uint8Array> {
      for (let i = 0; i < pieces; i++) yield piece;
    };
    const services = [implement(echo, { say: (text) => text, read })];
    rpcServer({ services, middleware: [passing, passing, passing] }).listen(transport);
    return address;
  },
  async connect(address) {
    const client = rpcClient({ transport: await openClient(address), servers: ['server'] }).service(echo);
    const options = { metadata: { authorization: 'token' } };
    return {
      call: (text) => client.say(text, options),
      async read(pieces) {
        let bytes = 0;
        for await (const piece of client.read(pieces)) bytes += piece.length;
        if (bytes !== pieces * PIECE_BYTES) throw new Error('a part of the stream is missing');
      },
    };
  },
};
