import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { BlockedCallers } from '../../../src/host/forwarding/blocked-callers.ts';
import { CountingClock } from '../driver/counting-clock.ts';

function setUp() {
  const clock = new VirtualClock();
  const counting = new CountingClock(clock);
  const full = { now: false };
  const told: number[] = [];
  const held = new BlockedCallers({ clock: counting, isFull: () => full.now, drained: () => told.push(clock.now()) });
  const gone: number[] = [];
  const hold = (count: number): void => {
    for (let i = 0; i < count; i++) held.wait().then(() => gone.push(i), console.error);
  };
  return { clock, counting, full, held, gone, hold, told };
}

it('`BlockedCallers.wait` resolves immediately if no call has been refused', async () => {
  const { counting, held } = setUp();
  await held.wait();
  expect(counting.total).toBe(0);
});

it('`BlockedCallers` delays a refused caller, so that a retry loop cannot starve the event loop', async () => {
  const { clock, counting, held, gone, hold } = setUp();
  held.refused();
  hold(1);
  await Promise.resolve();
  expect(gone).toEqual([]);
  await clock.run(1);
  expect(gone).toEqual([0]);
  expect(counting.armed).toBe(0);
});

it('`BlockedCallers` releases callers in doubling batches, restarting at one after a refusal', async () => {
  const { clock, held, gone, hold } = setUp();
  held.refused();
  hold(100);
  const counts: number[] = [];
  for (let turn = 0; turn < 6; turn++) {
    await clock.run(1);
    counts.push(gone.length);
    if (turn === 2) held.refused();
  }
  expect(counts).toEqual([1, 3, 7, 8, 10, 14]);
  await clock.run(10);
  expect(gone).toEqual(Array.from({ length: 100 }, (_, i) => i));
});

it('`BlockedCallers` releases no callers while the node is overloaded', async () => {
  const { clock, counting, full, held, gone, hold } = setUp();
  full.now = true;
  held.refused();
  hold(3);
  await clock.run(1000);
  expect(gone).toEqual([]);
  expect(counting.armed).toBe(0);
  full.now = false;
  held.drained();
  await clock.run(10);
  expect(gone).toEqual([0, 1, 2]);
});

it('`BlockedCallers` signals `drained` once, and only after a refusal', () => {
  const { full, held, told } = setUp();
  held.drained();
  expect(told).toEqual([]);
  full.now = true;
  held.refused();
  held.drained();
  expect(told).toEqual([]);
  full.now = false;
  held.drained();
  held.drained();
  expect(told).toHaveLength(1);
});

it('`BlockedCallers.close` rejects blocked callers, and stops all timers and notifications', async () => {
  const { counting, held, told } = setUp();
  held.refused();
  const waiting = held.wait();
  held.close(new Error('over'));
  await expect(waiting).rejects.toThrow('over');
  held.refused();
  held.drained();
  expect(counting.armed).toBe(0);
  expect(told).toEqual([]);
});

it('`BlockedCallers` skips an aborted caller and releases the next caller', async () => {
  const { clock, held, gone, hold } = setUp();
  held.refused();
  const controller = new AbortController();
  const givenUp = held.wait({ signal: controller.signal });
  hold(1);
  controller.abort('enough');
  await expect(givenUp).rejects.toBe('enough');
  await clock.run(1);
  expect(gone).toEqual([0]);
});

it('`BlockedCallers` sets no timer for a refusal after `close`', () => {
  const { counting, held } = setUp();
  held.close('closed');
  held.refused();
  expect(counting.armed).toBe(0);
});

it('`BlockedCallers.close` rejects every blocked caller', async () => {
  const { held } = setUp();
  held.refused();
  const ends = Promise.allSettled([1, 2, 3].map(() => held.wait()));
  held.close('over');
  expect(await ends).toMatchObject([{ reason: 'over' }, { reason: 'over' }, { reason: 'over' }]);
});
