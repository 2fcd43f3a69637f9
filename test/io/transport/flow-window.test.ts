import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { FlowWindow } from '../../../src/io/transport/flow-window.ts';
import { VirtualWire } from './virtual-wire.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Sends as much as the window allows over a simulated link for 20 s. */
function saturate(megabits: number, roundTripMs: number) {
  const [window, bytesPerMs, chunk] = [new FlowWindow(), megabits * 125, 65_536];
  const receipts = [roundTripMs];
  window.requested(0);
  let [freeAt, busyMs, longestWaitMs] = [0, 0, 0];
  for (let now = 0; now < 20_000; now++) {
    for (; receipts[0]! <= now; receipts.shift()) window.confirmed(now);
    while (!window.isFull) {
      freeAt = Math.max(freeAt, now) + chunk / bytesPerMs;
      busyMs += chunk / bytesPerMs;
      longestWaitMs = Math.max(longestWaitMs, freeAt - now);
      if (!window.add(chunk)) continue;
      window.requested(now);
      receipts.push(freeAt + roundTripMs);
    }
  }
  return { utilization: busyMs / freeAt, longestWaitMs };
}

it.each([
  [5, 2],
  [20, 150],
  [1000, 1],
  [1000, 150],
])('a `FlowWindow` fills a link of %i Mbit/s and %i ms, and keeps its queue short', (megabits, roundTripMs) => {
  const { utilization, longestWaitMs } = saturate(megabits, roundTripMs);
  expect(utilization).toBeGreaterThan(0.9);
  expect(longestWaitMs).toBeLessThan(600);
});

it('a message overtakes bulk data that the operating system would have accepted, and all data arrives', async () => {
  const wire = new VirtualWire();
  wire.bytesAtATime = 125_000;
  const [a, b] = [wire.node('a', { addresses: { b: 'b' } }), wire.node('b')];
  const arrived: string[] = [];
  for (const name of ['files', 'beats']) b.channel(name).listen({ message: () => arrived.push(name) });
  await vi.advanceTimersByTimeAsync(1000);
  for (let i = 0; i < 60; i++) {
    a.channel('files').send('b', new Uint8Array(60_000));
    await vi.advanceTimersByTimeAsync(0);
  }
  a.channel('beats').send('b', 1);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(arrived).toHaveLength(61);
  expect(arrived.indexOf('beats')).toBeLessThan(10);
});
