import { EventEmitter } from 'node:events';
import { expect, it, vi } from 'vitest';
import { WsStream } from '../../src/transport/websocket/node/ws-stream.ts';

it.each([true, false])('a dialed WebSocket reports partial data only if `ws` reads its socket: %s', (isRead) => {
  const [ws, socket, partialData] = [new EventEmitter(), new EventEmitter(), vi.fn()];
  const options = { remote: 'b', host: 'b', keepAliveMs: 0, certified: false };
  new WsStream(ws as never, null, options).begin({ connected() {}, data() {}, closed() {}, partialData });
  ws.emit('upgrade', { socket });
  if (isRead) socket.on('data', () => {});
  ws.emit('open');
  socket.emit('data', new Uint8Array(1000));
  expect(partialData).toHaveBeenCalledTimes(Number(isRead));
});
