import { describe, expect, it, vi } from 'vitest';
import { Tasks } from '../../../../src/entries/coordination.ts';
import { QuorateError } from '../../../../src/entries/core.ts';
import type { TaskRecord } from '../../../../src/services/coordination/recipes/tasks/record.ts';
import { TaskRules } from '../../../../src/services/coordination/recipes/tasks/rules.ts';
import { TaskTable } from '../../../../src/services/coordination/recipes/tasks/table.ts';
import { Owners } from '../owners.ts';
import { forever, work } from './tasks-fixtures.ts';

const { signal } = new AbortController();

/** Creates `TaskRules` at time 0. `write` stores a task as another process would. */
function open() {
  const owners = new Owners();
  const store = owners.open();
  const table = new TaskTable(store, 'jobs', () => {});
  const times = { maxAttempts: 3, retryMs: 10, keepMs: 500, keepFailedMs: 900, checkMs: 100 };
  const rules = new TaskRules(table, { ...times, random: () => 0, report() {} });
  const write = async (id: string, fields: Partial<TaskRecord> = {}) => {
    const record: TaskRecord = { id, input: null, state: 'waiting', attempts: 0, due: 0, ...fields };
    return (await table.schedule(record, (await table.read(id))?.revision ?? 0n, signal))!;
  };
  return { owners, store, table, rules, write };
}

it.each([{ state: 'paused' }, { attempts: -1 }, { parts: 0.5 }, { parent: { part: 0 } }, { worker: 7 }])(
  'a task with %j is malformed',
  async (damage) => {
    const { table, write } = open();
    await write('a', damage as never);
    await expect(table.read('a')).rejects.toMatchObject({ code: 'malformed' });
  },
);

describe.each([
  ['the current run', '2', true],
  ['an older release without run ids', undefined, true],
  ['an earlier task with the same id', '1', false],
])('a subtask created by %s', (_, run, belongs) => {
  async function split() {
    const queue = open();
    await queue.write('a', { state: 'split', run: '2', parts: 9, due: 7000 });
    return { ...queue, part: await queue.write('a/8', { state: 'done', parent: { id: 'a', part: 8, run } }) };
  }

  it(`is ${belongs ? 'kept' : 'deleted'} while the parent task is pending`, async () => {
    const { table, rules, part } = await split();
    await rules.handleReminder(table.reminderOf(part.record), signal);
    expect(await table.has('a/8', signal)).toBe(belongs);
    expect((await table.reminders(9)).map(({ due }) => due)).toEqual(belongs ? [500, 7000] : [7000]);
  });

  it(`is ${belongs ? 'removed' : 'kept'} when a parent task that lacks earlier subtasks is removed`, async () => {
    const { table, rules } = await split();
    await rules.remove('a', signal);
    expect(await table.has('a/8', signal)).toBe(!belongs);
  });
});

it('a task is removed even if it changes during the removal', async () => {
  const { table, rules, write } = open();
  const earlier = await write('a');
  await write('a', { attempts: 1 });
  vi.spyOn(table, 'read').mockResolvedValueOnce(earlier);
  expect(await rules.remove('a', signal)).toBe(true);
  expect(await table.read('a')).toBeNull();
});

it.each(['running', 'done'] as const)(
  'a subtask that finishes late does not restart a parent task that is %s',
  async (state) => {
    const { table, rules, write } = open();
    const task = await write('a', { state, parts: 3, partsOver: 3 });
    await rules.gather('a', signal);
    expect(await table.read('a')).toEqual(task);
  },
);

it('`unmarkFailed` keeps the failure marker of a running task, but `failed()` omits the task', async () => {
  const { store, table, write } = open();
  const { record } = await write('a', { state: 'running' });
  await table.markFailed(record, signal, async () => false);
  await table.unmarkFailed(record, signal, async () => false);
  expect(await table.listFailedIds({})).toEqual(['a']);
  expect(await new Tasks(store, 'jobs').failed()).toEqual([]);
});

describe('a worker', () => {
  it.each([{ worker: 'other' }, { attempts: 2 }, null])(
    'rejects `split` with `not-held` after the stored task changes to %j',
    async (change) => {
      const { owners, store, table, rules, write } = open();
      const refused = vi.fn();
      await write('a');
      const stop = work(store, async (task) => {
        await (change === null
          ? rules.remove('a', signal)
          : write('a', { ...(await table.read('a'))!.record, ...change, due: 7000 }));
        await task.split([1]).catch(refused);
      });
      await owners.run(10);
      await stop();
      expect(refused.mock.calls).toMatchObject([[{ code: 'not-held' }]]);
      expect(await table.read('a/0')).toBeNull();
    },
  );

  it('respects `concurrency` when it finds waiting tasks during status checks', async () => {
    const { owners, store, table, write } = open();
    for (const id of ['a', 'b', 'c']) await store.put(table.reminderOf((await write(id)).record).key, 'look');
    const handler = vi.fn(forever);
    work(store, handler, { concurrency: 2 });
    await owners.run(10);
    expect(handler).toHaveBeenCalledTimes(2);
    await Promise.all([store.close(), owners.run(10_000)]);
  });

  it.each([
    ['claim', 'running'],
    ['failure', 'failed'],
  ])("finishes all tasks when the store rejects one task's %s write", async (_, written) => {
    const { owners, table, write } = open();
    const refusals = [new QuorateError('unauthorized', 'no right')];
    const store = owners.open({
      async put(key, value, conditions) {
        if (String(value).includes(`"${written}"`) && refusals.length > 0) throw refusals.pop()!;
        return owners.client().put(key, value, conditions);
      },
    });
    for (const id of ['a', 'b', 'c']) await write(id);
    const stop = work(store, async ({ id }) => id !== 'a' || Promise.reject(new Error('no')), {
      concurrency: 3,
      maxAttempts: 1,
    });
    await owners.run(2000, 200);
    await stop();
    const tasks = await Promise.all(['a', 'b', 'c'].map((id) => table.read(id)));
    expect(refusals).toEqual([]);
    expect(tasks.map((task) => task?.record.state)).toEqual(['failed', 'done', 'done']);
  });

  it.each([true, false])(
    'does not accumulate reminders for a task that it cannot claim (guards: %s)',
    async (guards) => {
      const { owners, table, write } = open();
      const client = owners.client();
      const store = owners.open({
        caps: { ...client.caps, guards },
        async put(key, value, conditions) {
          if (key === 'tasks/jobs/tasks/a') throw new QuorateError('store-full', 'no room');
          return client.put(key, value, conditions);
        },
      });
      await write('a');
      const stop = work(store, () => {}, { ttlMs: 60_000 });
      await owners.run(3000, 500);
      await stop();
      expect(await table.reminders(99)).toHaveLength(1);
      const stopOther = work(owners.open(), () => {});
      await owners.run(100);
      await stopOther();
      expect(await table.read('a')).toMatchObject({ record: { state: 'done' } });
    },
  );
});

it.each(['before', 'after'])(
  'a parent task continues if its last subtask finishes just %s the write of `partsOver`',
  async (when) => {
    const { table, rules, write } = open();
    await write('a', { state: 'split', parts: 3, partsOver: 0, due: 7000 });
    const finish = async (part: number): Promise<void> => {
      const task = (await table.read(`a/${part}`))!;
      await rules.finish(task, table.reminderOf(task.record), { result: null }, signal);
    };
    for (const part of [0, 1, 2]) await write(`a/${part}`, { state: 'running', parent: { id: 'a', part } });
    await finish(2);
    const update = table.update.bind(table);
    vi.spyOn(table, 'update').mockImplementationOnce(async (...args) => {
      if (when === 'before') await finish(1);
      const updated = await update(...args);
      if (when === 'after') await finish(1);
      return updated;
    });
    await finish(0);
    expect((await table.read('a'))?.record).toMatchObject({ state: 'waiting', partsOver: 3 });
  },
);
