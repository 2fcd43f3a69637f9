import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { defineService, implement, method, rpcClient, rpcServer, type } from '../../src/entries/rpc.ts';
import { FlowWindow, WindowSize } from '../../src/transport/flow-window.ts';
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

it('a `WindowSize` at most doubles at each delivery, and shrinks when the link slows down', () => {
  const size = new WindowSize(1000);
  const sizes = [1, 1, 1, 10_000].map((elapsedMs) => (size.record(size.bytes, elapsedMs), size.bytes));
  expect(sizes).toEqual([2000, 4000, 8000, 1000]);
});

it('a channel with `hasFlowControl` does not wait for receipts', async () => {
  const wire = new VirtualWire();
  const a = wire.node('a', { addresses: { b: 'b' } });
  wire.node('b');
  await vi.advanceTimersByTimeAsync(1000);
  wire.pause('b');
  const [files, log] = [a.channel('files'), a.channel('log', { hasFlowControl: true })];
  const queuedBytes = () => a.status().peers[0]!.queuedBytes;
  for (let i = 0; i < 30; i++) files.send('b', new Uint8Array(60_000));
  await vi.advanceTimersByTimeAsync(0);
  const heldBytes = queuedBytes();
  log.send('b', 1);
  await vi.advanceTimersByTimeAsync(0);
  expect(heldBytes).toBeGreaterThan(0);
  expect(queuedBytes()).toBe(heldBytes);
});

it('the response of an RPC stream does not overtake its queued items', async () => {
  const wire = new VirtualWire();
  wire.bytesAtATime = 125_000;
  const files = defineService('files', { download: method({ output: type<Uint8Array>(), stream: 'server' }) });
  const download = () => Array.from({ length: 30 }, () => new Uint8Array(60_000));
  rpcServer({ services: [implement(files, { download })] }).listen(wire.node('b'));
  const client = rpcClient({ transport: wire.node('a', { addresses: { b: 'b' } }), servers: ['b'] });
  await vi.advanceTimersByTimeAsync(1000);
  const [items] = await Promise.all([
    Array.fromAsync(client.service(files).download()),
    vi.advanceTimersByTimeAsync(20_000),
  ]);
  expect(items.length).toBe(30);
});

it('an idle connection accepts a message that takes nearly all of `maxQueuedBytes`', async () => {
  const wire = new VirtualWire();
  const a = wire.node('a', { addresses: { b: 'b' }, maxFrameBytes: 1_000_000, maxQueuedBytes: 1_010_000 });
  wire.node('b');
  await vi.advanceTimersByTimeAsync(1000);
  expect(a.channel('files').send('b', new Uint8Array(990_000))).toBe(true);
});
