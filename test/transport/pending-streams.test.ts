import { EventEmitter } from 'node:events';
import { expect, it, vi } from 'vitest';
import { PendingStreams, PendingStream } from '../../src/transport/tcp/pending-stream.ts';
import { handleUpgrades } from '../../src/transport/websocket/node/shared-server.ts';

const socketOf = (ends = {}) =>
  Object.assign(new EventEmitter(), { remoteAddress: 'a', remotePort: 1, localAddress: 'b', ...ends });

function createPendingStream() {
  const socket = socketOf();
  const stream = new PendingStream(socket as never);
  const closed = vi.fn();
  stream.begin({ connected() {}, data() {}, closed });
  const carrier = {
    remote: 'a',
    host: 'a',
    certificate: null,
    isTls: false,
    begin: vi.fn(),
    write: vi.fn(),
    end: vi.fn(),
    destroy: vi.fn(),
  };
  return { socket, stream, closed, carrier };
}

it('`PendingStreams.take` returns each stream once, matched by both addresses and the remote port', () => {
  const arrivals = new PendingStreams();
  const sockets = [{}, { remoteAddress: 'c' }, { remotePort: 2 }, { localAddress: 'c' }].map(socketOf) as never[];
  const streams: unknown[] = sockets.map((socket) => arrivals.add(socket));
  expect([...sockets, ...sockets].map((socket) => streams.indexOf(arrivals.take(socket)))).toEqual([
    0, 1, 2, 3, -1, -1, -1, -1,
  ]);
});

it.each([0, 1])(
  '`PendingStreams` tracks the newer of two sockets with the same address (socket %i closes)',
  (closing) => {
    const arrivals = new PendingStreams();
    const sockets = [socketOf(), socketOf()];
    const [, last] = sockets.map((socket) => arrivals.add(socket as never));
    sockets[closing]!.emit('close');
    expect(arrivals.take(socketOf() as never)).toBe(closing === 0 ? last : null);
  },
);

it('upgrading a pending stream after its socket has failed destroys the upgraded stream', () => {
  const { socket, stream, closed, carrier } = createPendingStream();
  socket.emit('error', new Error('reset'));
  socket.emit('close');
  stream.upgrade(carrier);
  expect([closed, carrier.destroy, carrier.begin].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0]);
});

it('ending a pending stream after its upgrade ends the upgraded stream', () => {
  const { socket, stream, closed, carrier } = createPendingStream();
  stream.upgrade(carrier);
  stream.end();
  socket.emit('close');
  expect([closed, carrier.destroy, carrier.end].map(({ mock }) => mock.calls.length)).toEqual([0, 0, 1]);
});

it('`handleUpgrades` serves each path until it is unregistered, then restores the HTTP server', () => {
  const shouldUpgradeCallback = () => true;
  const server = Object.assign(new EventEmitter(), { shouldUpgradeCallback });
  const taken: string[] = [];
  const take = (path: string) => handleUpgrades(server as never, path, () => taken.push(path));
  const leave = take('/a');
  const others = ['/b', '/c'].map(take);
  leave();
  others.push(take('/a'));
  leave();
  for (const url of ['/c?x', '/a', '/b']) server.emit('upgrade', { url, headers: { upgrade: 'WebSocket' } });
  for (const stop of others) stop();
  expect([taken.join(''), server.listenerCount('upgrade'), server.shouldUpgradeCallback]).toEqual([
    '/c/a/b',
    0,
    shouldUpgradeCallback,
  ]);
});

it.each(['end', 'destroy'] as const)(
  '`%s` on a pending stream destroys the raw socket only before the upgrade',
  (method) => {
    const calls = [false, true].map((hasArrived) => {
      const { socket, stream, carrier } = createPendingStream();
      const { destroy } = Object.assign(socket, { destroy: vi.fn() });
      if (hasArrived) stream.upgrade(carrier);
      stream[method]();
      return { socket: destroy.mock.calls.length, carrier: carrier[method].mock.calls.length };
    });
    expect(calls).toEqual([
      { socket: 1, carrier: 0 },
      { socket: 0, carrier: 1 },
    ]);
  },
);

it.each([
  { upgrade: 'websocket', isAllowed: true, hasOthers: false, upgrades: true },
  { upgrade: 'websocket', isAllowed: false, hasOthers: false, upgrades: false },
  { upgrade: 'h2c', isAllowed: true, hasOthers: false, upgrades: false },
  { upgrade: 'h2c', isAllowed: true, hasOthers: true, upgrades: true },
])(
  '`handleUpgrades` allows an upgrade only if the server permits it and has a handler: %j',
  ({ upgrade, isAllowed, hasOthers, upgrades }) => {
    const server = Object.assign(new EventEmitter(), { shouldUpgradeCallback: (_request: object) => isAllowed });
    if (hasOthers) server.on('upgrade', () => {});
    handleUpgrades(server as never, '/', () => {});
    expect(server.shouldUpgradeCallback({ headers: { upgrade } })).toBe(upgrades);
  },
);
