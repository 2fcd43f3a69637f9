import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { Tasks, type Task } from '../../../../src/entries/coordination.ts';
import { Owners } from '../owners.ts';

/** Five tasks with the input `[n, [1, 2]]`: one done, two with unfinished subtasks, one delayed and one waiting. */
const stored = JSON.parse(readFileSync(new URL('tasks-stored.json', import.meta.url), 'utf8')) as {
  readonly entries: Record<string, string>;
};

/** Splits an array into subtasks, and returns their results. */
async function handler(task: Task): Promise<unknown> {
  if (!Array.isArray(task.input)) return task.input;
  const parts = await task.gather();
  return parts?.map((part) => (part.status === 'fulfilled' ? part.value : null)) ?? task.split(task.input);
}

it('nested tasks that 0.1.0 left in progress complete, and leave no keys after `keepMs`', async () => {
  const owners = new Owners();
  const store = owners.open();
  for (const [key, text] of Object.entries(stored.entries)) await store.put(key, text);
  const tasks = new Tasks(store, 'jobs', { keepMs: 20_000 });
  void tasks.work(handler, { concurrency: 2 });
  await owners.run(15_000, 100);
  const inputs = Array.from({ length: 5 }, (_, n) => [n, [1, 2]]);
  expect(await Promise.all(inputs.map(async (_, n) => (await tasks.get(`${n}`))?.result))).toEqual(inputs);
  await owners.run(100_000, 100);
  const { entries } = await store.list('tasks/');
  expect(entries.map(({ key }) => key).filter((key) => !/bell|workers/.test(key))).toEqual([]);
});
