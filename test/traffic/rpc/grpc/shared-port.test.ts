import { EventEmitter } from 'node:events';
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { FIRST_BYTES_MS, shareWithHttp2 } from '../../../../src/traffic/rpc/grpc/shared-port.ts';

it.each([
  ['PRI ', 2],
  ['PUT ', 1],
])('a connection that sends "%s" byte by byte is routed intact to HTTP/%i, and stays open', async (text, version) => {
  const clock = new VirtualClock();
  const socket = new PassThrough();
  const served: unknown[] = [];
  const serve = (own: number) => () => served.push(own, String(socket.read()));
  const server = new EventEmitter().on('connection', serve(1));
  shareWithHttp2(server as never, clock, serve(2));
  server.emit('connection', socket);
  for (const byte of text) {
    socket.write(byte);
    await new Promise((resolve) => setImmediate(resolve));
  }
  clock.advance(FIRST_BYTES_MS);
  expect(served).toEqual([version, text]);
  expect(socket.destroyed).toBe(false);
});
