import { expect, it, vi } from 'vitest';
import { Jobs } from '../../../src/entries/jobs.js';
import { VirtualClock } from '../../../src/entries/testing.js';
import { ModelEngine } from './model-engine.js';

it('runs a parent with the results of its children, after a retry of one', async () => {
  const [clock, onError] = [new VirtualClock(), vi.fn()];
  const jobs = new Jobs(new ModelEngine(clock), { clock, onError });
  const [sums, squares] = [jobs.queue<null, number>('sums'), jobs.queue<number, number>('squares')];
  squares.work(({ input, attempt }) => (input === 3 && attempt === 1 ? Promise.reject(new Error('once')) : input ** 2));
  sums.work(async (job) => (await job.children()).reduce((sum, child) => sum + (child as { value: number }).value, 0));
  const children = [1, 2, 3].map((n) => squares.child(n, { key: 'k' }));
  const result = sums.add(null, { children }).then(({ id }) => sums.result(id));
  await clock.run(2000);
  expect(await result).toBe(14);
  expect(onError).toHaveBeenCalledOnce();
  await jobs.close();
});
