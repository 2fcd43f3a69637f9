import { expect, it, onTestFinished, vi } from 'vitest';
import { CausalBroadcast } from 'quorate/clock/broadcast';
import { VirtualClock } from 'quorate/testing';
import { createTransport } from 'quorate/transport/custom';
import { MemoryNetwork } from 'quorate/transport/memory';

/** Opens `a` and `b` on a network whose queues are shorter than a burst. */
function setup(members = ['a', 'b']) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock, latencyMs: 1, maxQueuedMessages: 30 });
  const options = { members, clock, maxKept: 20, onError() {} };
  const open = (id: string) => new CausalBroadcast({ ...options, transport: network.transport(id) });
  const [a, b] = [open('a'), open('b')];
  onTestFinished(async () => void (await Promise.all([a.close(), b.close(), clock.run(10_000)])));
  const received: unknown[] = [];
  b.on('value', (value) => received.push(value));
  const values = Array.from({ length: 500 }, (_, index) => index);
  return { clock, network, open, a, received, values, sendAll: () => values.forEach((value) => a.send(value)) };
}

it('delivers a burst of many times `maxKept` values without waiting for timers', async () => {
  const { clock, received, values, sendAll } = setup();
  await clock.run(1000);
  sendAll();
  await clock.run(190);
  expect(received).toEqual(values);
});

it('delivers a whole burst to a member that is disconnected for less than `giveUpAfterMs`', async () => {
  const { clock, network, received, values, sendAll } = setup();
  await clock.run(100);
  network.disconnect('a', 'b');
  sendAll();
  await clock.run(8000);
  network.connect('a', 'b');
  await clock.run(2000);
  expect(received).toEqual(values);
});

it('holds a burst back only for `giveUpAfterMs` if a member is down', async () => {
  const { clock, received, values, sendAll } = setup(['a', 'b', 'down']);
  sendAll();
  await clock.run(11_000);
  expect(received).toEqual(values);
});

it('does not hold a burst back for a member that has closed', async () => {
  const { clock, open, received, values, sendAll } = setup(['a', 'b', 'c']);
  const c = open('c');
  await clock.run(1000);
  await Promise.all([c.close(), clock.run(100)]);
  sendAll();
  await clock.run(190);
  expect(received).toEqual(values);
});

it('sends the rest of a burst before it closes', async () => {
  const { clock, a, received, values, sendAll } = setup(['a', 'b', 'down']);
  sendAll();
  await Promise.all([a.close(), clock.run(5000)]);
  expect(received).toEqual(values);
});

it.each([
  ['100 times `maxKept` values', 1, 2020],
  ['64 MiB', new Uint8Array(1 << 20), 84],
])('`send` throws `overloaded` once %s wait', (_, value, accepted) => {
  const { a } = setup(['a']);
  for (let count = 0; count < accepted; count++) a.send(value);
  expect(() => a.send(value)).toThrow(expect.objectContaining({ code: 'overloaded' }));
});

it('`close` waits for an earlier value although the last one was too large', async () => {
  const clock = new VirtualClock();
  const onError = vi.fn();
  const transport = createTransport({ id: 'a', send() {}, maxMessageBytes: 1000 });
  const a = new CausalBroadcast({ transport, members: ['a', 'b'], clock, onError });
  for (const length of [10, 2000]) a.send('x'.repeat(length));
  await Promise.all([a.close(), clock.run(5000)]);
  expect(onError.mock.calls).toMatchObject([[{ code: 'too-large' }], [{ code: 'unreachable' }]]);
});
