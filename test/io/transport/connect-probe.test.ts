import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { VirtualWire } from './virtual-wire.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Connects `a` to `b`, then cuts `b` off until two short dials have timed out. */
async function partitioned(handshakeTimeoutMs = 60_000) {
  const wire = new VirtualWire();
  wire.node('b');
  const a = wire.node('a', { addresses: { b: 'b' }, handshakeTimeoutMs, reconnectMinMs: 1 });
  await vi.advanceTimersByTimeAsync(100);
  wire.cut('b');
  wire.flows[0]!.end(null);
  await vi.advanceTimersByTimeAsync(600);
  return { wire, a, openDials: () => wire.flows.filter(({ isOver }) => !isOver) };
}

it.each([
  [60_000, 2],
  [500, 2],
  [250, 1],
])('with a handshake timeout of %i ms, %i dials to an unreachable peer stay open', async (timeoutMs, count) => {
  const { openDials } = await partitioned(timeoutMs);
  await vi.advanceTimersByTimeAsync(500);
  expect(openDials()).toHaveLength(count);
});

it('the probe dial, which has the full handshake timeout, is closed when a regular dial reconnects', async () => {
  const { wire, a, openDials } = await partitioned();
  wire.heal();
  await vi.advanceTimersByTimeAsync(300);
  expect([a.status().peers[0]!.connected, openDials().length]).toEqual([true, 1]);
});

it.each(['the address is removed', 'the node closes'])(
  'the probe dial, which has the full handshake timeout, is closed when %s',
  async (event) => {
    const { a, openDials } = await partitioned();
    if (event === 'the node closes') void a.close();
    else a.setAddress('b', null);
    await vi.advanceTimersByTimeAsync(10);
    expect(openDials()).toHaveLength(0);
  },
);

it('a long-running probe dial closes once connected, and sets the dial timeout to four times its duration', async () => {
  const { openDials } = await partitioned();
  const long = openDials()[0]!;
  long.ends[0].listener!.connected(); // after about 350 ms
  expect(long.isOver).toBe(true);
  await vi.advanceTimersByTimeAsync(200);
  const next = openDials().at(-1)!;
  await vi.advanceTimersByTimeAsync(1000);
  expect(next.isOver).toBe(false);
  await vi.advanceTimersByTimeAsync(500);
  expect(next.isOver).toBe(true);
});

it('the short connect timeout no longer applies once a dial has connected, even if its handshake is slow', async () => {
  const { wire } = await partitioned();
  wire.pause('b');
  wire.heal();
  await vi.advanceTimersByTimeAsync(200);
  const dial = wire.flows.at(-1)!;
  await vi.advanceTimersByTimeAsync(1000);
  expect(dial.isOver).toBe(false);
});
