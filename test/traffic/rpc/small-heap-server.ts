/** The server of `limits.system.test.ts`. It has default options, and holds each input named `hold…` until it is told. */
import { z } from 'zod';
import { defineService, implement, method, protobufCodec, rpcServer, type } from '../../../src/entries/rpc.ts';
import { listenOnAll, root } from './ways.ts';

interface Row {
  readonly name?: string;
}

let gate = Promise.withResolvers<void>();
let held = 0;

async function one(row: Row): Promise<Row> {
  if (row.name?.startsWith('hold') === true) {
    held++;
    await gate.promise;
    held--;
  }
  return { name: row.name?.slice(0, 4) ?? '' };
}

async function up(rows: AsyncIterable<Row>): Promise<Row> {
  for await (const row of rows) await one(row);
  return {};
}

async function* down(row: Row): AsyncGenerator<Row> {
  yield await one(row);
}

const output = type<Row>();
const rows = defineService('Rows', {
  one: method({ input: type<Row>(), output }),
  up: method({ input: type<Row>(), output, stream: 'client' }),
  down: method({ input: type<Row>(), output, stream: 'server' }),
});

// An empty row has three issues, in every codec.
const Item = z.object({ name: z.string().min(1), sku: z.string(), cents: z.number() });
const input = z.object({ name: z.string(), rows: z.array(Item) });
const checked = defineService('Checked', {
  one: method({ input, output }),
  up: method({ input, output, stream: 'client' }),
});

const services = [implement(rows, { one, up, down }), implement(checked, { one, up })];
const { tcp, http, grpc } = await listenOnAll(rpcServer({ services, codecs: [protobufCodec(root)], log() {} }));
process.on('disconnect', () => process.exit());
process.on('message', (message) => {
  if (message === 'release') {
    gate.resolve();
    gate = Promise.withResolvers<void>();
  }
  process.send!({ held });
});
process.send!({ tcp, http, grpc });
