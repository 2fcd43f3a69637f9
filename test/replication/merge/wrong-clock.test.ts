import { expect, it } from 'vitest';
import type { QuorateError } from '../../../src/entries/core.ts';
import { skewedClock, YEAR_MS } from '../../support/skewed-clock.ts';
import { Group } from './group.ts';

it.each([
  [YEAR_MS, ['clock-offset']],
  [1000, []],
])('a replica that wrote with its clock %d ms ahead reports %j once the clock is corrected', async (aheadMs, codes) => {
  const group = new Group();
  const clock = skewedClock(group.clock);
  const [a, b] = [await group.open('a', ['a', 'b'], { clock }), await group.open('b', ['a', 'b'])];
  const problems: QuorateError[] = [];
  a.on('problem', (problem) => problems.push(problem));
  clock.aheadMs = aheadMs;
  a.data.title.set('earlier');
  clock.aheadMs = 0;
  b.data.title.set('later');
  await group.clock.run(100);
  expect(b.data.title.get()).toBe('earlier');
  b.data.title.set('again');
  await group.clock.run(100);
  expect(a.data.title.get()).toBe('again');
  expect(problems.map(({ code }) => code)).toEqual(codes);
});
