import { describe, expect, it } from 'vitest';
import { Tasks } from '../../../../src/entries/coordination.ts';
import { TaskTable } from '../../../../src/services/coordination/recipes/tasks/table.ts';
import { Owners } from '../owners.ts';

describe('a task', () => {
  const fail = (): Promise<never> => Promise.reject(new Error('no'));

  it('has its attempt count reset by a manual `retry`', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs', { maxAttempts: 2, retryMs: 10 });
    const attempts: number[] = [];
    await tasks.add('a', 1);
    void tasks.work(({ attempt }) => (attempts.push(attempt), fail()));
    await owners.run(300, 50);
    await tasks.retry('a');
    await owners.run(300, 50);
    expect(attempts).toEqual([1, 2, 1, 2]);
  });

  it('has its attempt count reset when it resumes after its subtasks finish', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    await tasks.add('a', 1);
    void tasks.work(async (task) => ((await task.gather()) ? task.attempt : task.split([])));
    await owners.run(300, 50);
    expect(await tasks.get('a')).toMatchObject({ state: 'done', result: 1 });
  });

  it('resumes when a subtask is removed, and sees that subtask as rejected', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs');
    await tasks.add('a', 1);
    void tasks.work(async (task) => {
      const parts = await task.gather();
      if (parts !== null) return parts.map(({ status }) => status);
      await task.split([1]);
      return tasks.remove('a/0');
    });
    await owners.run(300, 50);
    expect(await tasks.get('a')).toMatchObject({ state: 'done', result: ['rejected'] });
  });

  it('completes on a retry if the first attempt throws after calling `split`', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs', { retryMs: 10 });
    await tasks.add('a', 1);
    void tasks.work(async (task) => {
      if (task.id !== 'a' || (await task.gather()) !== null) return;
      await task.split([1]);
      if (task.attempt === 1) await fail();
    });
    await owners.run(500, 50);
    expect(await tasks.get('a')).toMatchObject({ state: 'done' });
  });

  it("stores a checkpoint's value as of the call, ignoring later mutations", async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs', { maxAttempts: 1 });
    await tasks.add('a', 1);
    void tasks.work((task) => {
      const progress = { done: 1 };
      const writing = task.checkpoint(progress);
      progress.done = 2;
      return writing.then(fail);
    });
    await owners.run(100, 50);
    expect(await tasks.get('a')).toMatchObject({ checkpoint: { done: 1 } });
  });

  it('does not count toward the limit of `failed()` once it is removed', async () => {
    const owners = new Owners();
    const tasks = new Tasks(owners.open(), 'jobs', { maxAttempts: 1 });
    for (const id of ['a', 'b']) await tasks.add(id, 1);
    void tasks.work(fail);
    await owners.run(200, 50);
    await tasks.remove('a');
    expect(await tasks.failed({ limit: 1 })).toMatchObject([{ id: 'b' }]);
  });
});

it('a `retryMs` of more than an hour is not shortened to the maximum backoff', async () => {
  const owners = new Owners();
  const store = owners.open();
  const tasks = new Tasks(store, 'jobs', { retryMs: 36_000_000, random: () => 0.5, onError() {} });
  await tasks.add('a', 1);
  void tasks.work(() => Promise.reject(new Error('no')));
  await owners.run(300, 50);
  const task = await new TaskTable(store, 'jobs', () => {}).read('a');
  expect(task?.record.due).toBeGreaterThanOrEqual(18_000_000);
});
