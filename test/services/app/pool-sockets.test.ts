import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { PoolSockets } from '../../../src/services/app/node/pool-sockets.ts';

function open() {
  const [clock, socket] = [new VirtualClock(), Object.assign(new PassThrough(), { bytesRead: 0 })];
  const sockets = new PoolSockets(clock);
  sockets.add(socket as never);
  return { clock, socket, sockets };
}

it('destroys the sockets of a pool that has not ended after 9 s, and not earlier', async () => {
  const { clock, socket, sockets } = open();
  const closed = sockets.closeAfter(new Promise(() => {}));
  await clock.run(8900);
  expect(socket.destroyed).toBe(false);
  await clock.run(200);
  await closed;
  expect(socket.destroyed).toBe(true);
});

it('waits beyond 9 s while the server answers, so that a long transaction can commit', async () => {
  const { clock, socket, sockets } = open();
  const closed = sockets.closeAfter(new Promise(() => {}));
  for (let answers = 0; answers < 5; answers++) {
    await clock.run(8500);
    socket.bytesRead++;
  }
  expect(socket.destroyed).toBe(false);
  await clock.run(10_000);
  await closed;
  expect(socket.destroyed).toBe(true);
});

it('waits while any one socket receives bytes', async () => {
  const { clock, sockets } = open();
  const busy = Object.assign(new PassThrough(), { bytesRead: 0 });
  sockets.add(busy as never);
  void sockets.closeAfter(new Promise(() => {}));
  await clock.run(8500);
  busy.bytesRead++;
  await clock.run(8500);
  expect(busy.destroyed).toBe(false);
});

it('resolves, and destroys the sockets, if ending the pool fails', async () => {
  const { socket, sockets } = open();
  await sockets.closeAfter(Promise.reject(new Error('read ETIMEDOUT')));
  expect(socket.destroyed).toBe(true);
});

it('waits for a silent transaction while the server answers new connections, and no longer', async () => {
  const { clock, socket, sockets } = open();
  const probes: PassThrough[] = [];
  let isFrozen = false;
  const closed = sockets.closeAfter(new Promise(() => {}), () => {
    const probe = Object.assign(new PassThrough(), { bytesRead: 0 });
    if (!isFrozen) clock.after(1500, () => (probe.bytesRead++, probe.destroy()));
    probes.push(probe);
    return probe as never;
  });
  await clock.run(60_000);
  expect(socket.destroyed).toBe(false);
  isFrozen = true;
  await clock.run(12_000);
  await closed;
  expect([socket, ...probes].filter(({ destroyed }) => !destroyed)).toEqual([]);
});
