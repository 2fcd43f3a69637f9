import { Socket } from 'node:net';
import { expect, it, vi } from 'vitest';
import { plainIp, prepare, reset } from '../../../src/traffic/tcp/node/sockets.ts';
import { dial, startListener } from './loopback.ts';

it('`reset` resets an ended socket that still has unsent data', async () => {
  const { port, next } = await startListener();
  dial(port);
  const socket = await next();
  const resetAndDestroy = vi.spyOn(socket, 'resetAndDestroy');
  socket.end(Buffer.alloc(64 << 20)); // more than the kernel buffers
  reset(socket);
  expect(resetAndDestroy).toHaveBeenCalledOnce();
});

it.each([
  ["disables Nagle's algorithm", 'setNoDelay', [true]],
  ['enables TCP keepalive after a minute', 'setKeepAlive', [true, 60_000]],
] as const)('a prepared socket %s', (_, method, expected) => {
  const socket = new Socket();
  const set = vi.spyOn(socket, method);
  prepare(socket);
  expect(set.mock.calls).toEqual([expected]);
});

it('`plainIp` strips the zone id from a link-local address', () => {
  expect(plainIp('fe80::1%eth0')).toBe('fe80::1');
});
