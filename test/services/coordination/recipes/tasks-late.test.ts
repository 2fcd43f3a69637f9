import { expect, it, vi } from 'vitest';
import { memoryStore, Tasks } from '../../../../src/entries/coordination.ts';
import { TaskTable } from '../../../../src/services/coordination/recipes/tasks/table.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

it('a worker resumes the tasks of a dead worker whose clock was a day ahead', async () => {
  const time = new VirtualTime();
  const store = memoryStore({ clock: time.clock });
  const tasks = new Tasks(store, 'q', { ttlMs: 2000, retryMs: 10, onError: vi.fn() });
  const stop = new AbortController();
  const { signal } = stop;
  const ahead = new TaskTable(store, 'q', vi.fn());
  ahead.now = () => time.clock.wall() + 86_400_000;
  for (const id of ['a', 'b', 'c']) {
    await tasks.add(id, 1);
    const task = (await ahead.read(id))!;
    const claimed = await ahead.update(task, { ...task.record, state: 'running', worker: 'gone', attempts: 1 }, signal);
    await ahead.postpone(ahead.reminderOf(task.record), ahead.now(), claimed, signal);
  }
  const handler = vi.fn();
  const working = tasks.work(handler, { signal });
  await time.until(() => time.clock.now() > 5000);
  stop.abort();
  await time.settled(working);
  expect(handler).toHaveBeenCalledTimes(3);
  expect(await ahead.lateMarks(new AbortController().signal)).toEqual([]);
});
