// Primitives by name from the root, with numbers as keys and weights as an object; a TCP proxy with a server that is down.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { HashRing } from 'quorate';
import { tcpProxy } from 'quorate/balancer/node';
import { freeAddresses } from '../../../program-support/ports.js';

const ring = new HashRing({ a: 1, b: 2, c: 3 });
assert.equal(Array.from({ length: 24 }, (_, key) => ring.get(key)).join(''), 'acbbbbcabaaaacccabcbbbaa');

async function listen(listener) {
  const server = createServer({ allowHalfOpen: true }, listener).listen(0, '127.0.0.1').unref();
  await once(server, 'listening');
  return server.address().port;
}

const echo = await listen((socket) => socket.pipe(socket));
const proxy = tcpProxy({ servers: [(await freeAddresses('down')).down, `127.0.0.1:${echo}`], onError() {} });
const port = await listen(proxy);
for (const word of ['one', 'two', 'three']) assert.equal(await text(connect(port, '127.0.0.1').end(word)), word);
await proxy.close();
