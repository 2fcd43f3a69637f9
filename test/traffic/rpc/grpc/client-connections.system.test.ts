import type { Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.ts';
import { serveRawTcp, clientOf, failureOf, rawFrame } from './client-scene.ts';
import { goAway, SETTINGS } from './client-connections-fixtures.ts';

describe('connecting', () => {
  it.each([
    ['closes at once', (socket: Socket) => socket.destroy()],
    ['speaks HTTP/1.1', (socket: Socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')],
    [
      'sends GOAWAY at once',
      (socket: Socket) => socket.resume().end(Buffer.concat([rawFrame(SETTINGS, 0, 0), goAway(0, 0)])),
    ],
  ])('reconnects with exponential backoff and reports one error when a server %s', async (_, onSocket) => {
    const [clock, { address, sockets }] = [new VirtualClock(), await serveRawTcp(onSocket)];
    const { write, client, errors } = clientOf([address], { clock, random: () => 0, timeoutMs: 4000 });
    const calls = Array.from({ length: 20 }, () => failureOf(write(1)));
    for (let ms = 0; ms < 4000; ms += 10) {
      while (client.status().connections > 0) await new Promise(setImmediate);
      await clock.run(10);
    }
    for (const error of await Promise.all(calls)) expect(error).toMatchObject({ outcome: 'failed' });
    expect(sockets.length).toBeGreaterThanOrEqual(7);
    expect(sockets.length).toBeLessThanOrEqual(8); // after 50, 100, 200, 400, 800, 1000 and 1000 ms
    expect(errors).toHaveLength(1);
  });
});
