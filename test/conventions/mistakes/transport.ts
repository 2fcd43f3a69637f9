import { createTransport, type CustomTransport } from 'quorate/transport/custom';
import { MemoryNetwork } from 'quorate/transport/memory';
import { untyped, type Mistakes } from '../mistake.ts';

const open = (options: object = {}): CustomTransport => createTransport({ id: 'a', send() {}, ...options });

async function sendWith(send: (packet: Uint8Array) => unknown, options: object = {}): Promise<number> {
  const transport = open({ id: 'b', send, ...options });
  transport.channel('c').send('a', 'hello');
  await new Promise((resolve) => setImmediate(resolve));
  return transport.status().peers[0]!.dropped;
}

/** Returns the messages delivered when `change` alters the packet in transit. */
const deliveredAfter = (change: (packet: Uint8Array) => unknown) => async (): Promise<unknown[]> => {
  const messages: unknown[] = [];
  const transport = open();
  transport.channel('c').listen({ message: (_, message) => messages.push(message) });
  await sendWith((packet) => transport.receive(untyped(change(packet))));
  return messages;
};

export default {
  'receive as a listener': [
    [
      'without its transport',
      () => createTransport({ id: 'a', send() {} }).receive.call(undefined, untyped('x')),
      { warns: 'receive got text' },
    ],
  ],
  'the options of createTransport': [
    ['no id', () => open({ id: undefined }), { refused: 'id' }],
    ['an empty cluster', () => open({ cluster: '' }), { refused: 'cluster' }],
    ['an empty list of clusters', () => open({ cluster: [] }), { refused: 'cluster' }],
    ['undefined in the list of clusters', () => open({ cluster: ['live', undefined] }), { refused: 'cluster' }],
    ['a string as a size', () => open({ maxMessageBytes: '100kb' }), { refused: 'maxMessageBytes' }],
    ['NaN as a size', () => open({ maxQueuedBytes: NaN }), { refused: 'maxQueuedBytes' }],
    ['a port as an address', () => open({ address: 80 }), { refused: 'address' }],
  ],
  'the result of send': [
    ['undefined', () => sendWith(() => undefined), { gives: 0 }],
    ['false, as from a socket that buffers', () => sendWith(() => false), { gives: 0 }],
    ['204', () => sendWith(() => ({ status: 204 })), { gives: 0 }],
    ['503', () => sendWith(() => ({ status: 503 })), { gives: 1 }],
    ['404', () => sendWith(async () => ({ status: 404 })), { warns: 'status 404' }],
    ['500 of node:http', () => sendWith(() => ({ statusCode: 500 })), { warns: 'status 500' }],
    ['413', () => sendWith(() => ({ status: 413 })), { warns: 'maxMessageBytes' }],
    ['a rejection', () => sendWith(() => Promise.reject(new Error('no topic'))), { warns: 'no topic' }],
  ],
  'the result of encode': [
    ['a string', () => sendWith(() => {}, { codec: { encode: String, decode: String } }), { refused: 'Uint8Array' }],
  ],
  'the packet of receive': [
    ['an ArrayBuffer', deliveredAfter((packet) => packet.buffer), { gives: ['hello'] }],
    [
      'a view',
      deliveredAfter((packet) => new DataView(Uint8Array.of(9, ...packet, 9).buffer, 1, packet.length)),
      { gives: ['hello'] },
    ],
    ['a string', deliveredAfter(String), { warns: 'receive got text' }],
    [
      'the bytes of a string',
      deliveredAfter((packet) => Buffer.from(String(packet))),
      { warns: 'Buffer.from(packet)' },
    ],
    ['the JSON of a Buffer', deliveredAfter((packet) => Buffer.from(packet).toJSON()), { warns: 'into JSON' }],
    ['a truncated packet', deliveredAfter((packet) => packet.subarray(0, -1)), { warns: 'was cut' }],
    ['undefined', deliveredAfter(() => undefined), { warns: 'express.raw' }],
    ['an empty object', deliveredAfter(() => ({})), { warns: 'express.raw' }],
    ['a promise', deliveredAfter(async (packet) => packet), { warns: 'await it' }],
    ['a Blob', deliveredAfter(() => new Blob([])), { warns: 'arrayBuffer()' }],
  ],
  'the arguments of a transport': [
    ['no channel name', () => open().channel(untyped(undefined)), { refused: 'name' }],
    ['no address', () => open().setAddress('b', untyped(undefined)), { refused: 'address' }],
    ['no receiver', () => open().channel('c').send(untyped(undefined), 1), { gives: false }],
    ['a promise as a message', () => open().channel('c').send('b', Promise.resolve()), { refused: 'Promise' }],
  ],
  'a MemoryNetwork': [
    ['a string as a time', () => new MemoryNetwork({ latencyMs: untyped('5') }), { refused: 'latencyMs' }],
    ['no id', () => new MemoryNetwork().transport(untyped(undefined)), { refused: 'id' }],
  ],
} satisfies Mistakes;
