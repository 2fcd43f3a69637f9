import { afterEach, expect, it, vi } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import { MergeState, set } from '../../../src/entries/merge.ts';
import { budget } from '../../support/budget.ts';
import { Group } from './group.ts';

const random = seededRandom(3);

afterEach(() => vi.restoreAllMocks());

/** Counts the `Map` operations and iterated entries during `run`. */
async function countSteps(run: () => unknown): Promise<number> {
  let steps = 0;
  for (const name of ['get', 'set', 'delete'] as const) {
    const real = Map.prototype[name] as (this: unknown, ...args: unknown[]) => unknown;
    vi.spyOn(Map.prototype, name).mockImplementation(function (this: unknown, ...args: unknown[]) {
      steps++;
      return real.apply(this, args) as never;
    });
  }
  const values = Map.prototype.values;
  vi.spyOn(Map.prototype, 'values').mockImplementation(function (this: Map<unknown, unknown>) {
    steps += this.size;
    return values.call(this) as never;
  });
  await run();
  vi.restoreAllMocks();
  return steps;
}

/** Counts the steps needed to merge a thousand new elements into a set of `size` elements. */
async function stepsInto(size: number): Promise<number> {
  const [small, large] = ['small', 'large'].map((id) => new MergeState({ tags: set<number>() }, { id, random }));
  for (let i = 0; i < size; i++) large!.data.tags.add(i);
  small!.merge(large!.encode());
  large!.takeDelta();
  for (let i = 0; i < 1000; i++) large!.data.tags.add(size + i);
  const delta = large!.takeDelta()!;
  const steps = await countSteps(() => small!.merge(delta));
  expect(small!.data.tags.size).toBe(size + 1000);
  return steps;
}

it('merging a thousand elements costs no more in a large set than in a small set', async () => {
  const steps = await stepsInto(1000);
  expect(steps).toBeGreaterThan(1000);
  expect(await stepsInto(budget(20_000, 1_000_000))).toBeLessThanOrEqual(steps + 10);
});

/** Counts the steps needed to recover a lost message of a thousand changes, in a set of `size` elements. */
async function stepsAfterLoss(size: number): Promise<number> {
  const group = await Group.start(['a', 'b']);
  const [a, b] = group.all;
  for (let i = 0; i < size; i++) a!.data.tags.add(i);
  await group.until(() => b!.data.tags.size === size);
  await group.clock.run(2000 - (group.clock.now() % 2000) + 100); // no comparison is due
  group.lossRate = 1;
  for (let i = 0; i < 1000; i++) a!.data.tags.add(size + i).delete(2 * i);
  await a!.flush();
  group.lossRate = 0;
  a!.data.tags.add('next');
  const steps = await countSteps(() => group.clock.run(10));
  expect([b!.data.tags.has('next'), b!.data.tags.size]).toEqual([true, size + 1]);
  return steps;
}

it('recovering a thousand lost changes costs about the same in a large set as in a small set', async () => {
  const steps = await stepsAfterLoss(2000);
  expect(await stepsAfterLoss(budget(10_000, 200_000))).toBeLessThan(1.1 * steps);
});
