import { describe, expect, it } from 'vitest';
import type { TaskRecord } from '../../../../src/services/coordination/recipes/tasks/record.ts';
import { TaskTable } from '../../../../src/services/coordination/recipes/tasks/table.ts';
import { Owners } from '../owners.ts';

const { signal } = new AbortController();
const record: TaskRecord = { id: 'a', input: null, state: 'waiting', attempts: 0, due: 70 };

// Workers find tasks by their reminders alone, so a task without one is lost.
describe.each([true, false])('`TaskTable` with `guards: %s`', (guards) => {
  function open() {
    const owners = new Owners();
    const client = owners.client();
    const beforeRecord: (() => Promise<unknown>)[] = [];
    const store = owners.open({
      caps: { ...client.caps, guards },
      async put(key, value, conditions) {
        if (key === 'tasks/jobs/tasks/a') await beforeRecord.shift()?.();
        return client.put(key, value, conditions);
      },
    });
    return { table: new TaskTable(store, 'jobs', () => {}), beforeRecord };
  }

  it("`schedule` recreates a task's reminder if a worker deletes the reminder too early", async () => {
    const { table, beforeRecord } = open();
    const remove = (): Promise<void> => table.deleteReminder(table.reminderOf(record), null, signal);
    beforeRecord.push(remove, remove);
    await table.schedule(record, 0n, signal);
    expect(await table.reminders(9)).toMatchObject([{ name: 'a', due: 70, isStart: true }]);
  });

  it.each(['no task', 'an earlier revision'])(
    "a task's reminder survives deletion by a worker that saw %s",
    async (saw) => {
      const { table } = open();
      const earlier = (await table.schedule(record, 0n, signal))!;
      await table.schedule({ ...record, attempts: 1 }, earlier.revision, signal);
      await table.deleteReminder(table.reminderOf(record), saw === 'no task' ? null : earlier, signal);
      expect(await table.reminders(9)).toMatchObject([{ name: 'a', due: 70 }]);
    },
  );

  it('`update` and `remove` do nothing when given a stale task revision', async () => {
    const { table } = open();
    const earlier = (await table.schedule(record, 0n, signal))!;
    const later = await table.update(earlier, { ...record, attempts: 1 }, signal);
    expect(await table.update(earlier, { ...record, attempts: 1 }, signal)).toBeNull();
    expect(await table.remove(earlier, signal)).toBe(false);
    expect(await table.read('a')).toEqual(later);
  });

  it.each([
    ['failed', ['a']],
    ['done', []],
  ] as const)(
    'if another worker changed a task to %s, `listFailedIds` returns %j after `markFailed`',
    async (state, listed) => {
      const { table } = open();
      await table.schedule({ ...record, state }, 0n, signal);
      await table.markFailed(record, signal, async () => false);
      expect(await table.listFailedIds({})).toEqual(listed);
    },
  );
});
