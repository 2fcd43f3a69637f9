import { Client, credentials } from '@grpc/grpc-js';
import protobuf from 'protobufjs';
import type { Contender } from '../rpc/contender.ts';
import { PROTO, TIMEOUT_MS } from './echo.ts';

const root = protobuf.loadSync(PROTO);

const tags = Array.from({ length: 8 }, (_, i) => ({
  key: `key.${i}`,
  content: i % 2 === 0 ? { integer: 404 } : { text: 'POST' },
}));

const events = Array.from({ length: 50 }, (_, i) => ({ id: i + 1, name: `order ${i}`, tags }));

const spans = Array.from({ length: 512 }, (_, i) => ({
  traceId: Buffer.alloc(16, i),
  spanId: Buffer.alloc(8, i),
  name: `GET /${i}`,
  kind: 2,
  startNs: String(1_800_000_000_000_000_000n + BigInt(i)),
  endNs: String(1_800_000_000_005_000_000n + BigInt(i)),
  tags,
}));

const pageBytes = encode('Page', { events });
const batchBytes = encode('Batch', { sources: [{ scopes: [{ spans }] }] });

/** Sends 7 kB of events, which the server sends back. */
export const page = callerOf('List', pageBytes, pageBytes);

/** Sends 512 spans, which the server counts. */
export const batch = callerOf('Export', batchBytes, encode('Text', { text: '512' }));

function encode(type: string, message: object): Buffer {
  return Buffer.from(root.lookupType(type).encode(message).finish());
}

/** A client that neither encodes nor decodes, so that the server bounds the rate. */
function callerOf(method: string, request: Buffer, expected: Buffer): Contender {
  const asIs = (bytes: Buffer): Buffer => bytes;
  return {
    serve: () => Promise.reject(new Error('this is only a client')),
    async connect(address) {
      const client = new Client(address, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
      const call = (): Promise<void> =>
        new Promise((resolve, reject) => {
          const options = { deadline: Date.now() + TIMEOUT_MS };
          client.makeUnaryRequest(`/bench.Echo/${method}`, asIs, asIs, request, options, (error, answer) => {
            if (answer?.equals(expected) === true) resolve();
            else reject(error ?? new Error(`the answer to ${method} is wrong`));
          });
        });
      return { call };
    },
  };
}
