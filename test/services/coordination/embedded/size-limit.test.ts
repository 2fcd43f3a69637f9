import { expect, it, vi } from 'vitest';
import { Reporter } from '../../../../src/core/report.ts';
import { SizeLimit } from '../../../../src/services/coordination/embedded/size-limit.ts';

const MIB = 1024 ** 2;

function defaultLimit(room: number) {
  const heap = { room };
  const log = vi.fn();
  return { heap, log, limit: new SizeLimit(8 * MIB, new Reporter({ log }), () => heap.room) };
}

it("an explicit `maxBytes` does not change with the store's size", () => {
  expect(new SizeLimit(1000, new Reporter({})).maxBytes(5000, 1)).toBe(1000);
});

it('the default limit grows by a quarter of the free heap, only when a write needs it', () => {
  const { limit } = defaultLimit(12 * MIB);
  expect(limit.maxBytes(7 * MIB, MIB)).toBe(8 * MIB);
  expect(limit.maxBytes(7 * MIB, MIB + 1)).toBe(10 * MIB);
});

it('the default limit stays constant once the heap is full', () => {
  const { heap, limit } = defaultLimit(12 * MIB);
  limit.maxBytes(8 * MIB, 1);
  heap.room = -MIB;
  for (const held of [11, 9, 2]) expect(limit.maxBytes(held * MIB, 10 * MIB)).toBe(11 * MIB);
});

it('the default limit leaves 1 MiB free for locks even when the heap is full', () => {
  const { limit } = defaultLimit(-MIB);
  for (const more of [0, 500, MIB]) expect(limit.maxBytes(30 * MIB + more, 200)).toBe(31 * MIB);
});

it('the default limit is capped at 2 GiB', () => {
  expect(defaultLimit(9000 * MIB).limit.maxBytes(8 * MIB, 1)).toBe(2048 * MIB);
});

it('a store warns once when its size exceeds the default limit', () => {
  const { log, limit } = defaultLimit(MIB);
  limit.maxBytes(8 * MIB);
  expect(log).not.toHaveBeenCalled();
  for (const more of [1, 2, 3]) limit.maxBytes(8 * MIB + more);
  expect(log).toHaveBeenCalledExactlyOnceWith('warn', expect.stringContaining('heap'), { code: 'store-full' });
});

it.each([
  [0, false, false],
  [8, true, false],
  [9, true, true],
])('with %d MiB of free heap, `allowsLease` is %s and `allowsMoreHistory` is %s', (room, leases, history) => {
  const { limit } = defaultLimit(room * MIB);
  expect([limit.allowsLease(100_000), limit.allowsMoreHistory()]).toEqual([leases, history]);
});

it.each([
  [-4, 8],
  [40, 14],
  [100_000, 2048],
])('with %i MiB of free heap, a store of 4 MiB can reach %i MiB', (free, reachable) => {
  expect(defaultLimit(free * MIB).limit.reachableBytes(4 * MIB)).toBe(reachable * MIB);
});
