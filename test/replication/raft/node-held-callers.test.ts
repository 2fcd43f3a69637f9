import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { HeldCallers } from '../../../src/replication/consensus/leader-log/node/held-callers.js';
import { CountingClock } from '../../io/driver/counting-clock.js';

function stage() {
  const clock = new VirtualClock();
  const counting = new CountingClock(clock);
  const full = { now: false };
  const told: number[] = [];
  const held = new HeldCallers({ clock: counting, isFull: () => full.now, drained: () => told.push(clock.now()) });
  const gone: number[] = [];
  const hold = (count: number): void => {
    for (let i = 0; i < count; i++) held.hold().then(() => gone.push(i), console.error);
  };
  return { clock, counting, full, held, gone, hold, told };
}

it('holds nobody while nothing is refused', async () => {
  const { counting, held } = stage();
  await held.hold();
  expect(counting.total).toBe(0);
});

it('holds whoever was refused for a moment, so that asking again in a loop blocks nothing', async () => {
  const { clock, counting, held, gone, hold } = stage();
  held.refused();
  hold(1);
  await Promise.resolve();
  expect(gone).toEqual([]);
  await clock.run(1);
  expect(gone).toEqual([0]);
  expect(counting.armed).toBe(0);
});

it('lets a few go at first, then more, and begins anew when one is refused', async () => {
  const { clock, held, gone, hold } = stage();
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

it('lets nobody go while it is full', async () => {
  const { clock, counting, full, held, gone, hold } = stage();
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

it('tells once that it makes sense to ask again, and only after something was refused', () => {
  const { full, held, told } = stage();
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

it('that is closed rejects who waits, and arms and tells nothing any more', async () => {
  const { counting, held, told } = stage();
  held.refused();
  const waiting = held.hold();
  held.close(new Error('over'));
  await expect(waiting).rejects.toThrow('over');
  held.refused();
  held.drained();
  expect(counting.armed).toBe(0);
  expect(told).toEqual([]);
});

it('lets the next one go in the place of one that gave up', async () => {
  const { clock, held, gone, hold } = stage();
  held.refused();
  const controller = new AbortController();
  const givenUp = held.hold({ signal: controller.signal });
  hold(1);
  controller.abort('enough');
  await expect(givenUp).rejects.toBe('enough');
  await clock.run(1);
  expect(gone).toEqual([0]);
});

it('arms no timer for what is refused once it is closed', () => {
  const { counting, held } = stage();
  held.close('closed');
  held.refused();
  expect(counting.armed).toBe(0);
});

it('rejects every caller when it is closed', async () => {
  const { held } = stage();
  held.refused();
  const ends = Promise.allSettled([1, 2, 3].map(() => held.hold()));
  held.close('over');
  expect(await ends).toMatchObject([{ reason: 'over' }, { reason: 'over' }, { reason: 'over' }]);
});
